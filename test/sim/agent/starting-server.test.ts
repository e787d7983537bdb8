/** Port 8300 of a server that is still loading its data. */
import { expect, test } from "vitest";
import { startWorld } from "../../../src/agent/simulation/world.testkit.ts";

test("a write waits for a server that is starting", { tags: "ci" }, async () => {
  await using cluster = await startWorld("s1");
  const { clock } = cluster;
  const server = await cluster.leader();
  const client = await cluster.startClient('performance { rpc_hold_timeout = "30s" }');
  await clock.run(5000);
  await clock.until(server.stop());

  const loading = server.disk.hang(
    (operation, path) => operation === "open" && path.includes("/raft/snapshots"),
  );
  const starting = server.startOrThrow();
  await clock.run(2000);
  const write = client.send({ method: "PUT", path: "/v1/kv/a", body: "1" });
  await clock.run(1000);
  loading[Symbol.dispose]();
  await clock.until(starting);
  const { body } = await clock.until(write);

  expect(body).toMatch(/^true/);
  expect(client.lines.join("\n")).not.toContain("verify_outgoing");
});

test("a server whose port is in use ends its start, and can start later", async () => {
  // The end of a process would release the data directory and the other ports too.
  await using cluster = await startWorld("s1", { isBare: true });
  const { clock } = cluster;
  const server = await cluster.leader();
  await server.call("PUT /v1/kv/a", "1");
  await clock.until(server.stop());

  const { platform, host } = server;
  const start = () => clock.until(server.startOrThrow());
  {
    await using _other = await platform.network.listen({ host, port: 8300 }, () => {});
    await expect(start()).rejects.toThrow("8300: bind: address already in use");
  }
  const restarted = await start();
  const { body } = await restarted.call("GET /v1/kv/a?raw");

  expect(body).toBe("1");
});
