/**
 * Blocks the event loop of an agent for five seconds, in one LAN pool with a Consul agent and another Rollcall agent.
 * The blocked agent must mark no member as failed, nor may the others mark it as failed afterwards.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { lineLogger } from "../../src/platform/index.ts";
import { nodePlatform } from "../../src/platform/node/index.ts";
import { startAgentWithFlags, eventually, http, Program, ROLLCALL } from "../harness/testkit.ts";

const BLOCKED_MS = 5000;
const ADDRESSES = { consul: "127.0.0.146", other: "127.0.0.147", blocked: "127.0.0.148" };
const ALIVE = 1;

const directory = mkdtempSync(join(tmpdir(), "rollcall-blocked-"));
afterAll(() => rmSync(directory, { recursive: true }));

const flags = (name: keyof typeof ADDRESSES): readonly string[] => [
  `-node=${name}`,
  `-bind=${ADDRESSES[name]}`,
  `-client=${ADDRESSES[name]}`,
  `-data-dir=${join(directory, name)}`,
  "-log-level=debug",
];
const server = ["-server", "-bootstrap-expect=1"];

/**
 * The suspicion timeout in a pool of three is below four seconds, so the others may mark the agent as failed while it
 * is blocked. After it resumes, it must refute within this time.
 */
const REFUTATION_LIMIT_MS = 1000;

/** Returns the times at which the log reports failed members, in milliseconds since 1970. */
function findFailureTimes(output: string): readonly number[] {
  return [...output.matchAll(/^\s*(\S+Z) .*EventMemberFailed/gm)].map(([, at = ""]) =>
    Date.parse(at),
  );
}

async function fetchAliveMembers(address: string): Promise<readonly string[]> {
  const members = (await http(address, "/v1/agent/members")).json() as readonly {
    readonly Name: string;
    readonly Status: number;
  }[];
  return members.flatMap(({ Name, Status }) => (Status === ALIVE ? [Name] : [])).toSorted();
}

const waitUntilAllAlive = async (): Promise<void> => {
  for (const address of Object.values(ADDRESSES)) {
    await eventually(
      `all members are alive at ${address}`,
      () => fetchAliveMembers(address),
      (alive) => alive.length === Object.keys(ADDRESSES).length,
      60_000,
    );
  }
};

test("marks no member as failed after its event loop was blocked for five seconds", async () => {
  await using consul = new Program(["consul", "agent", ...flags("consul")]);
  const join = `-retry-join=${ADDRESSES.consul}`;
  const retry = ["-retry-interval=1s", join];
  await using other = new Program([ROLLCALL, "agent", ...server, ...flags("other"), ...retry]);
  const lines: string[] = [];
  const platform = nodePlatform();
  const logger = lineLogger({
    level: "debug",
    json: false,
    write: (line) => lines.push(line),
    clock: platform.clock,
  });
  const argv = [...server, ...flags("blocked"), ...retry];
  await using _blocked = await startAgentWithFlags(argv, { platform, logger });
  await waitUntilAllAlive();

  lines.length = 0;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BLOCKED_MS);
  const resumedAt = performance.now();
  const resumedAtMs = platform.clock.wallMs();
  // Longer than an interrupted probe and the suspicion timeout together.
  await eventually(
    "8 seconds have passed",
    async () => performance.now() - resumedAt,
    (sinceMs) => sinceMs > 8000,
  );
  await waitUntilAllAlive();

  const wrongSuspicions = lines.filter((line) => /Suspect .* has failed|as failed/.test(line));
  expect(wrongSuspicions).toEqual([]);
  for (const { output } of [consul, other]) {
    const late = findFailureTimes(output).filter(
      (atMs) => atMs > resumedAtMs + REFUTATION_LIMIT_MS,
    );
    expect(late, output).toEqual([]);
  }
}, 120_000);
