/**
 * The effect of each setting of the gossip pools, in complete agents on a simulated network.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { loadConfig } from "../../../src/config/index.ts";
import { LAN_PROFILE } from "../../../src/gossip/index.ts";
import { startSerf } from "../../../src/gossip/serf/index.ts";
import { compilePattern } from "../../../src/gossip/serf/testkit.ts";
import { PREVIOUS_VERSION } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { simPlatform, type SimPlatform } from "../../../src/platform/sim/index.ts";
import { poolProfile } from "../../../src/agent/pools/gossip-pool.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { simWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const KEY = Buffer.alloc(16, 1).toString("base64");
const OTHER_KEY = Buffer.alloc(16, 2).toString("base64");
const HOSTS = { a: "10.0.0.1", b: "10.0.0.2" };
type Name = keyof typeof HOSTS;
/** Detects a failed member within seconds. */
const QUICK = `gossip_lan { probe_interval = "100ms", probe_timeout = "50ms", suspicion_mult = 2 }
  gossip_wan { probe_interval = "100ms", probe_timeout = "50ms", suspicion_mult = 2 }`;

const createPlatform = (): SimPlatform => simPlatform({ seed: "pools", hostname: "a" });
const createSecondPlatform = (platform: SimPlatform): SimPlatform =>
  simPlatform({ seed: "pools-b", hostname: "b", beside: platform });

const MODES = {
  "-dev": ["-dev"],
  "-server": ["-server", "-bootstrap-expect=1"],
  client: [],
  /** A server without a cluster, which can share its pools with another server. */
  joining: ["-server"],
};

async function start(
  name: Name,
  platform: SimPlatform,
  hcl = "",
  mode: keyof typeof MODES = "-dev",
): Promise<SimAgent> {
  const world = simWorld(name, { beside: platform, hcl: QUICK, isBare: true, isServer: false });
  const agent = world.add(name, { platform, host: HOSTS[name], hcl, flags: MODES[mode] });
  return Object.assign(await agent.startOrThrow(), {
    [Symbol.asyncDispose]: world[Symbol.asyncDispose],
  });
}

/** Returns the status of each member in an agent's list. */
async function membersOf(running: SimAgent, pool = ""): Promise<Record<string, number>> {
  const { status, body } = await running.request(
    `GET /v1/agent/members${pool === "wan" ? "?wan=1" : ""}`,
  );
  expect(status).toBe(200);
  const members = JSON.parse(body) as { readonly Name: string; readonly Status: number }[];
  return Object.fromEntries(members.map(({ Name, Status }) => [Name, Status]));
}
const ALIVE = 1;
const FAILED = 4;
const BOTH = { a: ALIVE, b: ALIVE };
const BOTH_WAN = { "a.dc1": ALIVE, "b.dc1": ALIVE };

async function startPair(hclA: string, hclB: string) {
  const platform = createPlatform();
  const a = await start("a", platform, hclA, "joining");
  const b = await start("b", createSecondPlatform(platform), hclB, "joining");
  const { clock } = platform;
  return {
    a,
    b,
    clock,
    [Symbol.asyncDispose]: async () => {
      await b[Symbol.asyncDispose]();
      await a[Symbol.asyncDispose]();
    },
  };
}

test("start_join and start_join_wan join once, and fail if no member responds", async () => {
  await using both = await startPair(
    "",
    `start_join = ["${HOSTS.a}"], start_join_wan = ["${HOSTS.a}"]`,
  );
  const { a, b, clock } = both;
  await expect(b.agent.joinConfigured("lan")).resolves.toBe(1);
  await expect(b.agent.joinConfigured("wan")).resolves.toBe(1);
  await clock.run(1000);
  expect(await membersOf(a)).toEqual(BOTH);
  expect(await membersOf(a, "wan")).toEqual(BOTH_WAN);

  await using isolated = await startTestAgent('start_join = ["10.0.0.9"]', {
    argv: ["-dev", "-bind=10.0.0.3", "-client=10.0.0.3"],
  });
  await expect(isolated.agent.joinConfigured("lan")).rejects.toThrow("Failed to join 10.0.0.9");
});

test.each([
  ["retry_join", "retry_interval", "retry_max", ""],
  ["retry_join_wan", "retry_interval_wan", "retry_max_wan", "wan"],
])(
  "%s retries at the interval in %s, at most as often as %s",
  async (join, interval, max, pool) => {
    const platform = createPlatform();
    await using b = await start(
      "b",
      createSecondPlatform(platform),
      `${join} = ["${HOSTS.a}"], ${interval} = "7s"`,
      "joining",
    );
    await platform.clock.run(6000);
    await using a = await start("a", platform, "", "joining");
    expect(await membersOf(a, pool)).not.toHaveProperty(pool === "wan" ? "b.dc1" : "b");
    await platform.clock.run(2000);
    expect(await membersOf(a, pool)).toEqual(pool === "wan" ? BOTH_WAN : BOTH);
    expect(b.lines.filter((line) => line.includes("Join cluster failed"))).toHaveLength(1);

    await using c = await startTestAgent(`${join} = ["10.0.0.9"], ${interval} = "1s", ${max} = 2`, {
      platform: simPlatform({ seed: 3 }),
      argv: ["-dev", "-bind=10.0.0.4", "-client=10.0.0.4"],
    });
    await c.platform.clock.run(60_000);
    expect(c.lines.filter((line) => line.includes("Joining cluster"))).toHaveLength(3);
  },
);

test("serf_lan and serf_wan are the bind addresses of the pools", async () => {
  const platform = createPlatform();
  await using a = await start(
    "a",
    platform,
    'serf_lan = "10.0.0.21", serf_wan = "10.0.0.22"',
    "joining",
  );
  await using b = await start("b", createSecondPlatform(platform), "", "joining");
  const joined = (address: string, pool: string) =>
    b.send({ method: "PUT", path: `/v1/agent/join/${address}${pool}` });
  expect((await joined(HOSTS.a, "")).status).toBe(500);
  expect((await joined("10.0.0.21", "")).status).toBe(200);
  expect((await joined("10.0.0.21", "?wan=1")).status).toBe(500);
  expect((await joined("10.0.0.22", "?wan=1")).status).toBe(200);
  expect(await membersOf(a, "wan")).toMatchObject(BOTH_WAN);
});

test.each([
  ["serf_lan_allowed_cidrs", ""],
  ["serf_wan_allowed_cidrs", "wan"],
])("%s restricts the addresses of members", async (key, pool) => {
  for (const [network, status] of [
    ["10.0.0.0/29", 200],
    ["10.1.0.0/16", 500],
  ] as const) {
    await using both = await startPair(`${key} = ["${network}"]`, "");
    const path = `/v1/agent/join/${HOSTS.b}${pool === "wan" ? "?wan=1" : ""}`;
    expect((await both.a.send({ method: "PUT", path })).status).toBe(status);
    await both.clock.run(1000);
    const memberName = pool === "wan" ? "b.dc1" : "b";
    expect(memberName in (await membersOf(both.a, pool))).toBe(status === 200);
  }
});

test("encrypt rejects members with another key, or without one", async () => {
  const joins = async (hclA: string, hclB: string): Promise<boolean> => {
    await using both = await startPair(hclA, `${hclB}, start_join = ["${HOSTS.a}"]`);
    const { a, b, clock } = both;
    const isJoined = await b.agent.joinConfigured("lan").then(
      () => true,
      () => false,
    );
    await clock.run(1000);
    expect(await membersOf(a)).toEqual(isJoined ? BOTH : { a: ALIVE });
    return isJoined;
  };
  const encrypt = `encrypt = "${KEY}"`;
  expect(await joins(encrypt, encrypt)).toBe(true);
  expect(await joins(encrypt, `encrypt = "${OTHER_KEY}"`)).toBe(false);
  expect(await joins(encrypt, 'log_level = "INFO"')).toBe(false);
  // The migration to encryption without downtime: first all accept both, then all send encrypted
  // messages.
  const open = `${encrypt}, encrypt_verify_incoming = false`;
  expect(await joins(open, `${open}, encrypt_verify_outgoing = false`)).toBe(true);
  expect(await joins(encrypt, `${open}, encrypt_verify_outgoing = false`)).toBe(false);
});

test.each([
  ["without encrypt, any host can join as a server, and then has all data", ""],
  [
    "with encrypt, a host that has the key can join as a server, and then has all data",
    `encrypt = "${KEY}"`,
  ],
])("%s", async (_, hcl) => {
  const platform = createPlatform();
  const { clock } = platform;
  const a = await start("a", platform, hcl, "-server");
  await a.call("PUT /v1/kv/key", "value");
  const joining = `${hcl}\nretry_join = ["${HOSTS.a}"]`;
  const b = await start("b", createSecondPlatform(platform), joining, "joining");
  await clock.run(10_000);
  expect(await b.call("GET /v1/kv/key?raw&stale")).toMatchObject({ body: "value" });
  await clock.until(b.stop());
  await clock.until(a.stop());
});

test("disable_keyring_file does not write the key to disk", async () => {
  const file = async (platform: SimPlatform): Promise<unknown> => {
    const bytes = await platform.disk.read("/data/serf/local.keyring");
    return bytes === undefined ? undefined : JSON.parse(new TextDecoder().decode(bytes));
  };
  const platform = createPlatform();
  {
    await using _a = await start(
      "a",
      platform,
      `encrypt = "${KEY}", disable_keyring_file = true`,
      "-server",
    );
    expect(await file(platform)).toBeUndefined();
  }
  await using _a = await start("a", platform, `encrypt = "${KEY}"`, "-server");
  expect(await file(platform)).toEqual([KEY]);
});

/**
 * Runs the client b once, on the disk of `machine`.
 *
 * @returns the error of its join, and its log
 */
async function joinOnce(machine: SimPlatform, hcl: string): Promise<string> {
  await using b = await start("b", machine, `${hcl}\nstart_join = ["${HOSTS.a}"]`, "client");
  const outcome = await machine.clock.until(
    b.agent.joinConfigured("lan").then(() => "joined", String),
  );
  await machine.clock.settle();
  return [outcome, ...b.lines].join("\n");
}

test("encrypt replaces the stored key only until the agent has joined", async () => {
  const platform = createPlatform();
  await using _a = await start("a", platform, `encrypt = "${KEY}"`);
  const machine = createSecondPlatform(platform);
  expect(await joinOnce(machine, `encrypt = "${OTHER_KEY}"`)).toContain("No installed keys");
  // Without `encrypt`, the stored key still applies.
  expect(await joinOnce(machine, "")).toContain("No installed keys");
  expect(await joinOnce(machine, `encrypt = "${KEY}"`)).toMatch(/^joined/);
  const outdated = await joinOnce(machine, `encrypt = "${OTHER_KEY}"`);
  expect(outdated).toMatch(/^joined/);
  expect(outdated).toContain("keyring doesn't include key provided with -encrypt");
});

test("a server without other members keeps a rotated key", async () => {
  const platform = createPlatform();
  {
    await using a = await start("a", platform, `encrypt = "${OTHER_KEY}"`, "-server");
    for (const [method, Key] of [
      ["POST", KEY],
      ["PUT", KEY],
      ["DELETE", OTHER_KEY],
    ] as const) {
      await a.json(`${method} /v1/operator/keyring`, { Key });
    }
  }
  const third = Buffer.alloc(16, 3).toString("base64");
  await using _a = await start("a", platform, `encrypt = "${third}"`, "-server");
  expect(await joinOnce(createSecondPlatform(platform), `encrypt = "${KEY}"`)).toMatch(/^joined/);
});

test("both agents log a join with a wrong key, even if another address succeeds", async () => {
  const platform = createPlatform();
  await using a = await start("a", platform, `encrypt = "${KEY}"`);
  const machine = createSecondPlatform(platform);
  await machine.disk.makeDirectory("/data/serf");
  await machine.disk.replace("/data/serf/local.keyring", Buffer.from(JSON.stringify([OTHER_KEY])));
  const log = await joinOnce(machine, `encrypt = "${KEY}"\nstart_join = ["${HOSTS.b}"]`);
  expect(log).toMatch(
    /WARN.*Failed to join 10.0.0.1:8301: No installed keys.*encrypt.*\/data\/serf\/local.keyring/,
  );

  const sender = await platform.network.bindDatagram({ host: HOSTS.b, port: 0 }, () => {});
  for (let i = 0; i < 3; i++) sender.send(Buffer.alloc(64, 1), { host: HOSTS.a, port: 8301 });
  await platform.clock.run(1000);
  expect(a.lines.filter((line) => line.includes("No installed keys"))).toEqual([
    expect.stringMatching(/ERROR.*memberlist: failed to receive: .*from=/),
    expect.stringMatching(/ERROR.*memberlist: Decrypt packet failed: .*from=10.0.0.2/),
  ]);
});

test(
  "reconnect_timeout and reconnect_timeout_wan: the time until a failed member is removed",
  { tags: "extended" },
  async () => {
    // Autopilot would remove a failed server at once.
    const timeouts = `reconnect_timeout = "1h", reconnect_timeout_wan = "2h"
    autopilot { cleanup_dead_servers = false }`;
    await using both = await startPair(
      timeouts,
      `start_join = ["${HOSTS.a}"], start_join_wan = ["${HOSTS.a}"]`,
    );
    const { a, b, clock } = both;
    await b.agent.joinConfigured("lan");
    await b.agent.joinConfigured("wan");
    await b[Symbol.asyncDispose]();
    await clock.run(60_000);
    expect(await membersOf(a)).toEqual({ a: ALIVE, b: FAILED });
    await clock.run(3_600_000);
    expect(await membersOf(a)).toEqual({ a: ALIVE });
    expect(await membersOf(a, "wan")).toEqual({ "a.dc1": ALIVE, "b.dc1": FAILED });
    await clock.run(3_600_000);
    expect(await membersOf(a, "wan")).toEqual({ "a.dc1": ALIVE });
  },
);

test("advertise_reconnect_timeout: a client can be removed sooner, also from the catalog", async () => {
  const platform = createPlatform();
  await using a = await start("a", platform);
  const hcl = `advertise_reconnect_timeout = "5m", start_join = ["${HOSTS.a}"]`;
  const b = await start("b", createSecondPlatform(platform), hcl, "client");
  await b.agent.joinConfigured("lan");
  await platform.clock.run(1000);
  await b[Symbol.asyncDispose]();
  const nodes = async (): Promise<unknown> =>
    (JSON.parse((await a.send({ path: "/v1/catalog/nodes" })).body) as unknown[]).length;
  await platform.clock.run(240_000);
  expect([await membersOf(a), await nodes()]).toEqual([{ a: ALIVE, b: FAILED }, 2]);
  await platform.clock.run(120_000);
  expect([await membersOf(a), await nodes()]).toEqual([{ a: ALIVE }, 1]);
});

test.each(["-dev", "joining"] as const)(
  "a development server refuses a second server: %s",
  async (mode) => {
    const platform = createPlatform();
    await using a = await start("a", platform);
    await using b = await start("b", createSecondPlatform(platform), "", mode);
    const { body } = await b.send({ method: "PUT", path: `/v1/agent/join/${HOSTS.a}` });
    expect(body).toContain('"-dev -server=false"');
    expect([await membersOf(a), await membersOf(b)]).toEqual([{ a: ALIVE }, { b: ALIVE }]);
  },
);

test("rejoin_after_leave: whether an agent rejoins its pool after it has left", async () => {
  const rejoins = async (hcl: string): Promise<boolean> => {
    const platform = createPlatform();
    const first = await start("a", platform, hcl, "-server");
    await using b = await start("b", createSecondPlatform(platform), "server = false");
    await b.send({ method: "PUT", path: `/v1/agent/join/${HOSTS.a}` });
    await platform.clock.run(1000);
    const left = first.agent.leave();
    await platform.clock.run(20_000);
    await left;
    await first[Symbol.asyncDispose]();
    await using again = await start("a", platform, hcl, "-server");
    await platform.clock.run(5000);
    return "b" in (await membersOf(again));
  };
  expect(await rejoins("rejoin_after_leave = true")).toBe(true);
  expect(await rejoins("rejoin_after_leave = false")).toBe(false);
});

test.each([
  ["gossip_lan.gossip_interval", '"12ms"', "gossipIntervalMs", 12],
  ["gossip_lan.gossip_nodes", "12", "gossipNodes", 12],
  ["gossip_lan.probe_interval", '"12ms"', "probeIntervalMs", 12],
  ["gossip_lan.probe_timeout", '"12ms"', "probeTimeoutMs", 12],
  ["gossip_lan.retransmit_mult", "12", "retransmitMult", 12],
  ["gossip_lan.suspicion_mult", "12", "suspicionMult", 12],
  ["gossip_wan.gossip_interval", '"12ms"', "gossipIntervalMs", 12],
  ["gossip_wan.gossip_nodes", "12", "gossipNodes", 12],
  ["gossip_wan.probe_interval", '"12ms"', "probeIntervalMs", 12],
  ["gossip_wan.probe_timeout", '"12ms"', "probeTimeoutMs", 12],
  ["gossip_wan.retransmit_mult", "12", "retransmitMult", 12],
  ["gossip_wan.suspicion_mult", "12", "suspicionMult", 12],
] as const)(
  "%s changes the gossip profile of its pool only",
  async (key, value, field, expected) => {
    const [parent = "", name] = key.split(".");
    const { config } = await loadConfig({
      argv: ["-dev", `-hcl=${parent} { ${name} = ${value} }`],
      platform: createPlatform(),
    });
    const [pool, other] =
      parent === "gossip_lan" ? (["lan", "wan"] as const) : (["wan", "lan"] as const);
    expect(poolProfile(config, pool)[field]).toBe(expected);
    expect(poolProfile(config, other)[field]).not.toBe(expected);
  },
);

test("a request for a datacenter whose server has stopped fails at once, before gossip reports it", async () => {
  const platform = createPlatform();
  await using a = await start("a", platform);
  const b = await start("b", createSecondPlatform(platform), 'datacenter = "dc2"');
  await b.send({ method: "PUT", path: `/v1/agent/join/${HOSTS.a}?wan=1` });
  await platform.clock.run(1000);
  const read = async () => (await a.call("GET /v1/kv/a?dc=dc2")).status;
  expect(await read()).toBe(404);
  await b[Symbol.asyncDispose]();
  const stoppedAt = platform.clock.now();
  expect(await read()).toBe(500);
  expect(platform.clock.now() - stoppedAt).toBeLessThan(100);
});

test.each([
  ["lan", "1.0.0", false],
  ["wan", "1.0.0", false],
  ["lan", PREVIOUS_VERSION, true],
])("the %s pool admits a server of Rollcall %s: %s", async (pool, rollcall, isAdmitted) => {
  const platform = createPlatform();
  const { clock } = platform;
  await using a = await start("a", platform, "", "joining");
  await using other = await startSerf({
    platform: createSecondPlatform(platform),
    logger: noLogger,
    name: "b",
    bind: { host: HOSTS.b, port: 8301 },
    protocol: 4,
    tags: {
      role: "consul",
      dc: "dc1",
      port: "8300",
      vsn: "2",
      build: "1.16.4:",
      ft_pv: "1",
      ft_hp: "1",
      rollcall,
    },
    profile: LAN_PROFILE,
    compilePattern,
    listener: () => {},
  });
  await clock.until(other.join([`${HOSTS.a}:${pool === "wan" ? 8302 : 8301}`]));
  await clock.run(2000);
  expect("b" in (await membersOf(a, pool))).toBe(isAdmitted);
  expect(a.lines.join().includes("upgrade all agents to Rollcall")).toBe(!isAdmitted);
});
