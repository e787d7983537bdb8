/**
 * DNS lookups and stale reads need no leader, so they must not notice its loss. That holds because
 * client agents send them to a follower.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { query, showMessage } from "../../../src/dns/testkit.ts";
import { httpClient } from "../harness/http-client.ts";
import { startDefaultCluster } from "../scenarios/default-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

/** The time within which a client agent has selected a follower. */
const REBALANCE_MS = 185_000;
/** Long enough for an election, and for gossip to mark the leader as failed. */
const RUN_MS = 30_000;
const INTERVAL_MS = 250;
/** The time after which resolvers commonly give up. */
const TIMEOUT_MS = 5000;
/** Far less than any timeout, and than the average pause before a retry. */
const DELAY_MAX_MS = 100;
const CALLER = "10.0.9.2";

type Cluster = Awaited<ReturnType<typeof startDefaultCluster>>;
/** Makes one request to a client agent, and returns whether it got the right answer in time. */
type Request = (cluster: Cluster, agent: SimAgent) => Promise<boolean>;

interface Caller {
  readonly name: string;
  readonly request: Request;
  readonly agent: SimAgent;
  failedCount: number;
  longestMs: number;
}

const lookUp =
  (name: string): Request =>
  async ({ world: { clock, network } }, { host }) => {
    const timeout = new AbortController();
    using _timer = clock.after(TIMEOUT_MS, () => timeout.abort());
    return await network
      .at(CALLER)
      .exchangeDatagram({ host, port: 8600 }, query(name, "A"), { signal: timeout.signal })
      .then(
        (reply) => showMessage(reply).answer.length === 1,
        () => false,
      );
  };

const readStale: Request = async ({ world }, { host }) => {
  const call = { host, method: "GET", path: "/v1/kv/a?stale", timeoutMs: TIMEOUT_MS };
  return (await httpClient(world, CALLER)({ ...call, headers: {} }))?.status === 200;
};

const REQUESTS: Readonly<Record<string, Request>> = {
  "DNS from a feed": lookUp("db.service.consul"),
  "DNS from a server": lookUp("external.node.consul"),
  "a stale read": readStale,
};

const FAULTS: Readonly<Record<string, (leader: SimAgent) => unknown>> = {
  crashes: (leader) => leader.crash(),
  freezes: (leader) => leader.pause(),
};

const ROWS = Object.keys(FAULTS).flatMap((fault) => [1, 2, 3].map((seed) => ({ fault, seed })));

test.each(ROWS)(
  "DNS lookups and stale reads are not delayed when the leader $fault (seed $seed)",
  async ({ fault, seed }) => {
    await using cluster = await startDefaultCluster(`lost leader ${seed}`);
    const { clock, leader, add, call } = cluster;
    const record = { Node: "external", Address: "10.2.0.1", Service: { Service: "db" } };
    await call(leader, "PUT /v1/catalog/register", JSON.stringify(record));
    await call(leader, "PUT /v1/kv/a");

    // Each kind of request has its own agent, so that no other request moves it to another server.
    const callers: Caller[] = [];
    for (const [name, request] of Object.entries(REQUESTS)) {
      const agent = await add(`c${callers.length + 1}`);
      callers.push({ name, request, agent, failedCount: 0, longestMs: 0 });
    }
    await clock.run(REBALANCE_MS);

    const running: Promise<void>[] = [];
    const runFor = async (durationMs: number): Promise<void> => {
      for (let ms = 0; ms < durationMs; ms += INTERVAL_MS) {
        for (const caller of callers) {
          const startedAt = clock.now();
          const note = (isAnswered: boolean): void => {
            if (!isAnswered) caller.failedCount += 1;
            caller.longestMs = Math.max(caller.longestMs, clock.now() - startedAt);
          };
          running.push(caller.request(cluster, caller.agent).then(note));
        }
        await clock.run(INTERVAL_MS);
      }
    };
    await runFor(2000);
    FAULTS[fault]?.(leader);
    await runFor(RUN_MS);
    await clock.until(Promise.all(running));

    expect(cluster.agents.some((agent) => agent !== leader && agent.isLeader)).toBe(true);
    for (const { name, failedCount, longestMs } of callers) {
      expect(failedCount, name).toBe(0);
      expect(longestMs, name).toBeLessThan(DELAY_MAX_MS);
    }
  },
);
