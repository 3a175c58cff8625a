import time

from framework import status_of

for _ in range(4):
    time.sleep(0.5)
    status_of("GET", "http://web:8000/datasets/1")
