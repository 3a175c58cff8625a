"""Drafts, edits and publishes a tagged post, comments on it, and deletes the sample post."""

from api import IDEMPOTENT, Api, basic_auth


def connect(server: str) -> Api:
    return Api(f"{server}/?rest_route=/wp/v2", basic_auth("editor", "onlyfortests"), IDEMPOTENT)


if __name__ == "__main__":
    api = connect("http://web:8080")
    tag = api("POST", "/tags", {"name": "news"})["id"]
    post = api("POST", "/posts", {"title": "Opening", "content": "Soon", "tags": [tag]})["id"]
    api("PUT", f"/posts/{post}", {"content": "On Monday"})
    api("PUT", f"/posts/{post}", {"content": "On Tuesday", "status": "publish"})
    api("POST", "/comments", {"post": post, "content": "See you there"})
    api("DELETE", "/posts/1")
