"""A reader comments and edits. Another likes the comment, replies and deletes the reply."""

from api import EVERY_METHOD, Api

NEW = "/new?uri=/post"


def connect(server: str, address: str) -> Api:
    return Api(server, {"X-Forwarded-For": address}, EVERY_METHOD)


if __name__ == "__main__":
    author, reader = (connect("http://web:8080", f"192.0.2.{n}") for n in (1, 2))
    comment = author("POST", NEW, {"text": "First draft", "author": "a", "title": "Post"})["id"]
    author("PUT", f"/id/{comment}", {"text": "Second draft"})
    author("PUT", f"/id/{comment}", {"text": "Final text"})
    reader("POST", f"/id/{comment}/like")
    reader("POST", NEW, {"text": "I agree", "author": "b", "parent": comment})
    mistake = reader("POST", NEW, {"text": "Wrong page", "author": "b"})["id"]
    reader("DELETE", f"/id/{mistake}")
