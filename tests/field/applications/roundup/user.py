"""Files an issue through a single-use link, edits it with ETags, and retires a keyword."""

from api import EVERY_METHOD, Api, basic_auth


def connect(server: str) -> Api:
    headers = {"X-Requested-With": "rest", "Origin": server, "Referer": f"{server}/"}
    return Api(f"{server}/rest/data", headers | basic_auth("admin", "only-for-tests"), EVERY_METHOD)


def single_use_path(api: Api, kind: str) -> str:
    return str(api("POST", f"/{kind}/@poe", {})["data"]["link"]).removeprefix(api.url)


def create(api: Api, kind: str, fields: dict[str, object]) -> str:
    return f"/{kind}/" + str(api("POST", single_use_path(api, kind), fields)["data"]["id"])


def change(api: Api, method: str, path: str, fields: dict[str, object]) -> None:
    condition = {"If-Match": api("GET", path)["data"]["@etag"]}
    Api(api.url, api.headers | condition, api.retried)(method, path, fields)


if __name__ == "__main__":
    api = connect("http://web:8080")
    issue = create(api, "issue", {"title": "Printer jams", "priority": "bug"})
    change(api, "PUT", issue, {"title": "Printer jams on page two"})
    change(api, "PUT", issue, {"title": "Printer jams on even pages"})
    change(api, "PATCH", issue, {"status": "resolved"})
    keyword = create(api, "keyword", {"name": "hardware"})
    change(api, "DELETE", keyword, {})
