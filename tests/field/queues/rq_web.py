"""A web server that enqueues an RQ job for each order."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from redis import Redis, RedisError
from rq import Queue, Retry

queue = Queue(connection=Redis("db", socket_timeout=5))


class Orders(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["order"]
        try:
            queue.enqueue("rq_jobs.charge", order, retry=Retry(max=3, interval=[1, 2, 4]))
            self.send_response(202)
        except RedisError:
            # After a failover, the old primary refuses writes until its client reconnects.
            queue.connection.connection_pool.disconnect()
            self.send_response(503)
        self.send_header("Content-Length", "0")
        self.end_headers()


ThreadingHTTPServer(("", 8000), Orders).serve_forever()
