"""
The caller of outages.test.ts. Ten times a second, it requests both services by their DNS names.

Each round prints a line with two results for `orders` and two for `plain`: whether the request
worked, and whether it worked at the first address. Like curl and most HTTP clients, a request goes
on to the next address if a connection is refused.
"""
import http.client
import socket
import time


def request(service, port):
    try:
        found = socket.getaddrinfo(f"{service}.service.consul.", port, socket.AF_INET, socket.SOCK_STREAM)
    except OSError:
        return "fails fails"

    for position, (*_, address) in enumerate(found):
        connection = http.client.HTTPConnection(*address, timeout=2)
        try:
            connection.connect()
        except OSError:
            continue
        try:
            connection.request("GET", "/")
            if connection.getresponse().read().endswith(b"% off\n"):
                return "works works" if position == 0 else "works fails"
        except (OSError, http.client.HTTPException):
            pass
        finally:
            connection.close()
        break
    return "fails fails"


while True:
    before, wrapped, after = request("plain", 8081), request("orders", 8080), request("plain", 8081)
    # If an outage begins or ends within a round, the order of its requests would decide the result.
    if before.split()[0] == after.split()[0]:
        print(wrapped, after, flush=True)
    time.sleep(0.1)
