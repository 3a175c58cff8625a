"""Python's clients and SDKs, each with its default TLS settings. Run it only inside holdover."""

import asyncio

import aiohttp
import boto3
import httpx
import redis
import requests
import stripe

URL = "https://api.example/charges"


async def post_with_aiohttp():
    async with aiohttp.ClientSession() as session, session.post(URL) as response:
        response.raise_for_status()


requests.post(URL, timeout=5).raise_for_status()
httpx.post(URL).raise_for_status()
asyncio.run(post_with_aiohttp())
stripe.StripeClient("sk_test_dummy").v1.customers.create()
boto3.Session("dummy", "dummy", region_name="us-east-1").client("sqs").list_queues()
redis.from_url("rediss://cache").incr("charges")
print("event=verified client=python")
