import { expect, test } from "vitest";
import { connectionAdvice } from "./connection-advice.ts";
import { runScripted } from "../testkit.ts";

test.each(["members", "join a b", "health", "status", "snapshot save a"])(
  "%s says once what to do if no agent runs",
  async (line) => {
    const env = { CONSUL_HTTP_ADDR: "127.0.0.1:1" };
    const { stderr } = await runScripted({ args: line.split(" "), env });
    expect(stderr.match(/^No agent is listening at this address/gm)).toHaveLength(1);
  },
);

test("gives no advice if a connection of the agent itself is refused", async () => {
  const responses = [{ status: 500, body: "dial tcp 10.0.0.1:8301: connect: connection refused" }];
  expect((await runScripted({ args: ["join", "a"], responses })).stderr).not.toContain("No agent");
});

test.each([
  ["proxyconnect tcp: dial tcp 10.0.0.1:3128: connect: connection refused", "NO_PROXY"],
  ["dial unix /a.sock: connect: no such file or directory", "Start one"],
  ["dial unix /a.sock: connect: permission denied", "as a user"],
  ["dial tcp: lookup agnet: no such host", "cannot be resolved"],
  ["i/o timeout", "firewalls"],
  ["tls: first record does not look like a TLS handshake", "http://"],
  ["x509: certificate is valid for localhost, not agent", "-tls-server-name"],
  ["EOF", "https://"],
])("%s: %s", (message, advice) => {
  expect(connectionAdvice(message, { tls: undefined })).toContain(advice);
});
