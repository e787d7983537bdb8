/** Watchers in `dc2` follow data of `dc1`. The tests count the bytes on the link between them. */
import { expect, test } from "vitest";
import { parseResponse, readStream } from "../../http/testkit.ts";
import { DisposableScope } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent } from "../testkit.ts";

const [OWNER, SERVER, CLIENT] = ["10.0.1.1", "10.0.2.1", "10.0.2.2"];
const MANAGEMENT = "management-secret";
const WEB = "/v1/health/service/web?dc=dc1";
const ALL_NODES = 'node_prefix "" { policy = "read" }';
const READS_WEB = `service "web" { policy = "read" } ${ALL_NODES}`;
const LINK = { latency: { kind: "fixed", ms: 100 }, bytesPerS: 2_500_000 } as const;
const SLOW = { tags: "slow" } as const;
const ACL = `primary_datacenter = "dc1"
  acl {
    enabled = true, default_policy = "deny", enable_token_replication = true
    tokens { initial_management = "${MANAGEMENT}", agent = "${MANAGEMENT}", replication = "${MANAGEMENT}" }
  }`;

/** Starts a server in each datacenter, and a client agent in `dc2`. */
async function startAgents(scope: DisposableScope) {
  const world = simPlatform({ seed: "remote watches" });
  const { clock, network } = world;
  network.links.between(OWNER, SERVER, LINK);
  network.links.between(SERVER, OWNER, LINK);
  const server = ["-server", "-bootstrap-expect=1"];
  const roles = {
    [OWNER]: [...server, "-datacenter=dc1"],
    [SERVER]: [...server, "-datacenter=dc2", `-retry-join-wan=${OWNER}`],
    [CLIENT]: ["-datacenter=dc2", `-retry-join=${SERVER}`],
  };
  const agents = new Map<string, Awaited<ReturnType<typeof startTestAgent>>>();
  for (const [host, role] of Object.entries(roles)) {
    const own = simPlatform({ seed: host, hostname: `agent-${agents.size}`, beside: world });
    const platform = { ...own, network: network.at(host) };
    const argv = [...role, "-data-dir=/data", `-bind=${host}`, `-client=${host}`];
    const agent = await startTestAgent(ACL, { platform, argv });
    scope.defer(() => clock.until(Promise.resolve(agent[Symbol.asyncDispose]())));
    agents.set(host, agent);
  }
  await clock.run(30_000);
  const send = (host: string, method: string, path: string, body = "", token = MANAGEMENT) => {
    const agent = agents.get(host) ?? expect.fail("no such agent");
    return agent.send({ method, path, body, headers: { "X-Consul-Token": token } }, host);
  };
  /** Calls `/v1/snapshot` in `dc1` with HTTP/1.0, so that the archive is not sent in chunks. */
  const callSnapshot = async (method: string, archive = ""): Promise<string> => {
    const { signal } = new AbortController();
    const stream = await network.at(OWNER).connect({ host: OWNER, port: 8500 }, { signal });
    const headers = `X-Consul-Token: ${MANAGEMENT}\r\nContent-Length: ${archive.length}`;
    const request = `${method} /v1/snapshot HTTP/1.0\r\n${headers}\r\n\r\n${archive}`;
    stream.write(Buffer.from(request, "latin1"));
    const { status, body } = parseResponse(await readStream(stream));
    expect(status).toBe(200);
    return body;
  };
  return { clock, links: network.links, send, callSnapshot };
}
type Agents = Awaited<ReturnType<typeof startAgents>>;

interface Instance {
  readonly Checks: readonly { readonly Output: string }[];
}

/** Repeats a blocking query at an agent. After an error it pauses, and keeps its index. */
function startWatcher({ clock, send }: Agents, host: string, path: string, token: string) {
  const watcher = { bodies: [] as string[], errors: [] as number[], isStopped: false };
  const repeat = async (): Promise<void> => {
    for (let index = "0"; !watcher.isStopped;) {
      const response = await send(host, "GET", `${path}&index=${index}`, "", token);
      if (response.status === 200) {
        index = new Map(response.headers).get("X-Consul-Index") ?? expect.fail("no index");
        watcher.bodies.push(response.body);
      } else {
        watcher.errors.push(response.status);
        await new Promise<void>((resolve) => clock.after(1000, resolve));
      }
    }
  };
  repeat().catch(() => watcher.errors.push(0));
  return watcher;
}
type Watcher = ReturnType<typeof startWatcher>;

function registrationOf(at: number, Output: string) {
  const Address = `10.1.${at >> 8}.${at & 255}`;
  return {
    ID: `00000000-0000-4000-8000-${String(at).padStart(12, "0")}`,
    Node: `node-${at}`,
    Address,
    TaggedAddresses: { lan: Address, wan: Address },
    Service: { Service: "web", Port: 8080, Tags: ["v1"], Connect: { Native: true } },
    Checks: [{ CheckID: "http", Name: "HTTP", ServiceID: "web", Status: "passing", Output }],
  };
}

/** Starts both datacenters, with instances of `web` in `dc1`. */
async function start(instanceCount: number) {
  const scope = new DisposableScope();
  const agents = await startAgents(scope);
  const { clock, links, send } = agents;
  const call = async (method: string, path: string, body: unknown = "", host = OWNER) => {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const response = await clock.until(send(host, method, path, text));
    expect(response, response.body).toMatchObject({ status: 200 });
    return response.body;
  };
  const change = (output: string, at = 0) =>
    call("PUT", "/v1/catalog/register", registrationOf(at, output));
  for (let at = 0; at < instanceCount; at += 1) await change("first", at);

  let tokenCount = 0;
  const newToken = async (Rules = READS_WEB) => {
    const Name = `reader-${(tokenCount += 1)}`;
    const { ID } = JSON.parse(await call("PUT", "/v1/acl/policy", { Name, Rules })) as Ids;
    const token = JSON.parse(await call("PUT", "/v1/acl/token", { Policies: [{ ID }] })) as Ids;
    return { secret: token.SecretID, accessor: token.AccessorID, policy: { ID, Name } };
  };
  const watch = (host: string, path = WEB, token = MANAGEMENT): Watcher => {
    const watcher = startWatcher(agents, host, path, token);
    scope.defer(() => void (watcher.isStopped = true));
    return watcher;
  };
  /** Returns the bytes of RPC, in both directions, during an action and the next three seconds. */
  const countBytes = async (act: () => Promise<unknown>): Promise<number> => {
    let sum = 0;
    using _ = links.fault(({ from, to, port, bytes }) => {
      if (port === 8300 && from !== to && [from, to].includes(OWNER)) sum += bytes;
      return "pass";
    });
    await act();
    await clock.run(3000);
    return sum;
  };
  const stop = () => scope[Symbol.asyncDispose]();
  return { ...agents, call, change, newToken, watch, countBytes, [Symbol.asyncDispose]: stop };
}
type Ids = Readonly<Record<"ID" | "SecretID" | "AccessorID", string>>;

const times = <T>(length: number, create: () => T): T[] => Array.from({ length }, create);

/** Returns the distinct check outputs of the first instance, in the watchers' latest results. */
function latestOutputs(watchers: readonly Watcher[]): (string | undefined)[] {
  const bodies = new Set(watchers.map((watcher) => watcher.bodies.at(-1) ?? "[]"));
  const outputOf = (body: string) => (JSON.parse(body) as Instance[])[0]?.Checks[0]?.Output;
  return [...new Set([...bodies].map(outputOf))];
}

test("equal blocking queries share one call, but those of other tokens do not", SLOW, async () => {
  await using sites = await start(50);
  const { clock, call, change, newToken, watch, countBytes } = sites;
  const path = `${WEB}&consistent`;
  const listBytes = await countBytes(() => call("GET", path, "", SERVER));
  const watchers = times(40, () => watch(SERVER, path));
  const stranger = watch(SERVER, path, (await newToken(ALL_NODES)).secret);
  await clock.run(5000);

  // The reply, and one check of the index for all watchers that repeat their query.
  expect(await countBytes(() => change("second"))).toBeLessThan(2.5 * listBytes);
  expect(latestOutputs(watchers)).toEqual(["second"]);
  expect(new Set(stranger.bodies.map((body) => body.trim()))).toEqual(new Set(["[]"]));
});

test("a change of one of 500 instances costs 6 kB at most, or 1 kB per token", SLOW, async () => {
  await using sites = await start(500);
  const { clock, change, newToken, watch, countBytes } = sites;
  const { secret } = await newToken();
  const watchers = [SERVER, CLIENT].flatMap((host) => times(20, () => watch(host, WEB, secret)));
  // The first query of each watcher does not block, so it reads the whole list.
  const waitForFirstLists = async (): Promise<void> => {
    const end = clock.now() + 120_000;
    const isReading = () => watchers.some(({ bodies }) => bodies.length === 0);
    while (isReading() && clock.now() < end) await clock.run(1000);
    await clock.run(5000);
  };
  await waitForFirstLists();
  expect(await countBytes(() => change("second"))).toBeLessThanOrEqual(6000);
  expect(latestOutputs(watchers)).toEqual(["second"]);

  for (let count = 1; count < 40; count += 1) {
    watchers.push(watch(count % 2 === 0 ? SERVER : CLIENT, WEB, (await newToken()).secret));
  }
  await waitForFirstLists();
  expect(await countBytes(() => change("third"))).toBeLessThanOrEqual(40 * 1000);
  expect(latestOutputs(watchers)).toEqual(["third"]);
  expect(watchers.flatMap(({ errors }) => errors)).toEqual([]);
});

test("only the change crosses the link, for each kind of watcher", SLOW, async () => {
  await using sites = await start(20);
  const { clock, change, watch, countBytes } = sites;
  const paths = [
    WEB,
    `${WEB}&stale&passing&tag=v1&filter=Service.Port==8080`,
    `${WEB}&cached`,
    `${WEB}&wait=2s`,
    "/v1/health/connect/web?dc=dc1",
  ];
  const watchers = [SERVER, CLIENT].flatMap((host) =>
    paths.flatMap((path) => times(3, () => watch(host, path))),
  );
  await clock.run(5000);
  // One event for the service, and one for its instances in the mesh. A list has 10 kB.
  expect(await countBytes(() => change("second"))).toBeLessThan(2000);
  expect(latestOutputs(watchers)).toEqual(["second"]);
  expect(await countBytes(() => clock.run(10_000))).toBeLessThan(2000);
});

type Sites = Awaited<ReturnType<typeof start>>;
type Token = Awaited<ReturnType<Sites["newToken"]>>;
const REVOCATIONS = {
  "deleted the token": ({ call }: Sites, { accessor }: Token) =>
    call("DELETE", `/v1/acl/token/${accessor}`),
  "changed its policy": ({ call }: Sites, { policy }: Token) =>
    call("PUT", `/v1/acl/policy/${policy.ID}`, { ...policy, Rules: ALL_NODES }),
};

for (const [title, revoke] of Object.entries(REVOCATIONS)) {
  test.for([0, 5000, 12_000, 90_000])(
    `a token gets no instance after the owner has ${title}, with a cut of %i ms`,
    SLOW,
    async (cutMs) => {
      await using sites = await start(3);
      const { clock, links, change, newToken, watch, send } = sites;
      const token = await newToken();
      const others = [SERVER, CLIENT].map((host) => watch(host));
      await clock.run(1000);
      const revoked = [SERVER, CLIENT].map((host) => watch(host, WEB, token.secret));
      await clock.run(5000);
      expect(latestOutputs(revoked)).toEqual(["first"]);
      {
        using _ = cutMs > 0 ? links.partition([OWNER], [SERVER]) : undefined;
        await revoke(sites, token);
        await change("second");
        await clock.run(cutMs);
      }
      await clock.run(cutMs > 0 ? 90_000 : 2000);
      expect(latestOutputs(others)).toEqual(["second"]);
      expect(others.some(({ errors }) => errors.length > 0)).toBe(cutMs > 12_000);
      expect(revoked.flatMap(({ bodies }) => bodies).join()).not.toContain("second");
      // The server of dc2 has the list for another token.
      const { body } = await clock.until(send(SERVER, "GET", `${WEB}&index=1`, "", token.secret));
      expect(body).not.toContain("node-0");
    },
  );
}

test("a local token gets what the anonymous token gets, until it is deleted", SLOW, async () => {
  await using sites = await start(3);
  const { clock, call, send, newToken, watch } = sites;
  const Policies = [(await newToken()).policy];
  await call("PUT", "/v1/acl/token/00000000-0000-0000-0000-000000000002", { Policies });
  const local = JSON.parse(await call("PUT", "/v1/acl/token", { Local: true }, SERVER)) as Ids;
  const watcher = watch(SERVER, WEB, local.SecretID);
  await clock.run(5000);
  expect(latestOutputs([watcher])).toEqual(["first"]);
  await call("DELETE", `/v1/acl/token/${local.AccessorID}`, "", SERVER);
  const response = await clock.until(send(SERVER, "GET", `${WEB}&index=1`, "", local.SecretID));
  expect(response.status).toBe(403);
});

test("watchers follow a restore in the other datacenter, and later changes", SLOW, async () => {
  await using sites = await start(20);
  const { clock, change, watch, countBytes, callSnapshot } = sites;
  const watchers = [SERVER, CLIENT].flatMap((host) => times(2, () => watch(host)));
  const archive = await clock.until(callSnapshot("GET"));
  await change("second");
  await change("second", 20);
  await clock.run(5000);
  expect(latestOutputs(watchers)).toEqual(["second"]);

  await clock.until(callSnapshot("PUT", archive));
  await clock.run(10_000);
  expect(latestOutputs(watchers)).toEqual(["first"]);
  expect(watchers.map(({ bodies }) => bodies.at(-1)).join()).not.toContain("node-20");
  expect(await countBytes(() => change("third"))).toBeLessThan(1000);
  expect(latestOutputs(watchers)).toEqual(["third"]);
});

test("a token that may read only some nodes gets them by blocking queries", SLOW, async () => {
  await using sites = await start(3);
  const { clock, change, newToken, watch } = sites;
  const rules = 'service "web" { policy = "read" } node "node-0" { policy = "read" }';
  const { secret } = await newToken(rules);
  const limited = [SERVER, CLIENT].map((host) => watch(host, WEB, secret));
  watch(SERVER);
  await clock.run(5000);
  await change("second");
  await clock.run(2000);
  expect(latestOutputs(limited)).toEqual(["second"]);
  expect(limited.flatMap(({ bodies }) => bodies).join()).not.toContain("node-1");
});
