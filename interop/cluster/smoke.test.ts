/**
 * Tests service discovery with the built program. The quick test suite contains only this interop test.
 * @module-tag linux
 */
import { expect, test } from "vitest";
import { eventually, ROLLCALL, run, startCluster } from "../harness/index.ts";

test("registers a service through a client agent, and finds it through the client and the server", async () => {
  await using cluster = await startCluster({ clients: 1 });
  const body = JSON.stringify({ Name: "web", Port: 8080 });
  const registered = await cluster
    .agent("c1")
    .request("/v1/agent/service/register", { method: "PUT", body });
  expect(registered.status).toBe(200);
  for (const { name, address } of cluster.agents) {
    await eventually(
      `\`rollcall catalog services\` lists it at ${name}`,
      () => run([ROLLCALL, "catalog", "services", `-http-addr=${address}:8500`]),
      ({ stdout }) => stdout === "consul\nweb\n",
    );
  }
});
