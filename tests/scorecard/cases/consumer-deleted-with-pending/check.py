import time

from framework import connect_redis

time.sleep(20)
redis = connect_redis()
assert redis.hlen("readings") == redis.xlen("incoming"), "a published reading was never stored"
