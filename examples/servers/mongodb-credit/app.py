"""Credits a payment to an account. With --fixed, the same update records the payment and skips a known one."""

import sys

from pymongo import MongoClient

client: MongoClient[dict[str, object]] = MongoClient("mongodb://db/?journal=true&timeoutMS=2000")
accounts = client.app.accounts

match sys.argv[1:]:
    case ["migrate"]:
        accounts.insert_one({"_id": 1, "balance": 0})
    case ["credit"]:
        accounts.update_one({"_id": 1}, {"$inc": {"balance": 10}})
    case ["credit", "--fixed"]:
        accounts.update_one({"_id": 1, "payments": {"$ne": 7}}, {"$inc": {"balance": 10}, "$push": {"payments": 7}})
    case ["check"]:
        if (balances := accounts.distinct("balance")) != [10]:
            sys.exit(f"credited 10, but found {balances}")
