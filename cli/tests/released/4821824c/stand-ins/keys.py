"""Fails unless each key of the stand-ins has its effect."""

import http.client
import json
import ssl
import time

context = ssl.create_default_context()


def call(request, body=None, headers=None):
    method, url = request.split()
    host, _, path = url.partition("/")
    connection = http.client.HTTPSConnection(host, timeout=5, context=context)
    connection.request(method, "/" + path, body and json.dumps(body), {"Content-Type": "application/json", **(headers or {})})
    response = connection.getresponse()
    return response.status, response.read().decode(), response.headers


order = {"amount": 5, "items": [{"sku": "tea"}]}
charge = "POST api.pay.example/v1/customers/ann/charges?mode=test"
key = {"Idempotency-Key": "order-1", "X-Shop": "east"}
status, text, headers = call(charge, order, key)
reply = json.loads(text)
assert (status, headers["X-Request-Cost"], reply["id"]) == (202, "3", f"ch_{reply['number']}"), text
assert (reply["sku"], reply["body"], reply["amount"]) == ("tea", order, 5), text
assert reply["parts"] == ["ann", "test", "east", None, "${literal}"], text
assert abs(reply["now"] - time.time()) < 2 and reply["time"].startswith("2026-01-01T"), text
assert call(charge, order, key)[1] == text
assert [item["amount"] for item in json.loads(call("GET pay/v1/customers/ann/charges")[1])] == [5]
assert json.loads(call("POST pay/graphql", {"query": "mutation { refundCreate }"})[1]) == {"data": "refunded"}
assert call("POST pay/v1/legacy/a/b")[:2] == (410, "<gone/>")
lines = call("POST pay/v1/hints")[1].replace(" ", "").split()
assert lines == ["event:delta", 'data:{"text":"Hi"}', "data:[DONE]"], lines

parcel = {"grams": 20, "token": "parcel-1"}
status, text, _ = call("POST post/parcels", parcel)
assert (status, json.loads(text)["carrier"], json.loads(text)["grams"]) == (201, "pigeon", 20), text
assert call("POST post/parcels", parcel)[2]["Idempotent-Replayed"] == "true"
assert call("GET web/")[0] == 200

time.sleep(61)
assert call(charge, {"amount": 6}, key)[0] == 202, "the key is still kept"
print("INFO keys Checked 11 responses in full")
