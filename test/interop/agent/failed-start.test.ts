/**
 * The harness reports an agent that fails by itself at once, instead of waiting for its deadline.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { AgentProcess, eventually, startCluster, startDevAgent } from "../harness/index.ts";

const BAD_FLAGS = ["-hcl=no_such_key = 1"];
const REPORT = /^the agent at \S+ has exited with code 1: .*no_such_key/;

test.for([
  ["a development agent", () => startDevAgent({ flags: BAD_FLAGS })],
  ["a server", () => startCluster({ serverFlags: BAD_FLAGS })],
  ["a client agent", () => startCluster({ clients: ["rollcall"], clientFlags: BAD_FLAGS })],
] as const)("the wait for %s ends with the agent's error", async ([, start]) => {
  await expect(start()).rejects.toThrow(REPORT);
});

test("an earlier failure doesn't end the wait for a restarted agent", async () => {
  await using agent = new AgentProcess("dev", { flags: BAD_FLAGS });
  const waitForLeader = () => eventually("a leader", () => agent.fetchLeader(), Boolean);
  await expect(waitForLeader()).rejects.toThrow(REPORT);

  agent.start({ flags: [] });
  expect(await waitForLeader()).toBe(agent.address);
});
