import time

from kit import test

issues = {"login": "Login is slow", "export": "Export omits a column"}
for slug, title in issues.items():
    issue = {"project": "portal", "slug": slug, "title": title, "edited_at": 1_750_000_000}
    test("POST", "http://api.tracker.example/issues", issue, 201)
test("PUT", "http://web/sources/portal", {})
time.sleep(8)
assert test("GET", "http://web/documents") == issues
