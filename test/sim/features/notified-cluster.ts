/**
 * Three complete servers with notifications, and the receiver of their messages. ACLs deny by
 * default, and each server has its own `notify.token`.
 */
import { startReceiver, type JsonMessage } from "../../../src/agent/notify/testkit.ts";
import type { Clock } from "../../../src/platform/index.ts";
import { HEARTBEAT_INTERVAL_MS } from "../../../src/server/consensus/consensus.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { faultWorld } from "../harness/fault-world.ts";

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
  const world = faultWorld(seed, { latencyMs: 1, stretch: STRETCH });
  const { clock } = world;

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
    const peers = hosts.filter((other) => other !== host);
    const server = world.add(name, { hcl: settingsOf(name), peers });
    server.disk.capacityBytes = 50e9;
    return server;
  });
  await clock.until(world.startAll());

  const request = async (agent: SimAgent, method: string, path: string, body?: object) => {
    const headers = { Connection: "keep-alive", "X-Consul-Token": ROOT };
    const text = body === undefined ? "" : JSON.stringify(body);
    return await world.http(agent, `${method} /v1/${path}`, {
      headers,
      body: text,
      timeoutMs: REQUEST_TIMEOUT_MS,
    });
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
    [Symbol.asyncDispose]: world.end,
  };
}

export type NotifiedCluster = Awaited<ReturnType<typeof startNotifiedCluster>>;
