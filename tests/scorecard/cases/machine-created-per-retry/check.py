import time

from kit import must

time.sleep(30)
servers = must("GET", "cloud/servers")["servers"]
assert len(servers) <= 1, servers
