import os
import signal
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import consul
import requests

port = int(os.environ["PORT"])
greeting = "Hello"
instances = []
# Connects to CONSUL_HTTP_ADDR (default 127.0.0.1:8500).
client = consul.Consul()


def watch(read):
    """Yields the result of `read`, and again whenever it changes."""
    index = None
    while True:
        try:
            index, result = read(index)
            yield result
        except (consul.ConsulException, requests.RequestException) as error:
            # Keep the last result while the agent or the servers are down.
            print(error, file=sys.stderr)
            index = None
            time.sleep(1)


def watch_instances():
    """Keeps `instances` in sync with the addresses of the healthy instances."""
    global instances
    for entries in watch(lambda index: client.health.service("greeter", passing=True, index=index)):
        # Fall back to the node's address.
        instances = [
            f"{entry['Service']['Address'] or entry['Node']['Address']}:{entry['Service']['Port']}"
            for entry in entries
        ]


def watch_greeting():
    """Keeps `greeting` in sync with a key."""
    global greeting
    for entry in watch(lambda index: client.kv.get("greeter/greeting", index=index)):
        greeting = entry["Value"].decode() if entry and entry["Value"] else "Hello"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/health":
            lines = ["ok"]
        elif self.path == "/greeting":
            lines = [greeting]
        elif self.path == "/instances":
            lines = instances
        else:
            return self.send_error(404)
        self.send_response(200)
        self.end_headers()
        self.wfile.write("".join(f"{line}\n" for line in lines).encode())


threading.Thread(target=watch_instances, daemon=True).start()
threading.Thread(target=watch_greeting, daemon=True).start()
server = ThreadingHTTPServer(("", port), Handler)
# Without this handler, SIGTERM would skip the `finally` block.
signal.signal(signal.SIGTERM, lambda *_: sys.exit())

# The ID must be unique on this agent.
service_id = f"greeter-{port}"
check = consul.Check.http(f"http://127.0.0.1:{port}/health", interval="2s", deregister="1m")
client.agent.service.register("greeter", service_id=service_id, port=port, check=check)
try:
    server.serve_forever()
finally:
    client.agent.service.deregister(service_id)
