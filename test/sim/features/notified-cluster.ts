/**
 * Three complete servers with notifications, and the receiver of their messages. ACLs deny by
 * default, and each server has its own `notify.token`.
 */
import { startReceiver, type JsonMessage } from "../../../src/agent/notify/testkit.ts";
import type { Clock } from "../../../src/platform/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { HEARTBEAT_INTERVAL_MS } from "../../../src/server/consensus/consensus.ts";
import { httpClient } from "../harness/http-client.ts";
import { SimAgent } from "../harness/simulated-agent.ts";

// Before the simulated clock starts: loading takes real time.
import "../../../src/agent/notify/index.ts";

const RECEIVER_HOST = "10.0.9.2";
const REQUEST_TIMEOUT_MS = 3000;

const ROOT = "5e551011-0000-4000-8000-000000000000";
const secretOf = (name: string): string => `5e551011-0000-4000-8000-00000000001${name.at(-1)}`;
const accessorOf = (name: string): string => `5e551011-0000-4000-8000-00000000002${name.at(-1)}`;

const READS_CATALOG = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
/** The rules that a `notify.token` can have, by the name of their policy. */
const POLICIES = {
  sufficient: `operator = "read" ${READS_CATALOG}`,
  "no-operator": READS_CATALOG,
  "no-nodes": 'operator = "read" service_prefix "" { policy = "read" }',
  "no-shop": `operator = "read" ${READS_CATALOG} service "shop" { policy = "deny" }`,
};
export type TokenState = keyof typeof POLICIES | "deleted";

/**
 * Makes a run cheaper. The heartbeats of Raft are most of the work of an idle cluster, so their
 * timers take five times as long. That is still less than the lease of the leader, 2 s.
 */
export const STRETCH = {
  raftMultiplier: 4,
  clockOf: (clock: Clock): Clock => ({
    now: () => clock.now(),
    wallMs: () => clock.wallMs(),
    stopDuring: (work) => clock.stopDuring?.(work),
    after(delayMs, fire) {
      const isHeartbeat =
        delayMs > HEARTBEAT_INTERVAL_MS - 10 && delayMs < HEARTBEAT_INTERVAL_MS + 1;
      return clock.after(isHeartbeat ? 5 * delayMs : delayMs, fire);
    },
  }),
};

/** A message that the receiver has accepted. */
export type Delivery = JsonMessage & Readonly<{ atMs: number }>;

/** How the receiver treats messages. With `silent`, it accepts them, but does not respond. */
export type ReceiverMode = "working" | "refusing" | "hanging" | "silent";

/** @param receiverSettings further settings of the receiver, in HCL */
export async function startNotifiedCluster(seed: string, receiverSettings = "") {
  const world = simPlatform({ seed });
  const { clock } = world;
  world.network.links.everywhere({ latency: { kind: "uniform", minMs: 0.1, maxMs: 1 } });

  const state = { mode: "working" as ReceiverMode };
  const deliveries: Delivery[] = [];
  const heartbeats: Readonly<{ atMs: number; Server: string }>[] = [];
  const receiver = await startReceiver(world, RECEIVER_HOST);
  receiver.respond = (response, { path, body, atMs }) => {
    if (path.startsWith("/beat/")) heartbeats.push({ atMs, Server: path.slice("/beat/".length) });
    else if (state.mode === "hanging") return;
    else if (state.mode === "refusing") response.writeHead(503);
    else deliveries.push({ ...(JSON.parse(body) as JsonMessage), atMs });
    if (state.mode !== "silent") response.end();
  };

  const settingsOf = (name: string): string => `bootstrap_expect = 3
    ports { serf_wan = -1 dns = -1 } retry_interval = "1s"
    disable_coordinates = true autopilot { last_contact_threshold = "2s" }
    acl {
      enabled = true default_policy = "deny"
      tokens { initial_management = "${ROOT}" agent = "${ROOT}" }
    }
    notify {
      token = "${secretOf(name)}"
      heartbeat_url = "http://${RECEIVER_HOST}/beat/${name}"
      receiver "ops" { url = "http://${RECEIVER_HOST}/ops" ${receiverSettings} }
    }`;
  const hosts = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
  const servers = hosts.map((host, at) => {
    const name = `s${at + 1}`;
    const options = { name, isServer: true, seed, world, clockRate: 1, settings: settingsOf(name) };
    const server = new SimAgent(
      { ...options, stretch: STRETCH, rulesOf: () => ({}), onEvent: () => {} },
      host,
    );
    server.peers = hosts.filter((other) => other !== host);
    server.disk.capacityBytes = 50e9;
    return server;
  });
  await clock.until(Promise.all(servers.map((server) => server.start())));

  const send = httpClient(world, "10.0.9.1");
  const request = async ({ host }: SimAgent, method: string, path: string, body?: object) => {
    const headers = { Connection: "keep-alive", "X-Consul-Token": ROOT };
    const text = body === undefined ? "" : JSON.stringify(body);
    const call = { host, method, path: `/v1/${path}`, headers, body: text };
    return await send({ ...call, timeoutMs: REQUEST_TIMEOUT_MS });
  };
  /** Tries a write at each server in turn, until one confirms it. */
  const write = async (method: string, path: string, body?: object): Promise<void> => {
    for (const server of Array.from({ length: 20 }, () => servers).flat()) {
      const response = await clock.until(request(server, method, path, body));
      // An earlier attempt can have succeeded without a response.
      if (response?.status === 200 || /already/.test(response?.body ?? "")) return;
      await clock.run(500);
    }
    throw new Error(`no server has confirmed ${method} ${path}`);
  };

  const existing = new Set<string>();
  const setToken = async ({ name }: SimAgent, wanted: TokenState): Promise<void> => {
    const path = `acl/token/${accessorOf(name)}`;
    const exists = existing.delete(name);
    if (wanted === "deleted") return await write("DELETE", path);
    existing.add(name);
    const ids = { AccessorID: accessorOf(name), SecretID: secretOf(name) };
    await write("PUT", exists ? path : "acl/token", { ...ids, Policies: [{ Name: wanted }] });
  };
  for (const [Name, Rules] of Object.entries(POLICIES)) {
    await write("PUT", "acl/policy", { Name, Rules });
  }
  for (const server of servers) await setToken(server, "sufficient");

  return {
    world,
    clock,
    servers,
    state,
    deliveries,
    heartbeats,
    /** Changes the `notify.token` of a server, and lets time pass until that is confirmed. */
    setToken,
    /** Sends a PUT request, and returns whether the server has confirmed it. */
    async put(server: SimAgent, path: string, body: object = {}): Promise<boolean> {
      return (await request(server, "PUT", path, body))?.status === 200;
    },
    async [Symbol.asyncDispose]() {
      for (const server of servers) server.crash();
      await clock.settle();
    },
  };
}

export type NotifiedCluster = Awaited<ReturnType<typeof startNotifiedCluster>>;
