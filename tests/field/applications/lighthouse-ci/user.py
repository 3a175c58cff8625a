"""Creates and renames a project, uploads and seals a build, and deletes an unfinished one."""

import json

from api import EVERY_METHOD, Api

URL = "http://shop.test/"
REPORT = {
    "lighthouseVersion": "12.0.0",
    "requestedUrl": URL,
    "finalUrl": URL,
    "categories": {"performance": {"id": "performance", "score": 0.9, "auditRefs": []}},
    "audits": {"interactive": {"id": "interactive", "score": 0.9, "numericValue": 1200}},
}


def create_project(server: str, name: str) -> tuple[Api, str]:
    fields = {"name": name, "externalUrl": URL, "slug": "", "baseBranch": "main"}
    project = Api(server, {}, EVERY_METHOD)("POST", "/v1/projects", fields)
    tokens = {"x-lhci-build-token": project["token"], "x-lhci-admin-token": project["adminToken"]}
    return Api(f"{server}/v1/projects/{project['id']}", tokens, EVERY_METHOD), project["id"]


def create_build(api: Api, project: str, commit: str) -> str:
    fields = {"projectId": project, "lifecycle": "unsealed", "hash": commit * 40, "branch": "main"}
    fields |= {"externalBuildUrl": URL, "runAt": "2026-01-01T00:00:00Z", "author": "dev"}
    return str(api("POST", "/builds", fields | {"avatarUrl": "", "commitMessage": commit})["id"])


def upload(api: Api, project: str, build: str) -> None:
    run = {"projectId": project, "buildId": build, "url": URL, "lhr": json.dumps(REPORT)}
    api("POST", f"/builds/{build}/runs", run | {"representative": False})


if __name__ == "__main__":
    api, project = create_project("http://web:9001", "shop")
    for name in "web shop", "store":
        api("PUT", "", {"name": name, "externalUrl": URL, "baseBranch": "main"})
    build = create_build(api, project, "a")
    upload(api, project, build)
    api("PUT", f"/builds/{build}/lifecycle", "sealed")
    api("DELETE", f"/builds/{create_build(api, project, 'b')}")
