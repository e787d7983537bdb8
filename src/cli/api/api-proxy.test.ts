import type { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { ApiClient } from "./api-client.ts";
import { parseApiAddress } from "./api-config.ts";

const LISTENERS = {
  proxy: { host: "10.0.0.9", port: 3128 },
  agent: { host: "10.0.0.1", port: 8500 },
  "local agent": { host: "127.0.0.1", port: 8500 },
};
const PROXY = "http://me:pw@10.0.0.9:3128";

/**
 * Returns the name of the listener that receives a request, followed by the first bytes that it
 * receives.
 */
async function receivedRequest(address: string, variables: object): Promise<string> {
  const platform = simPlatform({ seed: 1 });
  for (const [name, value] of Object.entries(variables)) platform.host.setEnv(name, String(value));
  let received = "";
  for (const [name, local] of Object.entries(LISTENERS)) {
    await platform.network.at(local.host).listen(local, (stream: Duplex) => {
      received = `${name}: `;
      stream.once("data", (bytes: Buffer) => {
        received += bytes.toString("latin1");
        stream.end("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n");
      });
    });
  }
  const config = {
    ...parseApiAddress(address, { ssl: false, tls: {} }),
    certificates: {},
    headers: { "X-Consul-Token": "secret" },
    query: [],
    stale: false,
  };
  using api = new ApiClient(config, platform);
  await api.call("GET /v1/kv/:key", { path: "x" }).catch(() => {});
  return received;
}

test.each(["HTTP_PROXY", "http_proxy"])("sends requests to the proxy in %s", async (name) => {
  const received = await receivedRequest("consul.test:8500", { [name]: PROXY });
  expect(received).toMatch(/^proxy: GET http:\/\/consul.test:8500\/v1\/kv\/x HTTP\/1.1\r\n/);
  expect(received).toMatch(/^proxy-authorization: Basic bWU6cHc=\r$/im);
});

test("asks the proxy in HTTPS_PROXY for a tunnel, without the token", async () => {
  const received = await receivedRequest("https://consul.test:8501", { HTTPS_PROXY: PROXY });
  expect(received).toMatch(/^proxy: CONNECT consul.test:8501 HTTP\/1.1\r\n/);
  expect(received).not.toContain("secret");
});

test.each([
  ["127.0.0.1:8500", { HTTP_PROXY: PROXY }, /^local agent: GET \/v1\/kv\/x /],
  ["10.0.0.1:8500", { HTTP_PROXY: PROXY, NO_PROXY: "10.0.0.0/8" }, /^agent: GET \/v1\/kv\/x /],
  ["10.0.0.1:8500", { HTTPS_PROXY: PROXY }, /^agent: GET \/v1\/kv\/x /],
  ["https://10.0.0.1:8500", { HTTP_PROXY: PROXY }, /^agent: /],
])("connects directly to %s with %j", async (address, variables, expected) => {
  expect(await receivedRequest(address, variables)).toMatch(expected);
});
