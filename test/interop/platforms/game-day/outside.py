"""The world outside the shop: a caller that never retries, and a receiver for notifications.

Appends one line of JSON to orders.jsonl for each order, and to messages.jsonl for each
notification. `atMs` is the time at which the order was sent, or the notification arrived.
"""

import json
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.request import urlopen

ORDERS_PER_SECOND = 5
TIMEOUT_S = 10


def record(name, **fields):
    with open(f"{name}.jsonl", "a") as file:
        file.write(json.dumps(fields) + "\n")


def place_order():
    at_ms = time.time() * 1000
    try:
        with urlopen("http://10.0.0.11/orders", b"", TIMEOUT_S) as response:
            record("orders", atMs=at_ms, **json.load(response))
    except Exception as error:
        record("orders", atMs=at_ms, error=str(error))


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        record("messages", atMs=time.time() * 1000, text=message["Text"])
        self.send_response(204)
        self.end_headers()


threading.Thread(target=HTTPServer(("10.0.0.254", 9000), Receiver).serve_forever).start()
while True:
    # Each order has its own thread, so a slow response doesn't hide the orders after it.
    threading.Thread(target=place_order).start()
    time.sleep(1 / ORDERS_PER_SECOND)
