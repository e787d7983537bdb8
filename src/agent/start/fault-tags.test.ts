/**
 * The faults that agents announce through gossip, and the places that show them. Complete agents in
 * virtual time.
 */
import { describe, expect, test } from "vitest";
import { refused, RollcallError } from "../../errors/index.ts";
import { encodeTags, type Tags } from "../../gossip/serf/wire/index.ts";
import type { Member } from "../../http/index.ts";
import type { Troubleshooting } from "../../model/index.ts";
import { DisposableScope, noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { pem } from "../../tls/testkit.ts";
import { startTestAgent, writeFile } from "../testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "../../mesh/troubleshoot/index.ts";
import { announceFaults } from "./fault-tags.ts";
import { simWorld } from "../simulation/world.testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const MINUTE_MS = 60_000;
const ACL = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", agent = "${ROOT}" } }`;
const TLS = `tls { internal_rpc { ca_file = "/tls/ca.pem", cert_file = "/tls/own.pem", key_file = "/tls/own.key"
  verify_incoming = true, verify_outgoing = true } }`;
const SERVER_TAGS = { role: "consul", dc: "dc1", port: "8300", vsn: "2", build: "1.16.4:" };
const WEB = { Name: "web", Check: { TTL: "24h", Status: "passing" } };

const hostOf = (name: string): string => `10.0.${name.startsWith("s") ? 0 : 1}.${name.slice(1)}`;

/** Starts the servers `s1`, … and the clients `c1`, …, which use the certificate `client`. */
async function startDatacenter({ servers = 1, clients = 1, hcl = "", serverHcl = "" } = {}) {
  const world = simWorld("faults", { hcl, flags: ["-retry-interval=1s"], token: ROOT });
  const { clock, agents, agent } = world;
  clock.jumpWall(400 * 86_400_000);
  const numbered = (prefix: string, length: number) =>
    Array.from({ length }, (_, i) => `${prefix}${i + 1}`);
  const [serverNames, clientNames] = [numbered("s", servers), numbered("c", clients)];
  const peers = serverNames.map(hostOf);
  const flags = [`-bootstrap-expect=${servers}`];
  for (const name of serverNames) world.add(name, { peers, hcl: serverHcl, flags });
  for (const name of clientNames) world.add(name, { peers });
  const install = async (name: string, certificate: string): Promise<void> => {
    const files = {
      "ca.pem": "ca.pem",
      "own.pem": `${certificate}.pem`,
      "own.key": `${certificate}.key`,
    };
    for (const [to, from] of Object.entries(files)) {
      await writeFile(agent(name).platform, `/tls/${to}`, pem(from));
    }
  };
  const start = (name: string) => clock.until(agent(name).startOrThrow());
  const stop = (name: string) => clock.until(agent(name).stop());
  const send = <T>(at: string, request: string, body?: object, token?: string) =>
    agent(at).json<T>(request, body, token);
  for (const { name, isServer } of agents) {
    await install(name, isServer ? "server" : "client");
    await start(name);
  }
  await clock.run(20_000);
  // Each server of a new cluster announces its cluster ID once.
  const linesOfStart = new Set(agents.flatMap(({ lines }) => lines));
  return {
    ...world,
    clientNames,
    install,
    start,
    stop,
    send,
    /** Returns `NAME VALUE` for each member with the tag. */
    tagged: async (tag = "sync_error", { at = "s1", token = ROOT } = {}) =>
      (await send<Member[]>(at, "GET /v1/agent/members", undefined, token))
        .flatMap(({ Name, Tags }) => (tag in Tags ? [`${Name} ${Tags[tag]}`] : []))
        .toSorted(),
    /** Returns the changes of tags that an agent has received. */
    updates: (at: string) =>
      agent(at).lines.filter(
        (line) => line.includes("EventMemberUpdate") && !linesOfStart.has(line),
      ),
    log: (at: string) => agent(at).lines.join("\n"),
    /** Returns the gauges of faults that are not 0. */
    gauges: async (at: string) => {
      type Gauges = { Name: string; Value: number; Labels: object }[];
      const { Gauges } = await send<{ Gauges: Gauges }>(at, "GET /v1/agent/metrics");
      return Gauges.filter(
        ({ Name, Value }) => /members\.(uns|ind|wro)/.test(Name) && Value > 0,
      ).map(({ Name, Value, Labels }) =>
        [Name.split(".").at(-1), Object.values(Labels), Value].join(" "),
      );
    },
    createToken: async (Rules: string) => {
      const { ID } = await send<{ ID: string }>("s1", "PUT /v1/acl/policy", {
        Name: `policy-${Math.round(clock.now())}-${Rules.length}`,
        Rules,
      });
      type Token = Record<"SecretID" | "AccessorID", string>;
      return send<Token>("s1", "PUT /v1/acl/token", { Policies: [{ ID }] });
    },
  };
}

describe("an agent that cannot update the catalog", { tags: "extended" }, () => {
  test("says so after a restart with an expired certificate, until the renewal; the catalog stays as it is", async () => {
    await using dc = await startDatacenter({ hcl: `${TLS}\n${ACL}` });
    await dc.send("c1", "PUT /v1/agent/service/register", WEB);
    const health = () => dc.send<unknown[]>("s1", "GET /v1/health/service/web?passing");
    const before = await health();
    expect(before).toHaveLength(1);
    await dc.stop("c1");
    await dc.install("c1", "expired");
    await dc.start("c1");
    await dc.clock.run(70_000);
    expect(await dc.tagged()).toEqual(["c1 certificate-expired"]);
    expect(await health()).toEqual(before);
    expect(await dc.gauges("s1")).toEqual(["unsynced certificate-expired 1"]);

    const explain = (query: string, token = ROOT) =>
      dc.send<object>("s1", `GET /v1/health/service/${query}`, undefined, token);
    const Unsynced = [{ Node: "c1", Reason: "certificate-expired" }];
    for (const query of ["explain", "explain=dns", "explain&tag=other"]) {
      expect(await explain(`web?${query}`)).toMatchObject({ Unsynced });
    }
    expect(await explain("consul?explain")).not.toHaveProperty("Unsynced");
    for (const rules of ['service "web" { policy = "read" }', 'node "c1" { policy = "read" }']) {
      const { SecretID } = await dc.createToken(rules);
      for (const query of ["explain", "explain&tag=other"]) {
        expect(await explain(`web?${query}`, SecretID)).toEqual({ Instances: [], Excluded: [] });
      }
    }

    await dc.install("c1", "client");
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged()).toEqual([]);
    expect(await explain("web?explain")).not.toHaveProperty("Unsynced");
  });

  test("says so if the servers refuse its certificate", async () => {
    await using dc = await startDatacenter({ hcl: TLS });
    await dc.stop("c1");
    await dc.install("c1", "other");
    await dc.start("c1");
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged()).toEqual(["c1 tls-failed"]);
  });

  test("stops blaming TLS once it can't connect to the server that closed its connection", async () => {
    await using dc = await startDatacenter({ hcl: TLS });
    await dc.stop("c1");
    await dc.install("c1", "other");
    await dc.start("c1");
    await dc.clock.run(1000);
    expect(dc.log("c1")).toContain("before its first reply");

    using _cut = dc.links.partition([hostOf("c1")], [hostOf("s1")], 8300);
    await dc.clock.run(1.5 * MINUTE_MS);
    expect(await dc.tagged()).toEqual(["c1 no-server"]);
  });

  test("says so if it reaches no server, although it has nothing to write", async () => {
    await using dc = await startDatacenter();
    const cut = dc.links.partition([hostOf("c1")], [hostOf("s1")], 8300);
    await dc.clock.run(4 * MINUTE_MS);
    expect(await dc.tagged()).toEqual(["c1 no-server"]);
    expect(await dc.gauges("c1")).toEqual(["unsynced no-server 1"]);
    expect(dc.updates("s1")).toHaveLength(1);
    cut[Symbol.dispose]();
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged()).toEqual([]);
  });

  test("says so if it is a server that reaches no leader", async () => {
    await using dc = await startDatacenter({ servers: 3, clients: 0 });
    await dc.send("s3", "PUT /v1/agent/service/register", WEB);
    using _cut = dc.links.partition([hostOf("s3")], [hostOf("s1"), hostOf("s2")], 8300);
    await dc.clock.run(15_000);
    await dc.send("s3", "PUT /v1/agent/check/fail/service:web");
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged()).toEqual(["s3 no-leader"]);
  });

  test.each([
    ["a check", "PUT /v1/agent/check/warn/service:web"],
    ["a service", "PUT /v1/agent/service/register"],
  ])("says so if the token of %s is denied, until it has another one", async (_, change) => {
    await using dc = await startDatacenter({ hcl: ACL });
    const { SecretID, AccessorID } = await dc.createToken('service "web" { policy = "write" }');
    await dc.send("c1", "PUT /v1/agent/service/register", WEB, SecretID);
    await dc.send("s1", `DELETE /v1/acl/token/${AccessorID}`);
    // The agent still has the token in its cache.
    await dc.send("c1", change, { Name: "web", Port: 81 }, SecretID);
    await dc.clock.run(4 * MINUTE_MS);
    expect(await dc.tagged()).toEqual(["c1 token-denied:web"]);
    expect(dc.updates("s1")).toHaveLength(1);
    await dc.send("c1", "PUT /v1/agent/service/register", WEB);
    await dc.clock.run(15_000);
    expect(await dc.tagged()).toEqual([]);
  });

  test("says so within seconds if the token of an idle `rollcall run` is deleted", async () => {
    await using dc = await startDatacenter({ hcl: ACL });
    const rules = 'service "web" { policy = "write" }';
    const wrapped = { ...WEB, Check: { ...WEB.Check, CheckID: "web:run" } };
    const [old, current] = [await dc.createToken(rules), await dc.createToken(`${rules} `)];
    for (const { SecretID } of [old, current]) {
      await dc.send("c1", "PUT /v1/agent/service/register", wrapped, SecretID);
      await dc.clock.run(10_000);
    }

    await dc.send("s1", `DELETE /v1/acl/token/${old.AccessorID}`);
    await dc.clock.run(20_000);
    expect(dc.updates("s1")).toEqual([]);

    await dc.send("s1", `DELETE /v1/acl/token/${current.AccessorID}`);
    await dc.clock.run(6000);
    expect(await dc.tagged()).toEqual(["c1 token-denied:web"]);
  });

  test("says so if it may not deregister a service", async () => {
    await using dc = await startDatacenter({ hcl: ACL });
    const agent = await dc.createToken(
      'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }',
    );
    await dc.send("c1", "PUT /v1/agent/token/agent", { Token: agent.SecretID });
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged()).toEqual([]);
    const { SecretID, AccessorID } = await dc.createToken('service "web" { policy = "write" }');
    await dc.send("c1", "PUT /v1/agent/service/register", WEB, SecretID);
    await dc.send("s1", `DELETE /v1/acl/token/${AccessorID}`);
    await dc.send("c1", "PUT /v1/agent/service/deregister/web", undefined, SecretID);
    await dc.clock.run(4 * MINUTE_MS);
    expect(await dc.tagged()).toEqual(["c1 token-denied"]);
    expect(dc.updates("s1")).toHaveLength(1);
  });

  test("says so if its own token is unknown, although it has nothing to write", async () => {
    await using dc = await startDatacenter({ hcl: ACL });
    await dc.send("c1", "PUT /v1/agent/token/agent", { Token: ROOT.replaceAll("1", "2") });
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged()).toEqual(["c1 token-denied"]);
    await dc.send("c1", "PUT /v1/agent/token/agent", { Token: ROOT });
    await dc.clock.run(15_000);
    expect(await dc.tagged()).toEqual([]);
  });

  test.each([
    ["storage-full", "limits { storage_max_bytes = 1 }"],
    ["rate-limited", 'limits { request_limits { mode = "enforcing", write_rate = 0.001 } }'],
  ])("reports %s with %s", async (reason, serverHcl) => {
    await using dc = await startDatacenter({ serverHcl });
    for (const Name of ["a", "b", "c"]) {
      await dc.send("c1", "PUT /v1/agent/service/register", { Name });
    }
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged()).toContain(`c1 ${reason}`);
  });

  test("reports any other error without its text", async () => {
    await using dc = await startDatacenter();
    await dc.stop("c1");
    // Another node has the name now, and is healthy.
    await dc.send("s1", "PUT /v1/catalog/deregister", { Node: "c1" });
    const Check = { CheckID: "serfHealth", Name: "serfHealth", Status: "passing" };
    await dc.send("s1", "PUT /v1/catalog/register", {
      Node: "c1",
      ID: ROOT,
      Address: "10.9.9.9",
      Check,
    });
    await dc.start("c1");
    // The tag makes the leader reconcile the member, which ends the fault at the agent's next sync.
    for (let s = 0; s < 50 && (await dc.tagged()).length === 0; s += 1) await dc.clock.run(1000);
    expect(await dc.tagged()).toEqual(["c1 other"]);
  });
});

describe("gossip stays quiet", { tags: "extended" }, () => {
  const registerEverywhere = async (dc: Awaited<ReturnType<typeof startDatacenter>>) => {
    for (const name of dc.clientNames) await dc.send(name, "PUT /v1/agent/service/register", WEB);
  };

  test.each([
    ["an election", 3, ["leader"]],
    ["a loss of quorum", 2, ["s1"]],
    ["a loss of all servers", 1, ["s1"]],
  ])("during and after %s", async (_, servers, lost) => {
    await using dc = await startDatacenter({ servers, clients: 2 });
    const leader = `s${(await dc.send<string>("c1", "GET /v1/status/leader")).split(/[.:]/)[3]}`;
    const names = lost.map((name) => (name === "leader" ? leader : name));
    for (const name of names) await dc.stop(name);
    await registerEverywhere(dc);
    await dc.clock.run(80_000);
    for (const name of names) await dc.start(name);
    await dc.clock.run(MINUTE_MS);
    expect(await dc.send("c1", "GET /v1/health/service/web")).toHaveLength(2);
    expect(dc.updates("c1")).toEqual([]);
  });

  test("with one announcement of each agent if all lose port 8300", async () => {
    await using dc = await startDatacenter({ clients: 3 });
    const cut = dc.links.partition(dc.clientNames.map(hostOf), [hostOf("s1")], 8300);
    await registerEverywhere(dc);
    await dc.clock.run(2 * MINUTE_MS);
    expect(await dc.tagged()).toHaveLength(3);
    expect(dc.updates("s1")).toHaveLength(3);
    cut[Symbol.dispose]();
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged()).toEqual([]);
    expect(dc.updates("s1")).toHaveLength(6);
  });
});

describe("in a pool of 1,000 members", () => {
  /** Runs only the timers of the agents. Returns the times of their announcements, in seconds. */
  function announcementsOf(agentCount: number, failsAt: (second: number) => boolean) {
    const platform = simPlatform({ seed: 1 });
    const startMs = platform.clock.now();
    const second = (): number => (platform.clock.now() - startMs) / 1000;
    const times: number[] = [];
    const server = { status: "alive", tags: SERVER_TAGS };
    const error = new RollcallError("request/rate-limited");
    for (let i = 0; i < agentCount; i += 1) {
      const lan = {
        state: "alive",
        local: { tags: {} },
        indirectMembers: [],
        members: () => [server],
        stats: () => ({ members: 1000 }),
        setTags: async (tags: Tags) => void (times.push(second()), (lan.local = { tags })),
      };
      const identity = { nameConflict: { liveAddress: "" } };
      const role = { kind: "client" };
      announceFaults(
        { platform, scope: new DisposableScope() } as never,
        { pools: { lan, identity }, role } as never,
        {
          deniedServices: [],
          get failure() {
            return failsAt(second()) ? error : undefined;
          },
        },
        { fault: "" },
      );
    }
    platform.clock.advance(10 * MINUTE_MS);
    return times;
  }

  test(
    "about five agents a second announce and withdraw a fault of all",
    { tags: "extended" },
    () => {
      const times = announcementsOf(1000, (second) => second < 300);
      expect(times).toHaveLength(2000);
      const perWindow = new Map<number, number>();
      for (const window of times.map((time) => Math.floor(time / 20))) {
        perWindow.set(window, (perWindow.get(window) ?? 0) + 1);
      }
      expect(Math.max(...perWindow.values()) / 20).toBeLessThan(7);
    },
  );

  test("no agent announces a fault that ends every 30 seconds", () => {
    expect(announcementsOf(100, (second) => second % 30 !== 0)).toEqual([]);
  });
});

test(
  "each agent names a pair with one-way loss, to callers that may read its nodes",
  { tags: "extended" },
  async () => {
    await using dc = await startDatacenter({ clients: 2, hcl: ACL });
    const cut = dc.links.cut([hostOf("c1")], [hostOf("c2")]);
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged("indirect")).toEqual(["c1 c2", "c2 c1"]);
    expect(await dc.gauges("s1")).toEqual(["indirect lan 2"]);
    const { SecretID: token } = await dc.createToken('node "c1" { policy = "read" }');
    expect(await dc.tagged("indirect", { token })).toEqual(["c1 +1"]);
    const filter = encodeURIComponent('Tags.indirect == "c2"');
    expect(await dc.send("s1", `GET /v1/agent/members?filter=${filter}`, undefined, token)).toEqual(
      [],
    );
    cut[Symbol.dispose]();
    await dc.clock.run(MINUTE_MS);
    expect(await dc.tagged("indirect")).toEqual([]);
  },
);

test(
  "only the server with a wrong clock reports it, once, and until the clock is corrected",
  { tags: "extended" },
  async () => {
    await using dc = await startDatacenter({ servers: 3, hcl: ACL });
    dc.links.jumpWall(hostOf("s2"), 60 * MINUTE_MS);
    dc.links.jumpWall(hostOf("s3"), -50_000);
    await dc.clock.run(3 * MINUTE_MS);
    expect(await dc.tagged("clock", { at: "c1" })).toEqual(["s2 +1h"]);
    expect(await dc.gauges("s1")).toEqual(["wrong_clock  1"]);
    expect(dc.log("s2").match(/This server's clock differs/g)).toHaveLength(1);
    expect(dc.updates("c1")).toHaveLength(1);
    {
      // Only s2 still responds to s1, which must not conclude that its own clock is wrong.
      using _ = dc.links.partition([hostOf("s1")], [hostOf("s3")], 8300);
      await dc.clock.run(2 * MINUTE_MS);
      expect(await dc.tagged("clock", { at: "c1" })).toEqual(["s2 +1h"]);
    }
    dc.links.jumpWall(hostOf("s2"), -60 * MINUTE_MS);
    await dc.clock.run(45_000);
    expect(await dc.tagged("clock")).toEqual([]);
  },
);

test(
  "troubleshoot names the faults that the nodes of both services report",
  { tags: "extended" },
  async () => {
    await using dc = await startDatacenter({ clients: 3, hcl: "connect { enabled = true }" });
    const Upstreams = [{ DestinationName: "api", LocalBindPort: 9191 }];
    const register = (at: string, Name: string, Proxy = {}) =>
      dc.send(at, "PUT /v1/agent/service/register", {
        Name,
        Port: 80,
        Connect: { SidecarService: { Check: WEB.Check, Proxy } },
      });
    await register("c1", "web", { Upstreams });
    await register("c2", "api");
    const askDuring = async (fault: Disposable, minutes: number): Promise<string> => {
      await dc.clock.run(minutes * MINUTE_MS);
      const path = "GET /v1/connect/troubleshoot?source=web&destination=api";
      const { Status, Steps } = await dc.send<Troubleshooting>("s1", path);
      fault[Symbol.dispose]();
      await dc.clock.run(MINUTE_MS);
      return `${Status}: ${Steps?.at(-1)?.Findings?.[0]?.Text}`;
    };
    expect(await askDuring(dc.links.cut([hostOf("c1")], [hostOf("c2")]), 1)).toMatch(
      /^partial: c1 gets no direct answer from c2/,
    );
    expect(await askDuring(dc.links.cut([hostOf("c1")], [hostOf("c3")]), 1)).toBe(
      "passed: No agent hosting web or api reports a problem.",
    );
    expect(await askDuring(dc.links.partition([hostOf("c2")], [hostOf("s1")], 8300), 4)).toMatch(
      /^unknown: Checks on c2 may be outdated.*no-server/,
    );
  },
);

test(
  "the permissions of the down policy do not count as those of the DNS token",
  { tags: "extended" },
  async () => {
    await using dc = await startDatacenter({
      hcl: ACL.replace("acl {", 'acl { down_policy = "allow",'),
    });
    {
      using _ = dc.links.partition([hostOf("c1")], [hostOf("s1")], 8300);
      await dc.clock.run(3 * MINUTE_MS);
    }
    await dc.clock.run(3 * MINUTE_MS);
    expect(await dc.tagged("dns")).toEqual([]);
  },
);

test("all tags fit beside those of a server with a datacenter name of 64 characters", async () => {
  const hcl = `datacenter = "${"d".repeat(64)}", read_replica = true, ports { grpc = 8502, grpc_tls = 8503 } ${TLS}`;
  const platform = simPlatform({ seed: 1 });
  for (const [to, from] of [
    ["ca.pem", "ca.pem"],
    ["own.pem", "server.pem"],
    ["own.key", "server.key"],
  ] as const) {
    await writeFile(platform, `/tls/${to}`, pem(from));
  }
  const argv = ["-server", "-data-dir=/data", "-bind=127.0.0.1"];
  await using agent = await startTestAgent(hcl, { platform, argv });
  const [{ Tags }] = (await agent.get("/v1/agent/members")) as [Member];
  const lan = {
    state: "alive",
    local: { tags: { ...Tags, cluster: "f".repeat(12), ft_nt: "1" } as Tags },
    indirectMembers: Array.from({ length: 16 }, (_, i) => `${i}`.padEnd(70, "a")),
    members: () => [{ status: "alive", tags: SERVER_TAGS }],
    stats: () => ({ members: 1 }),
    setTags: async (tags: Tags) => void (encodeTags(tags), (lan.local = { tags })),
  };
  const nameConflict = { liveAddress: "" };
  const tls = {
    current: { rpc: { hasCertificate: true, certificates: [{ expiresAtWallMs: 1 }] } },
  };
  await using scope = new DisposableScope();
  const pools = { lan, identity: { nameConflict } };
  const role = { kind: "server", clockComparison: { offsetMs: 0 } };
  const base = { platform, logger: noLogger, scope, tls };
  const antiEntropy = {
    failure: refused("No known Consul servers"),
    deniedServices: [] as string[],
  };
  const dnsAccess = { fault: "" as "" | "lost" };
  announceFaults(base as never, { pools, role } as never, antiEntropy, dnsAccess);
  await platform.clock.run(MINUTE_MS);
  const named = { sync_error: "certificate-expired", indirect: `${lan.indirectMembers[0]},+15` };
  expect(lan.local.tags).toMatchObject(named);
  const conflict = `[${"ffff:".repeat(7)}ffff]:65535`;
  nameConflict.liveAddress = conflict;
  await platform.clock.run(30_000);
  expect(lan.local.tags).toMatchObject({ ...named, indirect: "+16", conflict });
  role.clockComparison.offsetMs = -20_000 * 86_400_000;
  await platform.clock.run(MINUTE_MS);
  expect(lan.local.tags).toMatchObject({ indirect: "+16", conflict, clock: "-20000d" });
  dnsAccess.fault = "lost";
  nameConflict.liveAddress = "";
  await platform.clock.run(30_000);
  expect(lan.local.tags).toMatchObject({ indirect: "+16", clock: "-20000d", dns: "lost" });
  nameConflict.liveAddress = conflict;
  await platform.clock.run(30_000);
  expect(lan.local.tags).toMatchObject({ conflict, clock: "-20000d" });
  nameConflict.liveAddress = "";
  dnsAccess.fault = "";
  role.clockComparison.offsetMs = 0;
  await platform.clock.run(30_000);
  expect(lan.local.tags).toMatchObject(named);

  antiEntropy.failure = new RollcallError("request/forbidden");
  antiEntropy.deniedServices = ["a".repeat(50)];
  role.clockComparison.offsetMs = -20_000 * 86_400_000;
  dnsAccess.fault = "lost";
  await platform.clock.run(MINUTE_MS);
  const denied = { sync_error: `token-denied:${"a".repeat(50)}`, clock: "-20000d", dns: "lost" };
  expect(lan.local.tags).toMatchObject(denied);
  antiEntropy.deniedServices.push("b");
  await platform.clock.run(MINUTE_MS);
  expect(lan.local.tags).toMatchObject({ sync_error: "token-denied" });
});
