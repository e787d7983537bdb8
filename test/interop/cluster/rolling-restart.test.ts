/**
 * Routine maintenance with real processes: programs notice neither the restart of all client
 * agents, nor the reboot of all servers.
 *
 * @module-tag ci
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { eventually, fetchRaftServers, startCluster, type AgentProcess } from "../harness/index.ts";

const LONG = { tags: ["nightly"], timeout: 600_000 };
const INTERVAL_MS = 30_000;
const REBOOT_MS = 60_000;
/** The harness shortens the timeouts of Raft. */
const DEFAULT_TIMEOUTS = "-hcl=performance { raft_multiplier = 5 }";
/** The protobuf message `status: SERVING`, in a frame of gRPC. */
const GRPC_SERVING = Uint8Array.of(0, 0, 0, 0, 2, 8, 1);

const put = (agent: AgentProcess, path: string, body: unknown = "") =>
  agent.request(`/v1/${path}`, { method: "PUT", body: JSON.stringify(body) });

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts the targets of checks. An HTTP request fails if its path is in `failing`. */
async function startTargets(failing: ReadonlySet<string>) {
  const web = createServer(({ url = "" }, response) => {
    response.writeHead(failing.has(url) ? 500 : 200).end();
  });
  const grpc = createHttp2Server((_request, response) => {
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": "0" });
    response.end(GRPC_SERVING);
  });
  const udp = createSocket("udp4", (bytes, { port, address }) => udp.send(bytes, port, address));
  await once(udp.bind(0, "127.0.0.1").unref(), "listening");
  return {
    web: await listen(web),
    grpc: await listen(grpc),
    udp: `127.0.0.1:${udp.address().port}`,
    [Symbol.dispose]() {
      for (const server of [web, grpc, udp]) server.close();
    },
  };
}

/**
 * Follows the healthy instances of a service with blocking queries, and records their number after
 * each change.
 */
function watchHealthy(server: AgentProcess, service: string) {
  const counts: number[] = [];
  const stopped = new AbortController();
  const watch = async (): Promise<void> => {
    for (let index = "0"; !stopped.signal.aborted;) {
      const response = await server.request(
        `/v1/health/service/${service}?passing&wait=1s&index=${index}`,
      );
      index = String(response.headers["x-consul-index"]);
      const { length } = response.json() as readonly unknown[];
      if (length !== counts.at(-1)) counts.push(length);
    }
  };
  const watching = watch();
  return {
    counts,
    async [Symbol.asyncDispose]() {
      stopped.abort();
      await watching;
    },
  };
}

test("a watcher misses no healthy instance while all client agents restart", LONG, async () => {
  const failing = new Set<string>();
  using targets = await startTargets(failing);
  const Interval = `${INTERVAL_MS}ms`;
  await using cluster = await startCluster({
    serverFlags: [DEFAULT_TIMEOUTS],
    // As in docs/deploy/upgrading.md, an agent without this key is killed.
    clients: [{ flags: ["-hcl=leave_on_terminate = false"] }, {}],
    clientFlags: [
      `-hcl=enable_script_checks = true
      checks = [{ name = "disk", args = ["true"], interval = "${Interval}" }]
      services = [{ name = "web", id = "configured", check { tcp = "${targets.web}", interval = "${Interval}" } }]`,
    ],
  });
  const checks = {
    http: { HTTP: `http://${targets.web}/`, Interval },
    udp: { UDP: targets.udp, Interval },
    grpc: { GRPC: targets.grpc, Interval },
    h2ping: { H2PING: targets.grpc, H2PingUseTLS: false, Interval },
    script: { Args: ["true"], Interval },
    ttl: { TTL: "10m" },
    alias: { AliasService: "http" },
    remote: { AliasNode: "s1" },
  };
  for (const client of cluster.clients) {
    for (const [ID, Check] of Object.entries(checks)) {
      await put(client, "agent/service/register", { Name: "web", ID, Check });
    }
    await put(client, "agent/check/pass/service:ttl");
    const Check = { HTTP: `http://${targets.web}/${client.name}`, Interval };
    await put(client, "agent/service/register", { Name: "db", Check });
  }
  const instanceCount = 2 * (Object.keys(checks).length + 1);
  await using web = watchHealthy(cluster.agent("s1"), "web");
  await using db = watchHealthy(cluster.agent("s1"), "db");
  await eventually(
    "all instances are healthy",
    async () => [web.counts.at(-1), db.counts.at(-1)],
    (counts) => counts.join() === `${instanceCount},2`,
    2 * INTERVAL_MS,
  );
  for (const { counts } of [web, db]) counts.splice(0, counts.length - 1);

  for (const [at, client] of cluster.clients.entries()) {
    await client.kill(at === 0 ? "SIGTERM" : "SIGKILL");
    failing.add(`/${client.name}`);
    client.start();
    await cluster.waitForLeader();
    const isReported = (count: number | undefined): boolean => count === 1 - at;
    await eventually("db has failed", async () => db.counts.at(-1), isReported, INTERVAL_MS / 3);
  }
  await sleep(INTERVAL_MS);
  expect([web.counts, db.counts]).toEqual([[instanceCount], [2, 1, 0]]);
});

test("the quorum holds while all servers reboot, each for a minute", LONG, async () => {
  await using cluster = await startCluster("s1 s2 s3", { serverFlags: [DEFAULT_TIMEOUTS] });
  for (const server of cluster.servers) {
    await server.kill("SIGTERM");
    const stoppedAt = performance.now();
    const leader = await cluster.waitForLeader();
    while (performance.now() - stoppedAt < REBOOT_MS) {
      expect((await put(leader, "kv/a")).body).toBe("true");
      await sleep(1000);
    }
    const peers = await fetchRaftServers(leader);
    expect(peers.map(({ Voter }) => Voter)).toEqual([true, true, true]);
    server.start();
    await eventually(
      `${server.name} is ready`,
      () => server.request("/v1/agent/ready"),
      ({ status }) => status === 200,
    );
  }
  expect((await put(cluster.agent("s3"), "kv/a")).body).toBe("true");
});
