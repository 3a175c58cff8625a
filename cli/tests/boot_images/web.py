"""Puts the state of a worker into its responses, and so into the digest."""

import os
import random
import time


def application(_environ, start_response):
    print("event=served status=200")
    start_response("200 OK", [])
    return [f"{os.getpid()} {random.random()} {time.time()} {id(object())}\n".encode()]
