"""Creates a zone, adds and changes a record, sets metadata, and deletes another record."""

from api import EVERY_METHOD, Api

NEW_ZONE = {"name": "shop.test.", "kind": "Native", "nameservers": ["ns1.shop.test."]}
ZONE = "/zones/shop.test."


def connect(server: str) -> Api:
    return Api(f"{server}/api/v1/servers/localhost", {"X-API-Key": "only-for-tests"}, EVERY_METHOD)


def change(name: str, address: str | None) -> dict[str, object]:
    rrset = {"name": f"{name}.shop.test.", "type": "A"}
    if address is None:
        return {"rrsets": [rrset | {"changetype": "DELETE"}]}
    records = [{"content": address, "disabled": False}]
    return {"rrsets": [{**rrset, "changetype": "REPLACE", "ttl": 300, "records": records}]}


if __name__ == "__main__":
    api = connect("http://dns:8081")
    api("POST", "/zones", NEW_ZONE)
    api("PATCH", ZONE, change("www", "192.0.2.1"))
    api("PATCH", ZONE, change("www", "192.0.2.2"))
    api("PATCH", ZONE, change("old", "192.0.2.3"))
    api("POST", f"{ZONE}/metadata", {"kind": "ALLOW-AXFR-FROM", "metadata": ["192.0.2.53"]})
    api("PUT", ZONE, {"kind": "Master"})
    api("PATCH", ZONE, change("old", None))
