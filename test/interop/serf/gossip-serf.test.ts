/**
 * Tests `src/gossip`, with a minimal delegate in place of Serf's layer, in a pool with `serf agent`
 * processes: both sides join, probe, suspect and mark as failed.
 *
 * @module-tag serf
 * @module-tag ci
 */
import { afterEach, expect, test } from "vitest";
import {
  Keyring,
  LOCAL_PROFILE,
  startGossip,
  type Gossip,
  type GossipMember,
} from "../../../src/gossip/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { encodeSerfMessage, encodeTags } from "../../../src/gossip/serf/wire/index.ts";
import { DEADLINE_MS, eventually, nextAddress, Program, run } from "../harness/index.ts";

const PORT = 7946;
const VSN = Uint8Array.of(1, 5, 2, 2, 5, 4);
const KEY = Buffer.from("0123456789abcdef0123456789ABCDEF");
const SERF_A = nextAddress();
const SERF_B = nextAddress();
const ROLLCALL = nextAddress();
const signal = new AbortController().signal;

const resources: AsyncDisposable[] = [];
afterEach(async () => {
  for (const resource of resources.splice(0).toReversed()) await resource[Symbol.asyncDispose]();
});

async function startSerfAgent(
  name: string,
  address: string,
  ...argv: readonly string[]
): Promise<Program> {
  const rpc = `-rpc-addr=${address}:7373`;
  const bind = `-bind=${address}:${PORT}`;
  const program = new Program([
    "serf",
    "agent",
    "-profile=lan",
    `-node=${name}`,
    bind,
    rpc,
    ...argv,
  ]);
  resources.push(program);
  await eventually(
    "the agent responds",
    () => membersOf(address),
    (members) => members.length > 0,
  );
  return program;
}

/** Returns the members that the Serf agent lists, as `name status`. */
async function membersOf(address: string): Promise<string[]> {
  const { stdout, stderr, code } = await run(["serf", "members", `-rpc-addr=${address}:7373`]);
  if (code !== 0) throw new Error(stderr);
  return stdout
    .split("\n")
    .map((line) => line.split(/\s+/))
    .flatMap(([name, , status]) => (name ? [`${name} ${status}`] : []))
    .toSorted();
}

interface RollcallNode {
  readonly gossip: Gossip;
  /** Calls of the delegate, as `event name state`. */
  readonly events: readonly string[];
  /** Pings that the node received, and acks that it received for its own pings. */
  readonly counts: { pings: number; acks: number };
}

async function startRollcallNode(keyring?: Keyring): Promise<RollcallNode> {
  const events: string[] = [];
  const counts = { pings: 0, acks: 0 };
  const record = (event: string) => (member: GossipMember) =>
    void events.push(`${event} ${member.name} ${member.state}`);
  const state = {
    LTime: 1,
    StatusLTimes: { rollcall: 1 },
    LeftMembers: [],
    EventLTime: 1,
    Events: [],
    QueryLTime: 1,
  };
  const gossip = await startGossip({
    platform: nodePlatform(),
    logger: noLogger,
    name: "rollcall",
    bind: { host: ROLLCALL, port: PORT },
    vsn: VSN,
    // On a busy machine, a member needs more time to respond and to refute.
    profile: { ...LOCAL_PROFILE, tcpTimeoutMs: DEADLINE_MS, suspicionMult: 10 },
    ...(keyring && { keyring }),
    delegate: {
      meta: () => encodeTags({ role: "test" }),
      onUserMessage: () => {},
      broadcasts: () => [],
      localState: () => encodeSerfMessage({ kind: "pushPull", body: state }),
      mergeRemoteState: () => {},
      onJoin: record("join"),
      onLeave: record("leave"),
      onUpdate: record("update"),
      onConflict: record("conflict"),
      checkMerge: () => {},
      checkAlive: () => {},
      ackPayload: () => {
        counts.pings += 1;
        return undefined;
      },
      onPingComplete: () => {
        counts.acks += 1;
      },
    },
  });
  resources.push(gossip);
  return { gossip, events, counts };
}

/** Returns a condition on the result of `membersOf`. */
const areMembers = (...members: readonly string[]) => {
  const expected = JSON.stringify(members.toSorted());
  return (actual: readonly string[]): boolean => JSON.stringify(actual) === expected;
};

test.each([
  ["plain", [], undefined],
  ["encrypted", [`-encrypt=${KEY.toString("base64")}`], KEY],
] as const)(
  "is alive in a pool of Serf agents, and failed after it stops: %s",
  async (_, argv, key) => {
    await startSerfAgent("a", SERF_A, ...argv);
    await startSerfAgent("b", SERF_B, ...argv);
    const { gossip, events, counts } = await startRollcallNode(key && new Keyring([key]));
    expect(await gossip.join([SERF_A], { signal })).toBe(1);
    await run(["serf", "join", `-rpc-addr=${SERF_B}:7373`, `${ROLLCALL}:${PORT}`]);

    const allAlive = areMembers("a alive", "b alive", "rollcall alive");
    for (const address of [SERF_A, SERF_B]) {
      await eventually("all three are alive", () => membersOf(address), allAlive);
    }
    await eventually(
      "the Rollcall node lists all three",
      async () => gossip.aliveCount,
      (count) => count === 3,
    );
    const haveProbed = () => Promise.resolve(counts.pings >= 4 && counts.acks >= 4);
    await eventually("both sides have probed", haveProbed, (isTrue) => isTrue);
    expect(await membersOf(SERF_B)).toEqual(["a alive", "b alive", "rollcall alive"]);
    expect(events.filter((event) => event.startsWith("leave"))).toEqual([]);

    await gossip[Symbol.asyncDispose]();
    for (const address of [SERF_A, SERF_B]) {
      const isFailed = areMembers("a alive", "b alive", "rollcall failed");
      await eventually("the Rollcall node is failed", () => membersOf(address), isFailed);
    }
  },
);

test("marks a killed Serf agent as dead and a leaving one as left, and a paused one refutes its suspicion", async () => {
  // With these timers, only the Rollcall node marks a member as dead.
  const a = await startSerfAgent("a", SERF_A, "-profile=wan");
  const b = await startSerfAgent("b", SERF_B, "-profile=wan");
  const { gossip, events } = await startRollcallNode();
  await gossip.join([SERF_A, SERF_B], { signal });
  await eventually(
    "the Rollcall node lists all three",
    async () => gossip.aliveCount,
    (count) => count === 3,
  );

  b.child.kill("SIGSTOP");
  await eventually(
    "b is suspect",
    async () => gossip.member("b")?.state,
    (state) => state === "suspect",
  );
  b.child.kill("SIGCONT");
  await eventually(
    "b is alive again",
    async () => gossip.member("b")?.state,
    (state) => state === "alive",
  );
  expect(gossip.member("b")?.incarnation).toBeGreaterThan(1);

  await a.kill("SIGINT"); // SIGINT makes a Serf agent leave.
  await eventually(
    "a has left",
    async () => gossip.member("a")?.state,
    (state) => state === "left",
  );
  await b.kill("SIGKILL");
  await eventually(
    "b is dead",
    async () => gossip.member("b")?.state,
    (state) => state === "dead",
  );
  expect(events.filter((event) => event.startsWith("leave"))).toEqual([
    "leave a left",
    "leave b dead",
  ]);
});

test("Serf marks a member as failed at once if it leaves without a leave intent", async () => {
  const a = await startSerfAgent("a", SERF_A);
  const { gossip } = await startRollcallNode();
  await gossip.join([SERF_A], { signal });
  await eventually(
    "both are alive",
    () => membersOf(SERF_A),
    areMembers("a alive", "rollcall alive"),
  );
  await gossip.leave({ timeoutMs: DEADLINE_MS });
  // Serf's layer, which sends the intent, is missing here.
  const isFailed = areMembers("a alive", "rollcall failed");
  await eventually("the Rollcall node is failed", () => membersOf(SERF_A), isFailed);
  expect(a.output).not.toContain("suspect timeout");
});
