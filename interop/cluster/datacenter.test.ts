/**
 * A datacenter of three server and five client processes with default ports. All agents must return a service that is
 * registered with one of them, until its agent fails.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { waitForLeader, ServerFleet } from "../harness/server-fleet.ts";
import { eventually, http, run } from "../harness/testkit.ts";

const SERVERS = ["127.0.0.171", "127.0.0.172", "127.0.0.173"] as const;
const CLIENTS = [174, 175, 176, 177, 178].map((last) => `127.0.0.${last}`);
const ALL = [...SERVERS, ...CLIENTS];
/** The client that most services are registered with, and the others. */
const [OWNER = "", PEER = "", LOCKER = "", ...OTHERS] = CLIENTS;

const fleet = new ServerFleet([
  "-bootstrap-expect=3",
  ...SERVERS.map((address) => `-retry-join=${address}`),
]);
afterAll(() => fleet[Symbol.asyncDispose]());

const clientName = (address: string): string => `c${CLIENTS.indexOf(address) + 1}`;
const startClient = (address: string): void => {
  const joins = SERVERS.map((server) => `-retry-join=${server}`);
  fleet.startClient({ name: clientName(address), address, implementation: "rollcall" }, joins);
};

beforeAll(async () => {
  for (const [i, address] of SERVERS.entries()) {
    fleet.start({ name: `s${i + 1}`, address, implementation: "rollcall" });
  }
  for (const address of CLIENTS) startClient(address);
  await waitForLeader(ALL);
  await eventually(
    "all agents are in the catalog",
    async () =>
      (await Promise.all(ALL.map((address) => http(address, "/v1/catalog/nodes")))).map(
        (answer) => (answer.json() as unknown[]).length,
      ),
    (counts) => counts.every((count) => count === ALL.length),
  );
}, 60_000);

interface Instance {
  readonly Node: { readonly Node: string; readonly Address: string };
}

/** Returns the addresses of a service's instances according to an agent; HTTP and DNS must agree. */
async function resolve(agent: string, service: string): Promise<string> {
  const { body } = await http(agent, `/v1/health/service/${service}?passing`);
  const byHttp = (JSON.parse(body) as Instance[]).map(({ Node }) => Node.Address).join();
  const dig = ["dig", "+short", "+tries=1", `@${agent}`, "-p", "8600", `${service}.service.consul`];
  const byDns = (await run(dig)).stdout.trim().split("\n").join();
  return byHttp === byDns ? byHttp : `http ${byHttp} dns ${byDns}`;
}
const resolveAtAll = (agents: readonly string[], service: string): Promise<readonly string[]> =>
  Promise.all(agents.map((agent) => resolve(agent, service)));
const ALL_BUT_OWNER = ALL.filter((address) => address !== OWNER);

const put = (agent: string, path: string, body: unknown = {}): ReturnType<typeof http> =>
  http(agent, path, {
    method: "PUT",
    body: typeof body === "string" ? body : JSON.stringify(body),
  });

/** The documented limit is one second. This allows for a machine that runs other tests at the same time. */
const PROPAGATION_LIMIT_MS = 5000;

/**
 * Gossip misses one of eight members in about 1 of 20 cases, with Consul and with Rollcall. That member then receives
 * the update through push/pull, which runs every 30 s.
 */
const PUSH_PULL_LIMIT_MS = 70_000;

test("all agents return a service soon after it is registered with one client", async () => {
  expect((await put(OWNER, "/v1/agent/service/register", { Name: "web", Port: 80 })).status).toBe(
    200,
  );
  const began = performance.now();
  await eventually(
    "all agents return it",
    () => resolveAtAll(ALL, "web"),
    (found) => found.every((address) => address === OWNER),
  );
  const tookMs = performance.now() - began;
  console.log(`all ${ALL.length} agents return it after ${Math.round(tookMs)} ms`);
  expect(tookMs).toBeLessThan(PROPAGATION_LIMIT_MS);
});

test("no agent returns a service while its check is critical", async () => {
  await put(OWNER, "/v1/agent/check/register", {
    ID: "own",
    Name: "own",
    ServiceID: "web",
    TTL: "1h",
  });
  for (const [verb, expected] of [
    ["pass", OWNER],
    ["fail", ""],
    ["pass", OWNER],
  ] as const) {
    await put(OWNER, `/v1/agent/check/${verb}/own`);
    await eventually(
      `all agents apply "${verb}"`,
      () => resolveAtAll(ALL, "web"),
      (found) => found.every((address) => address === expected),
    );
  }
  await put(OWNER, "/v1/agent/check/deregister/own");
});

test("a blocking query at one client returns after a registration at another", async () => {
  const { headers } = await http(PEER, "/v1/catalog/service/late");
  const blocked = http(
    PEER,
    `/v1/catalog/service/late?index=${String(headers["x-consul-index"])}&wait=20s`,
  );
  await put(LOCKER, "/v1/agent/service/register", { Name: "late" });
  expect((await blocked).body).toContain('"late"');
});

test("a watch at one client reports a registration at another", async () => {
  const abort = new AbortController();
  const response = await fetch(`http://${PEER}:8500/v1/watch/service/watched`, {
    headers: { Accept: "application/x-ndjson" },
    signal: abort.signal,
  });
  const events: { readonly Event: string; readonly Set: readonly Instance[] }[] = [];
  let unfinished = "";
  for await (const chunk of response.body ?? []) {
    const lines = (unfinished + Buffer.from(chunk).toString("utf8")).split("\n");
    unfinished = lines.pop() ?? "";
    events.push(...lines.map((line) => JSON.parse(line)));
    if (events.length === 1) await put(OWNER, "/v1/agent/service/register", { Name: "watched" });
    if (events.some((event) => event.Event === "change")) break;
  }
  abort.abort();
  expect(events[0]).toMatchObject({ Event: "state", Set: [] });
  expect(events.at(-1)).toMatchObject({ Event: "change", Set: [{ Node: { Address: OWNER } }] });
});

test("all agents return the same events and members", async () => {
  await put(PEER, "/v1/event/fire/deploy", "now");
  await eventually(
    "all agents list the event",
    () => Promise.all(ALL.map((agent) => http(agent, "/v1/event/list?name=deploy"))),
    (answers) => answers.every(({ body }) => body.includes('"deploy"')),
    PUSH_PULL_LIMIT_MS,
  );
  const members = await eventually(
    "all agents list all members",
    () => Promise.all(ALL.map((agent) => http(agent, "/v1/agent/members"))),
    (answers) => answers.every((answer) => (answer.json() as unknown[]).length === ALL.length),
    PUSH_PULL_LIMIT_MS,
  );
  expect(members).toHaveLength(ALL.length);
}, 150_000);

test("a killed agent's services are removed and its lock is released after the lock delay; a restart restores the services", async () => {
  const { body } = await put(OWNER, "/v1/session/create", { LockDelay: "1s" });
  const { ID } = JSON.parse(body) as { readonly ID: string };
  expect((await put(OWNER, `/v1/kv/lock?acquire=${ID}`, "mine")).body.trim()).toBe("true");
  const began = performance.now();
  await fleet.kill(clientName(OWNER), "SIGKILL");
  await eventually(
    "no agent returns its service",
    () => resolveAtAll(ALL_BUT_OWNER, "web"),
    (found) => found.every((address) => address === ""),
    60_000,
  );
  const tookMs = performance.now() - began;
  console.log(`the services of a killed agent are removed after ${Math.round(tookMs)} ms`);
  // At most 8 s until the next probe, 6 * 4 * log10(8) s of suspicion, and one second.
  expect(tookMs).toBeLessThan(31_000);
  const session = JSON.parse((await put(PEER, "/v1/session/create", {})).body) as {
    readonly ID: string;
  };
  await eventually(
    "another session acquires the lock",
    () => put(PEER, `/v1/kv/lock?acquire=${session.ID}`, "other"),
    (answer) => answer.body.trim() === "true",
  );
  startClient(OWNER);
  await eventually(
    "all agents return it again",
    () => resolveAtAll(ALL, "web"),
    (found) => found.every((address) => address === OWNER),
    60_000,
  );
}, 150_000);

test("clients switch to another server when theirs is killed, and no write is lost", async () => {
  for (const i of SERVERS.keys()) {
    await fleet.kill(`s${i + 1}`, "SIGKILL");
    for (const agent of CLIENTS) {
      const response = await eventually(
        `${agent} writes`,
        () => put(agent, `/v1/kv/from/${agent}/${i}`, "x"),
        (answer) => answer.body.trim() === "true",
      );
      expect(response.status).toBe(200);
    }
    fleet.start({ name: `s${i + 1}`, address: SERVERS[i] as string, implementation: "rollcall" });
    await waitForLeader(ALL);
  }
  const keys = (await http(OTHERS[0] ?? "", "/v1/kv/from?keys")).json() as readonly string[];
  expect(keys).toHaveLength(CLIENTS.length * SERVERS.length);
}, 150_000);

test("a client that leaves is removed from the catalog", async () => {
  const [leaver = ""] = OTHERS;
  await put(leaver, "/v1/agent/leave");
  await eventually(
    "the catalog no longer contains it",
    () => http(PEER, "/v1/catalog/nodes"),
    (answer) => !answer.body.includes(`"${leaver}"`),
  );
}, 60_000);
