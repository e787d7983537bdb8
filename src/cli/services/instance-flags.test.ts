import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const register = (line: string) =>
  runScripted({
    args: ["services", "register", ...line.split(" ")],
    responses: [{ status: 200, body: "" }],
  });
const TIMING = { Interval: "5s", Timeout: "3s" };

test.each([
  ["-check=/health?full", { Check: { ...TIMING, HTTP: "http://127.0.0.1:80/health?full" } }],
  ["-check=tcp", { Check: { ...TIMING, TCP: "127.0.0.1:80" } }],
  ["-check=/ -address=::1", { Address: "::1", Check: { ...TIMING, HTTP: "http://[::1]:80/" } }],
  ["-weight=9", { Check: null, Weights: { Passing: 9, Warning: 1 } }],
])("registers an instance with %s", async (flags, fields) => {
  const { requests } = await register(`-name=web -port=80 ${flags}`);
  expect(requests.map(({ body }): unknown => JSON.parse(body))).toEqual([
    { Name: "web", Port: 80, Checks: null, ...fields },
  ]);
});

test.each([
  ["-name=web -port=80 -check=health", "-check must be an HTTP path"],
  ["-name=web -port=80 -check=", "-check must be an HTTP path"],
  ["-name=web -check=tcp", "requires a -port"],
  ["-name=web -port=65536 -check=tcp", "requires a -port"],
  ["-name=web -port=80 -check=/ -address=web:80", "-address must be"],
  ["-name=web -weight=0", "-weight must be between 1 and 65535"],
  ["-name=web -weight=65536", "-weight must be between 1 and 65535"],
  ["-check=tcp web.hcl", "require -name"],
  ["-weight=2 web.hcl", "require -name"],
])("refuses %s", async (flags, message) => {
  const { exitCode, stderr, requests } = await register(flags);
  expect([exitCode, stderr, requests]).toEqual([1, expect.stringContaining(message), []]);
});
