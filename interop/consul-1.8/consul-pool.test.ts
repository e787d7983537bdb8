/**
 * An encrypted LAN pool of a Consul server, a Consul client and two Rollcall agents. All must report the same members,
 * also after one fails, returns or leaves, receive all events, and follow key rotations by either implementation.
 */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually, http, Program, ROLLCALL, run } from "../harness/testkit.ts";

const KEY = randomBytes(32).toString("base64");
const NEXT_KEY = randomBytes(16).toString("base64");
const STATUSES = ["none", "alive", "leaving", "left", "failed"];
const CONSUL = { server: "127.0.0.141", client: "127.0.0.142" };
const ROLLCALL_AGENTS = { first: "127.0.0.143", second: "127.0.0.144" };
const ALL = { ...CONSUL, ...ROLLCALL_AGENTS };

const directory = mkdtempSync(join(tmpdir(), "rollcall-pool-"));
const running = new Map<string, Program>();
afterAll(async () => {
  for (const program of running.values()) await program[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

function start(name: keyof typeof ALL): Program {
  const address = ALL[name];
  const shared = [
    `-node=${name}`,
    `-bind=${address}`,
    `-client=${address}`,
    `-encrypt=${KEY}`,
    // Autopilot would change failed servers to left.
    "-hcl=autopilot { cleanup_dead_servers = false }",
  ];
  const argv: Record<keyof typeof ALL, readonly string[]> = {
    server: ["consul", "agent", "-dev", ...shared],
    client: [
      "consul",
      "agent",
      `-data-dir=${join(directory, "client")}`,
      "-disable-keyring-file",
      `-retry-join=${CONSUL.server}`,
      "-retry-interval=1s",
      ...shared,
    ],
    first: [ROLLCALL, "agent", "-dev", ...shared, `-retry-join=${CONSUL.server}`],
    second: [ROLLCALL, "agent", "-dev", ...shared, `-join=${ROLLCALL_AGENTS.first}`],
  };
  const program = new Program(argv[name]);
  running.set(name, program);
  return program;
}

async function fetchStatuses(at: string): Promise<Record<string, string | undefined>> {
  const members = (await http(at, "/v1/agent/members")).json() as readonly {
    readonly Name: string;
    readonly Status: number;
  }[];
  return Object.fromEntries(members.map(({ Name, Status }) => [Name, STATUSES[Status]]));
}

/** Returns the addresses of all agents except the stopped ones. */
const observers = (stopped: readonly string[] = []): readonly string[] =>
  Object.entries(ALL).flatMap(([name, address]) => (stopped.includes(name) ? [] : [address]));

/** Waits until all agents except the stopped ones report these statuses. */
async function waitForStatuses(
  expected: Partial<Record<keyof typeof ALL, string>>,
  stopped: readonly string[] = [],
): Promise<void> {
  for (const at of observers(stopped)) {
    await eventually(
      `${at} reports ${JSON.stringify(expected)}`,
      () => fetchStatuses(at),
      (seen) => Object.entries(expected).every(([name, status]) => seen[name] === status),
      60_000,
    );
  }
}

const ALL_ALIVE = { server: "alive", client: "alive", first: "alive", second: "alive" } as const;

beforeAll(async () => {
  start("server");
  await eventually(
    "the Consul server responds",
    () => http(CONSUL.server, "/v1/agent/self"),
    ({ status }) => status === 200,
  );
  start("client");
  start("first");
  await eventually(
    "the first Rollcall agent has joined",
    () => fetchStatuses(ROLLCALL_AGENTS.first),
    (seen) => seen["server"] === "alive",
  );
  start("second");
  await waitForStatuses(ALL_ALIVE);
}, 60_000);

const COMMANDS = { consul: "consul", rollcall: ROLLCALL };

test.each(["consul", "rollcall"] as const)(
  "`%s members` prints the same table for every agent",
  async (command) => {
    const table = async (at: string): Promise<string> =>
      (await run([COMMANDS[command], "members", `-http-addr=${at}:8500`])).stdout;
    const expected = await table(CONSUL.server);
    expect(expected).toMatch(
      /^first +127\.0\.0\.143:8301 +alive +server +1\.16\.4 +2 +dc1 +(default +)?<all>/m,
    );
    expect(expected).toMatch(
      /^client +127\.0\.0\.142:8301 +alive +client +1\.8\.7 +2 +dc1 +(default +)?<default>/m,
    );
    for (const at of observers()) expect(await table(at)).toBe(expected);
  },
);

test.each([
  ["a Consul", CONSUL.server],
  ["a Rollcall", ROLLCALL_AGENTS.second],
])("an event that %s agent fires reaches every agent", async (_, at) => {
  const fired = await http(at, "/v1/event/fire/deploy", { method: "PUT", body: "payload-1" });
  const { ID } = fired.json() as { readonly ID: string };
  for (const observer of observers()) {
    const events = await eventually(
      `${observer} has the event`,
      async () => (await http(observer, "/v1/event/list")).json() as readonly { ID: string }[],
      (list) => list.some((event) => event.ID === ID),
    );
    expect(events.find((event) => event.ID === ID)).toMatchObject({
      Name: "deploy",
      Payload: Buffer.from("payload-1").toString("base64"),
    });
  }
});

describe("keyring", () => {
  const keyring = async (
    command: keyof typeof COMMANDS,
    at: string,
    flag: string,
  ): Promise<string> => {
    const done = await run([COMMANDS[command], "keyring", `-http-addr=${at}:8500`, flag]);
    if (done.code !== 0) throw new Error(`${flag}: ${done.stdout}${done.stderr}`);
    return done.stdout;
  };
  const rows: readonly (readonly [keyof typeof COMMANDS, string, string, string])[] = [
    ["rollcall", ROLLCALL_AGENTS.first, KEY, NEXT_KEY],
    ["consul", CONSUL.server, NEXT_KEY, KEY],
  ];
  test.each(rows)(
    "the %s command rotates the encryption key through %s",
    async (command, at, from, to) => {
      await keyring(command, at, `-install=${to}`);
      await keyring(command, at, `-use=${to}`);
      await keyring(command, at, `-remove=${from}`);
      for (const server of [CONSUL.server, ROLLCALL_AGENTS.first, ROLLCALL_AGENTS.second]) {
        expect(await keyring(command, server, "-list")).toContain(`${to} [4/4]`);
        expect(await keyring(command, server, "-list")).not.toContain(from);
      }
      await waitForStatuses(ALL_ALIVE);
    },
    60_000,
  );
});

describe("a killed member fails for all agents, and is alive again after a restart:", () => {
  const rows: readonly (keyof typeof ALL)[] = ["client", "second"];
  test.each(rows)(
    "%s",
    async (name) => {
      await running.get(name)?.kill("SIGKILL");
      await waitForStatuses({ ...ALL_ALIVE, [name]: "failed" }, [name]);
      const health = (await http(ROLLCALL_AGENTS.first, `/v1/health/node/${name}`)).json();
      expect(health).toMatchObject([{ CheckID: "serfHealth", Status: "critical" }]);
      start(name);
      await waitForStatuses(ALL_ALIVE);
      await eventually(
        "its check passes again in the catalog",
        async () =>
          (
            await http(ROLLCALL_AGENTS.first, `/v1/health/node/${name}`)
          ).json() as readonly unknown[],
        (checks) => JSON.stringify(checks).includes('"Status":"passing"'),
      );
    },
    120_000,
  );
});

test("force-leave changes a failed member to left for all agents", async () => {
  await running.get("second")?.kill("SIGKILL");
  await waitForStatuses({ second: "failed" }, ["second"]);
  const forced = await run([
    ROLLCALL,
    "force-leave",
    `-http-addr=${ROLLCALL_AGENTS.first}:8500`,
    "second",
  ]);
  expect(forced).toMatchObject({ code: 0 });
  await waitForStatuses({ second: "left" }, ["second"]);
  start("second");
  await waitForStatuses(ALL_ALIVE);
}, 120_000);

test.each(["client", "second"] as const)(
  "%s leaves, and has the status left for all agents",
  async (name) => {
    const command = name === "client" ? "consul" : ROLLCALL;
    const left = await run([command, "leave", `-http-addr=${ALL[name]}:8500`]);
    expect(left).toMatchObject({ code: 0, stdout: "Graceful leave complete\n" });
    await waitForStatuses({ [name]: "left" }, ["client", name]);
    // This pool has three servers with catalogs of their own: the client may have registered with another one while leaving.
    if (name === "client") return;
    await eventually(
      "the catalog deletes the node",
      async () => (await http(ROLLCALL_AGENTS.first, `/v1/catalog/node/${name}`)).body.trim(),
      (body) => body === "null",
    );
  },
  60_000,
);
