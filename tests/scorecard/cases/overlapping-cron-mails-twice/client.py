import time

from kit import test

ADS = {"bicycle": "ann@example.com", "sofa": "ben@example.com"}
for title, owner in ADS.items():
    test("PUT", f"http://web/ads/{title}", {"owner": owner, "days": 2})
time.sleep(15)
for title in ADS:
    assert test("GET", f"http://web/ads/{title}")["reminder"] == "sent"
