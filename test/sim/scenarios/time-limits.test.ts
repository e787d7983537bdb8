// How soon a datacenter of three servers and five clients reacts, in virtual time. The tests with
// processes assert no times.
import { expect, onTestFinished, test } from "vitest";
import { headerOf } from "../../../src/http/testkit.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { drawDatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { httpClient } from "../harness/http-client.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const POLL_MS = 100;

/** Starts the datacenter, and expects a leader within five seconds. */
async function startDatacenter() {
  const swarm = {
    ...drawDatacenterSwarm(new SimRandom(1)),
    serverCount: 3,
    clientCount: 5,
    raftMultiplier: 1,
    latencyMs: 1,
    lossRatio: 0,
    drift: 0,
  };
  const datacenter = new Datacenter({ seed: "1", swarm, rulesOf: () => ({}) });
  onTestFinished(() => datacenter.stop());
  const { clock, agents } = datacenter;
  const send = httpClient(datacenter.world, "10.0.9.1");
  const call = ({ host }: SimAgent, path: string, method = "GET", body = "") =>
    clock.until(send({ host, path, method, timeoutMs: 60_000, ...(body && { body }) }));
  const expectWithin = async (limitMs: number, isDone: () => Promise<boolean>): Promise<void> => {
    const deadline = clock.now() + limitMs;
    while (!(await isDone()) && clock.now() <= deadline) await clock.run(POLL_MS);
    expect(clock.now()).toBeLessThanOrEqual(deadline);
  };
  await datacenter.startAll();
  await expectWithin(5000, async () => datacenter.leader !== undefined);
  await clock.run(10_000);
  return { datacenter, clock, client: agents.at(-1) as SimAgent, call, expectWithin };
}

test(
  "three servers elect a leader within five seconds, and report a contact with it in the last second",
  { tags: "extended" },
  async () => {
    const { datacenter, call } = await startDatacenter();
    for (const server of datacenter.servers) {
      const response = await call(server, "/v1/kv/none?stale");
      expect(Number(response && headerOf(response, "x-consul-lastcontact"))).toBeLessThan(1000);
    }
  },
);

test(
  "all agents return a new service within a second, and omit it within 31 seconds after its agent crashes",
  { tags: "extended" },
  async () => {
    const { datacenter, client, call, expectWithin } = await startDatacenter();
    const doAllReturn = async (count: number): Promise<boolean> => {
      for (const agent of datacenter.up) {
        const response = await call(agent, "/v1/health/service/web?passing&stale");
        if ((JSON.parse(response?.body ?? "") as unknown[]).length !== count) return false;
      }
      return true;
    };
    await call(client, "/v1/agent/service/register", "PUT", '{"Name":"web"}');
    await expectWithin(1000, () => doAllReturn(1));
    datacenter.crash(client);
    // At most 8 s until the next probe, 6 * 4 * log10(8) s of suspicion, and one second.
    await expectWithin(31_000, () => doAllReturn(0));
  },
);

test(
  "a write succeeds within five seconds after the leader crashes",
  { tags: "extended" },
  async () => {
    const { datacenter, client, call, expectWithin } = await startDatacenter();
    datacenter.crash(datacenter.leader as SimAgent);
    await expectWithin(
      5000,
      async () => (await call(client, "/v1/kv/a", "PUT", "1"))?.status === 200,
    );
  },
);

test(
  "no agent marks a paused agent as failed later than a second after it resumes",
  { tags: "extended" },
  async () => {
    const { datacenter, clock, client } = await startDatacenter();
    const paused = datacenter.links.pause(client.host);
    await clock.run(5000);
    paused[Symbol.dispose]();
    await clock.run(1000);
    const findMarking = () =>
      datacenter.agents.filter(({ failedUntilMs }) => failedUntilMs.get(client.name) === Infinity);
    // An agent that misses the refutation keeps its mark until the next push/pull.
    let marking = findMarking();
    for (let waitedMs = 0; waitedMs < 60_000; waitedMs += POLL_MS) {
      await clock.run(POLL_MS);
      const added = findMarking().filter((agent) => !marking.includes(agent));
      expect(added.map(({ name }) => name)).toEqual([]);
      marking = findMarking();
    }
    expect(marking).toHaveLength(0);
  },
);
