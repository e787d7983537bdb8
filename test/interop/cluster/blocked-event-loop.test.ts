/**
 * Blocks the event loop of an agent for five seconds, in one LAN pool with a Consul agent and
 * another Rollcall agent. The blocked agent must mark no member as failed, nor may the others mark
 * it as failed again after its refutation.
 *
 * @module-tag consul-1_16
 * @module-tag nightly
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { lineLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { startAgentWithFlags } from "../harness/embedded-agent.ts";
import { createDirectory, http, nextAddress, startCluster } from "../harness/index.ts";
import { fetchAliveMembers } from "./stable-cluster.ts";

const BLOCKED_MS = 5000;

test("marks no member as failed after its event loop was blocked for five seconds", async () => {
  await using cluster = await startCluster({ servers: ["rollcall"], clients: ["consul-1.16"] });
  const lines: string[] = [];
  const platform = nodePlatform();
  const logger = lineLogger({
    level: "debug",
    json: false,
    write: (line) => lines.push(line),
    clock: platform.clock,
  });
  const address = nextAddress();
  const flags = [
    "-server",
    "-node=blocked",
    `-bind=${address}`,
    `-client=${address}`,
    `-data-dir=${createDirectory()}`,
    // oxlint-disable-next-line clusters/use-the-starter -- the agent runs in this process
    `-retry-join=${cluster.agent("s1").address}`,
    "-retry-interval=1s",
    // A slow member still responds in time, and a probe still expires while the event loop is
    // blocked.
    '-hcl=gossip_lan { probe_interval = "4s" probe_timeout = "3s" }',
  ];
  await using _blocked = await startAgentWithFlags(flags, { platform, logger });
  const waitUntilAllAlive = async (): Promise<void> => {
    for (const agent of [...cluster.agents, { request: (path: string) => http(address, path) }]) {
      await expect.poll(() => fetchAliveMembers(agent)).toEqual(["blocked", "c1", "s1"]);
    }
  };
  await waitUntilAllAlive();

  lines.length = 0;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BLOCKED_MS);
  // Longer than an interrupted probe, and than the suspicion timeout of the others.
  await sleep(8000);
  await waitUntilAllAlive();

  expect(lines.filter((line) => /Suspect .* has failed|as failed/.test(line))).toEqual([]);
  for (const { output } of cluster.agents) {
    // The suspicion timeout in a pool of three is below four seconds, so it may expire while the
    // agent is blocked.
    const failed = output.match(/(?<=EventMemberFailed: )\S+/g) ?? [];
    expect(failed, output).toBeOneOf([[], ["blocked"]]);
  }
});
