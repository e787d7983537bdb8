"""The apps of steady-load.ts, beside a client agent. Each prints one line for each request: its name, a verdict and a detail."""
import itertools, json, os, sys, threading, time, urllib.request

AGENT = "http://127.0.0.1:8500/v1/"
LOCAL_PORT = "http://127.0.0.1:9191/"


def send(url, method="GET"):
    request = urllib.request.Request(url, method=method, headers={"X-Consul-Token": os.environ["CONSUL_HTTP_TOKEN"]})
    with urllib.request.urlopen(request, timeout=20) as response:
        return response.read()


def write(n):
    return ("ok" if send(f"{AGENT}kv/written/{n}", "PUT").strip() == b"true" else "wrong"), f"written/{n}"


def look_up(n):
    return ("ok" if json.loads(send(f"{AGENT}catalog/service/web")) else "wrong"), "instances of web"


def call(n):
    send(LOCAL_PORT)
    return "ok", ""


def repeat(request):
    for n in itertools.count():
        try:
            verdict, detail = request(n)
        except Exception as error:
            verdict, detail = "failed", repr(error)
        sys.stdout.write(f"{request.__name__} {verdict} {time.strftime('%T')} {detail}\n")
        sys.stdout.flush()
        time.sleep(0.2)


for request in (write, look_up, call):
    threading.Thread(target=repeat, args=[request]).start()
