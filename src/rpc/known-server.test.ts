import { expect, test } from "vitest";
import { ipAddress, knownServer } from "./known-server.ts";

const TAGS = { role: "consul", id: "id", dc: "dc1", port: "8300", vsn: "2", build: "1.16.4" };

test.each([
  ["10.0.0.1", "10.0.0.1:8300"],
  ["fd00::1", "[fd00::1]:8300"],
])("a server at %s is called at %s", (host, address) => {
  const server = knownServer({ name: "s1", address: host, status: "alive", tags: TAGS });
  expect(server).toMatchObject({ name: "s1", id: "id", datacenter: "dc1", address });
  expect(ipAddress(address)).toEqual({ host, port: 8300 });
});

test("a client agent is no server", () => {
  const tags = { ...TAGS, role: "node" };
  expect(knownServer({ name: "c1", address: "10.0.0.2", status: "alive", tags })).toBeUndefined();
});
