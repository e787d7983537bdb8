/**
 * Each file of a data directory beside the Raft log and its snapshots, under each kind of damage.
 *
 * @module-tag extended
 */
import { dirname } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { messageOf } from "../../../src/errors/index.ts";
import {
  DAMAGE_KINDS,
  simPlatform,
  type Damage,
  type SimPlatform,
} from "../../../src/platform/sim/index.ts";
import {
  fileNameOf as nameOf,
  oldFileNameOf,
} from "../../../src/agent/local/registration-codec.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const KEY = Buffer.alloc(32, 7).toString("base64");
const CLIENT = ["-data-dir=/data", "-bind=127.0.0.1"];
const SERVER = [...CLIENT, "-server", "-bootstrap"];
const CONFIG = `performance { raft_multiplier = 1 }
  acl { enabled = true enable_token_persistence = true tokens { agent_recovery = "leaked" } }
  service { name = "configured" }`;

async function start(platform: SimPlatform, argv = SERVER): Promise<SimAgent> {
  const agent = await platform.clock.until(startTestAgent(CONFIG, { platform, argv }));
  await platform.clock.run(3000);
  return agent;
}

type Listed = Readonly<Record<"Port" | "Status" | "Notes", string>>;

/** Returns all that the files decide, one line each. */
async function describeAgent(running: SimAgent): Promise<string[]> {
  const { agent, platform } = running;
  const list = async (path: string) =>
    Object.entries((await platform.clock.until(running.get(path))) as Record<string, Listed>);
  const isReplaced = (notes: string): boolean => notes.includes("could not restore");
  return [
    `ID ${agent.nodeId}`,
    `encrypted ${agent.isGossipEncrypted}`,
    `token ${agent.config.acl.tokens.agentRecovery}`,
    ...(await list("/v1/agent/services")).map(([id, { Port }]) => `${id} ${Port}`),
    ...(await list("/v1/agent/checks")).map(([id, { Status, Notes }]) =>
      [id, isReplaced(Notes) ? "replaced" : "", Status].filter(Boolean).join(" "),
    ),
  ];
}

const original = simPlatform({ seed: 1, hostname: "n1" });
let intact: readonly string[];

beforeAll(async () => {
  await using running = await start(original, [...SERVER, `-encrypt=${KEY}`]);
  const put = (path: string, body?: unknown) =>
    original.clock.until(running.put(`/v1/agent/${path}`, body));
  await put("token/agent_recovery", { Token: "secret" });
  await put("service/register", { Name: "web", Port: 8080, Check: { CheckID: "own", TTL: "1h" } });
  await put("service/register", {
    Name: "api",
    Check: { HTTP: "http://127.0.0.1:1/", Interval: "1h" },
    Connect: { SidecarService: { Proxy: { Expose: { Checks: true } }, Check: { TTL: "1h" } } },
  });
  await put("check/register", { Name: "memory", TTL: "1h" });
  await put("check/register", { Name: "added", TTL: "1h", ServiceID: "configured" });
  for (const id of ["own", "memory", "added"]) await put(`check/pass/${id}`);
  await put("maintenance?enable=true");
  await put("service/maintenance/api?enable=true");
  intact = await describeAgent(running);
});

async function copyOfOriginal(): Promise<SimPlatform> {
  const platform = simPlatform({ seed: 2, hostname: "n1" });
  for (const path of original.disk.filesBelow("/data").keys()) {
    await platform.disk.makeDirectory(dirname(path));
    await platform.disk.replace(path, original.disk.peek(path));
  }
  return platform;
}

/** Returns the refusal, or the changes of `describeAgent` and the warnings. */
async function outcomeOf(platform: SimPlatform, argv = SERVER): Promise<string> {
  const started = await start(platform, argv).catch(messageOf);
  if (typeof started === "string") return `refused: ${started}`;
  await using running = started;
  const found = await describeAgent(running);
  const changes = [
    ...intact.filter((line) => !found.includes(line)).map((line) => `-${line}`),
    ...found.filter((line) => !intact.includes(line)).map((line) => `+${line}`),
  ];
  const isLogged = running.lines.some((line) => /\[(WARN|ERROR)\].*(file|snapshot)/.test(line));
  return `${changes.join(", ") || "unchanged"}${isLogged ? "; logged" : ""}`;
}

/**
 * The flip changes the first character that `flipped` matches, so that the file keeps its syntax.
 */
function damageOf(kind: Damage["kind"], content: Uint8Array, flipped: RegExp): Damage {
  if (kind === "zeroed block") return { kind, offset: 0, sizeBytes: content.length };
  if (kind === "truncation") return { kind, sizeBytes: 5 };
  if (kind === "loss") return { kind };
  return { kind, offset: Buffer.from(content).toString("latin1").search(flipped), bit: 0 };
}

type Outcome = string | RegExp;
const LOGGED = "unchanged; logged";
const DIGIT = /\d/;
const TTL = /(?<="TTL":")\d|(?<="TTL":)\d/;
const DAMAGED_KEYRING = /^refused: .*keyring.*Delete the file and set encrypt/;
const LOST_KEYRING = /^refused: .*keyring is missing\. Set encrypt .* delete \/data\/expected\//;
const replaced = (id: string, status: string): string =>
  `-${id} ${status}, +${id} replaced critical; logged`;

/** The file, the place of the flip, the outcome, and the outcomes that differ. */
const FILES: readonly (readonly [
  string,
  RegExp,
  Outcome,
  Partial<Record<Damage["kind"], Outcome>>?,
])[] = [
  ["node-id", DIGIT, LOGGED],
  ["raft/node-id", DIGIT, "unchanged"],
  ["data-format", DIGIT, /^refused: .*is damaged.*delete the file/, { loss: "unchanged" }],
  ["server_metadata.json", DIGIT, LOGGED, { loss: "unchanged" }],
  ["acl-tokens.json", /secret/, /^refused: .*delete \/data\/expected\/acl-tokens\.json/],
  ["serf/local.keyring", /BwcH/, DAMAGED_KEYRING, { loss: LOST_KEYRING }],
  ["serf/remote.keyring", /BwcH/, DAMAGED_KEYRING, { loss: LOST_KEYRING }],
  ["serf/unconfirmed.keyring", /BwcH/, "unchanged"],
  // Serf's format has no checksum. The file only has addresses to join, and Lamport times.
  ["serf/local.snapshot", DIGIT, "unchanged"],
  ["serf/remote.snapshot", DIGIT, "unchanged"],
  ["exposed-ports.json", /(?<=":)\d/, LOGGED, { loss: "unchanged" }],
  [`services/${nameOf("web")}`, /8080/, "-web 8080, -own passing; logged"],
  [`checks/${nameOf("own")}`, TTL, replaced("own", "passing")],
  [`checks/${nameOf("memory")}`, TTL, replaced("memory", "passing")],
  [`checks/${nameOf("added")}`, TTL, replaced("added", "passing")],
  [`checks/${nameOf("_node_maintenance")}`, /_node/, replaced("_node_maintenance", "critical")],
  [
    `checks/${nameOf("_service_maintenance:api")}`,
    /_service/,
    replaced("_service_maintenance:api", "critical"),
  ],
  [
    `checks/state/${nameOf("own")}`,
    /(?<="Expires":\d\d)\d/,
    "-own passing, +own critical; logged",
    { loss: "-own passing, +own critical" },
  ],
  [`expected/checks/${nameOf("node memory")}`, /memory/, LOGGED, { loss: "unchanged" }],
  [`services/configs/${oldFileNameOf("rollcall-check-lists")}`, /roll/, "unchanged"],
  // `rollcall usage` reports a gap.
  ["usage.jsonl", DIGIT, LOGGED, { loss: "unchanged" }],
  // A reader of the history gets a gap.
  ...["keys", "catalog", "configuration"].map(
    (journal) => [`history/${journal}`, /(?<=^.{8})./s, "unchanged"] as const,
  ),
];

const withoutPosition = (path: string): string => path.replace(/-[\d-]+\.journal$/, "");

test("the table has each kind of file, and a start without damage changes nothing", async () => {
  const kindOf = (path: string): string => withoutPosition(path).replace(/\w{64}$/, "");
  const listed = new Set(FILES.map(([name]) => kindOf(`/data/${name}`)));
  const others = [...original.disk.filesBelow("/data")].filter(
    ([path, sizeBytes]) => sizeBytes > 0 && !listed.has(kindOf(path)) && !path.includes("/raft/"),
  );
  expect(others).toEqual([]);
  expect(await outcomeOf(await copyOfOriginal())).toBe("unchanged");
});

test.each(
  FILES.flatMap((row) => DAMAGE_KINDS.map((kind) => [row[0].slice(0, 28), kind, row] as const)),
)("%s: %s", async (_, kind, [name, flipped, usual, exceptions]) => {
  const platform = await copyOfOriginal();
  const paths = [...platform.disk.filesBelow("/data").keys()];
  const path = paths.find((one) => withoutPosition(one) === `/data/${name}`) ?? name;
  platform.disk.damage(path, damageOf(kind, platform.disk.peek(path), flipped));
  const expected = exceptions?.[kind] ?? usual;
  const outcome = await outcomeOf(platform);
  if (typeof expected === "string") expect(outcome).toBe(expected);
  else expect(outcome).toMatch(expected);
});

test.each([
  [["node-id", "raft/node-id"], [], /^refused: .*write its ID to the file/],
  [["serf/local.keyring"], [`-encrypt=${KEY}`], /^unchanged; logged$/],
  [["serf/local.keyring", "expected/local.keyring"], [], /\+encrypted false$/],
  [["acl-tokens.json", "expected/acl-tokens.json"], [], /\+token leaked$/],
])("starts without %j, with the flags %j", async (names, flags, outcome) => {
  const platform = await copyOfOriginal();
  for (const name of names) await platform.disk.remove(`/data/${name}`);
  expect(await outcomeOf(platform, [...SERVER, ...flags])).toMatch(outcome);
});

test("a token file that is lost while the agent runs fails a reload, and a new token restores it", async () => {
  const platform = await copyOfOriginal();
  {
    await using running = await start(platform);
    await platform.disk.remove("/data/acl-tokens.json");
    await expect(running.agent.reload()).rejects.toThrow("the file is missing");
    await platform.clock.until(running.put("/v1/agent/token/replication", { Token: "other" }));
  }
  expect(await outcomeOf(platform)).toBe("unchanged");
});

test("a check that has moved to another service and was deregistered does not count as lost", async () => {
  const platform = await copyOfOriginal();
  {
    await using running = await start(platform);
    for (const ServiceID of ["web", "configured", "", "api"]) {
      const check = { Name: "moved", TTL: "1h", ServiceID };
      await platform.clock.until(running.put("/v1/agent/check/register", check));
    }
    // `web` has kept its check under another ID.
    for (const id of ["moved", "moved@web"]) {
      await platform.clock.until(running.put(`/v1/agent/check/deregister/${id}`));
    }
  }
  expect(await outcomeOf(platform)).toBe("unchanged");
});

test("checks that were deregistered while Consul used the directory do not count as lost", async () => {
  const platform = await copyOfOriginal();
  for (const id of ["own", "memory", "added", "_node_maintenance"]) {
    await platform.disk.remove(`/data/checks/${nameOf(id)}`);
  }
  for (const path of platform.disk.filesBelow("/data/services/configs").keys()) {
    await platform.disk.remove(path);
  }
  const removed = "-own passing, -memory passing, -added passing, -_node_maintenance critical";
  // The second start has the updated lists, and detects a loss again.
  expect((await outcomeOf(platform)).split(", ").toSorted()).toEqual(
    removed.split(", ").toSorted(),
  );
  await platform.disk.remove(`/data/checks/${nameOf("_service_maintenance:api")}`);
  expect((await outcomeOf(platform)).match(/\+.*/)?.[0]).toBe(
    "+_service_maintenance:api replaced critical; logged",
  );
});

describe("a server that has lost its raft directory", () => {
  async function startedTwice(flags: readonly string[], between: readonly string[]) {
    const platform = simPlatform({ seed: 1 });
    const startServer = async (): Promise<string> => {
      await using running = await start(platform, [...SERVER, ...flags]);
      return running.agent.nodeId;
    };
    const before = await startServer();
    for (const name of between) {
      const paths = [...platform.disk.filesBelow("/data").keys()];
      const lost = paths.filter((path) => path.startsWith(`/data/${name}`));
      for (const path of lost) await platform.disk.remove(path);
    }
    return { before, startServer, disk: platform.disk };
  }
  const CONFIGURED = ["-node-id=11111111-2222-3333-4444-555555555555"];

  test("starts as a new server, and keeps its new ID", async () => {
    const { before, startServer } = await startedTwice([], ["raft/"]);
    const after = await startServer();
    expect(after).not.toBe(before);
    expect(await startServer()).toBe(after);
  });

  // As after `rm -rf raft/*`, followed by a restart.
  test.each(["last-contact.json", "cluster-id", "partner.json"])(
    "starts as a new server although its last process has written %s after the loss",
    async (name) => {
      const { before, startServer, disk } = await startedTwice([], ["raft/"]);
      await disk.replace(`/data/raft/${name}`, Buffer.from("{}"));
      expect(await startServer()).not.toBe(before);
    },
  );

  test("starts as a new server although the file system of its log has a lost+found", async () => {
    const { before, startServer, disk } = await startedTwice([], ["raft/"]);
    await disk.makeDirectory("/data/raft/wal/lost+found");
    expect(await startServer()).not.toBe(before);
  });

  test("does not start with a configured ID", async () => {
    const { startServer } = await startedTwice(CONFIGURED, ["raft/"]);
    await expect(startServer()).rejects.toThrow("delete /data/expected/raft");
  });

  test("starts with a configured ID once the operator has accepted the loss", async () => {
    const { before, startServer } = await startedTwice(CONFIGURED, ["raft/", "expected/raft"]);
    expect(await startServer()).toBe(before);
  });
});

// A client agent with another ID rejoins like one with a new disk: node-identity.test.ts.
test.each(DAMAGE_KINDS)("node-id of a client agent: %s", async (kind) => {
  const platform = simPlatform({ seed: 1 });
  const startClient = async (): Promise<string> => {
    await using running = await start(platform, CLIENT);
    return running.agent.nodeId;
  };
  const before = await startClient();
  platform.disk.damage("/data/node-id", damageOf(kind, Buffer.from(before), DIGIT));
  if (kind === "truncation") {
    await expect(startClient()).rejects.toThrow("Delete the file");
    await platform.disk.remove("/data/node-id");
  }
  expect(await startClient()).not.toBe(before);
});
