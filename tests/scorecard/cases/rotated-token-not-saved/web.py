"""A chat session. Bug: new tokens are used although saving them failed.

The provider retires a refresh token once its successor's access token is used.
"""

import sqlite3
import time

import framework
from kit import FIXED, Json, Response, must, serve
from sqlite_store import migrate, query


def load() -> Json:
    [(access, refresh, expires)] = query(
        "SELECT access_token, refresh_token, expires_at FROM session"
    )
    return {"access": access, "refresh": refresh, "expires": expires}


def save(tokens: Json) -> bool:
    try:
        query(
            "UPDATE session SET access_token = ?, refresh_token = ?, expires_at = ?",
            tokens["access"],
            tokens["refresh"],
            tokens["expires"],
        )
    except sqlite3.Error:
        return False
    return True


def rotate() -> None:
    grant = must(
        "POST",
        "chat/oauth/token",
        {"grant_type": "refresh_token", "refresh_token": session["refresh"]},
    )
    tokens = {
        "access": grant["access_token"],
        "refresh": grant["refresh_token"],
        "expires": time.time() + grant["expires_in"],
    }
    if not save(tokens) and FIXED:
        raise OSError("the new tokens were not saved")
    session.update(tokens)


def handle(path: str, body: Json) -> Response:
    if path == "/diagnostics":
        return 200, {"session_is_saved": load() == session}
    if session["expires"] < time.time() + 60:
        rotate()
    framework.call(
        "PUT",
        f"http://chat/messages/{body['id']}",
        {"text": body["text"]},
        {"Authorization": f"Bearer {session['access']}"},
    )
    return 200, {"sent": body["id"]}


migrate()
session = load()
serve(handle, threads=False)
