/**
 * An encrypted LAN pool of a Consul server, a Consul client and two Rollcall servers. All must
 * report the same members, also after one fails, returns or leaves, receive all events, and follow
 * key rotations by either implementation.
 *
 * @module-tag consul-1_16
 */
import { randomBytes } from "node:crypto";
import { beforeAll, describe, expect, test } from "vitest";
import {
  Cluster,
  eventually,
  http,
  nextAddress,
  PROGRAMS,
  ROLLCALL,
  run,
} from "../harness/index.ts";

const KEY = randomBytes(32).toString("base64");
const NEXT_KEY = randomBytes(16).toString("base64");
const STATUSES = ["none", "alive", "leaving", "left", "failed"];
const CONSUL = { server: nextAddress(), client: nextAddress() };
const ROLLCALL_AGENTS = { first: nextAddress(), second: nextAddress() };
const ALL = { ...CONSUL, ...ROLLCALL_AGENTS };

/** Shorter timers would mark members as failed, and end keyring queries, on a busy machine. */
const TIMERS =
  'gossip_interval = "500ms" probe_interval = "500ms" probe_timeout = "250ms" suspicion_mult = 10';
const FLAGS = [
  `-encrypt=${KEY}`,
  "-disable-keyring-file",
  `-hcl=gossip_lan { ${TIMERS} } gossip_wan { ${TIMERS} }`,
  // Autopilot would change failed servers to left.
  "-hcl=autopilot { cleanup_dead_servers = false }",
];

const cluster = new Cluster({ servers: [], flags: FLAGS });

function specOf(name: keyof typeof ALL) {
  const implementation = name in CONSUL ? "consul-1.16" : "rollcall";
  return { name, address: ALL[name], implementation } as const;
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
    );
  }
}

const ALL_ALIVE = { server: "alive", client: "alive", first: "alive", second: "alive" } as const;

beforeAll(async () => {
  cluster.addServer(specOf("server"), 1);
  await eventually(
    "the Consul server responds",
    () => http(CONSUL.server, "/v1/agent/self"),
    ({ status }) => status === 200,
  );
  cluster.addClient(specOf("client"));
  cluster.addServer(specOf("first"));
  await eventually(
    "the first Rollcall agent has joined",
    () => fetchStatuses(ROLLCALL_AGENTS.first),
    (seen) => seen["server"] === "alive",
  );
  // oxlint-disable-next-line clusters/use-the-starter -- tests a join without retries
  const flags = [`-join=${ROLLCALL_AGENTS.first}`];
  cluster.addServer({ ...specOf("second"), peers: () => [], flags });
  await waitForStatuses(ALL_ALIVE);
  for (const at of observers(["client"])) {
    await eventually(
      `${at} lists all servers in the WAN pool, whose keys also change`,
      async () => (await http(at, "/v1/agent/members?wan=1")).json() as readonly unknown[],
      ({ length }) => length === 3,
    );
  }

  await eventually(
    "all servers vote, so that one may fail",
    async () => (await http(CONSUL.server, "/v1/operator/raft/configuration")).body,
    (body) => body.match(/"Voter":true/g)?.length === 3,
  );
});

const COMMANDS = { consul: PROGRAMS["consul-1.16"], rollcall: ROLLCALL };

test.each(["consul", "rollcall"] as const)(
  "`%s members` prints the same table for every agent",
  async (command) => {
    const table = async (at: string): Promise<string> =>
      (await run([COMMANDS[command], "members", `-http-addr=${at}:8500`])).stdout;
    const expected = await table(CONSUL.server);
    const rows = expected.replace(/ +(default +)?/g, " ");
    expect(rows).toContain(`\nfirst ${ALL.first}:8301 alive server 1.16.4 2 dc1 <all>`);
    expect(rows).toContain(`\nclient ${ALL.client}:8301 alive client 1.16.4 2 dc1 <default>`);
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
    "the %s command rotates the encryption key through an agent of its program",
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
  );
});

async function waitForHealth(name: string, status: string): Promise<void> {
  await eventually(
    `serfHealth of ${name} is ${status} in the catalog`,
    async () =>
      (await http(ROLLCALL_AGENTS.first, `/v1/health/node/${name}`)).json() as readonly {
        CheckID: string;
        Status: string;
      }[],
    (checks) =>
      checks.map(({ CheckID, Status }) => `${CheckID} ${Status}`).join() === `serfHealth ${status}`,
  );
}

describe("a killed member fails for all agents, and is alive again after a restart:", () => {
  const rows: readonly (keyof typeof ALL)[] = ["client", "second"];
  test.each(rows)("%s", async (name) => {
    await cluster.agent(name).kill("SIGKILL");
    await waitForStatuses({ ...ALL_ALIVE, [name]: "failed" }, [name]);
    await waitForHealth(name, "critical");
    cluster.agent(name).start();
    await waitForStatuses(ALL_ALIVE);
    await waitForHealth(name, "passing");
  });
});

test("force-leave changes a failed member to left for all agents", async () => {
  await cluster.agent("second").kill("SIGKILL");
  await waitForStatuses({ second: "failed" }, ["second"]);
  const forced = await run([
    ROLLCALL,
    "force-leave",
    `-http-addr=${ROLLCALL_AGENTS.first}:8500`,
    "second",
  ]);
  expect(forced).toMatchObject({ code: 0 });
  await waitForStatuses({ second: "left" }, ["second"]);
  cluster.agent("second").start();
  await waitForStatuses(ALL_ALIVE);
});

test.each(["client", "second"] as const)(
  "%s leaves, and has the status left for all agents",
  async (name) => {
    const command = name === "client" ? COMMANDS.consul : ROLLCALL;
    const left = await run([command, "leave", `-http-addr=${ALL[name]}:8500`]);
    expect(left).toMatchObject({ code: 0, stdout: "Graceful leave complete\n" });
    await waitForStatuses({ [name]: "left" }, ["client", name]);
    await eventually(
      "the catalog deletes the node",
      async () => (await http(ROLLCALL_AGENTS.first, `/v1/catalog/node/${name}`)).body.trim(),
      (body) => body === "null",
    );
  },
);
