/**
 * Checks that each guarantee of the manual, and each mechanism of SECURITY.md, has a test.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";

/** Maps words of a page to the tests that prove them: a file, and the start of a test's title. */
type Evidence = Readonly<Record<string, readonly string[]>>;

const GUARANTEES: Evidence = {
  "Acknowledged writes survive": [
    "test/interop/cluster/raft-processes.test.ts: loses no acknowledged write when the leader is",
    "src/raft/wal/durability-suite.ts: keeps all acknowledged entries after a power failure at",
    "src/server/import/crashes.test.ts: after a crash at each disk operation",
  ],
  "Writes and [consistent reads]": [
    "test/sim/cluster/cluster-run.test.ts: clusters keep the invariants under faults and recover",
    "test/sim/scenarios/follower-reads.test.ts: reads on followers and nonvoters are",
    "test/interop/cluster/linearizable-reads.test.ts: followers and read replicas answer",
    "test/sim/scenarios/follower-reads.test.ts: a follower that does not apply the log forwards",
  ],
  "Writes fail when the disk is full": [
    "src/agent/agent.test.ts: on a full disk, a write that appears later was answered with an",
  ],
  "A write that has reached the leader": [
    "test/sim/scenarios/replicas.test.ts: is dropped with its caller: %s, %s",
  ],
  "A restored snapshot survives": [
    "test/interop/cluster/snapshots.test.ts: a restored snapshot survives kill -9",
  ],
  "Without a quorum, stale reads": [
    "test/interop/cluster/cluster.test.ts: without a quorum, serves stale reads, and rejects",
    "test/sim/scenarios/partitions.test.ts: a leader that loses its majority answers stale reads",
    "test/sim/scenarios/partitions.test.ts: a %s that restarts without a quorum answers stale",
  ],
  "Servers never return data": [
    "src/raft/wal/durability-suite.ts: reports only the affected entry after any bit flip",
    "test/sim/scenarios/replicas.test.ts: answers no stale reads itself when it %s",
    "test/sim/scenarios/reads-under-faults.test.ts: a %s answers and authorizes nothing from its",
  ],
  "DNS and HTTP lookups": [
    "test/interop/agent/real-programs.test.ts: removes a failed service from DNS and HTTP, and",
    "test/interop/cluster/datacenter.test.ts: a killed agent's services are removed and its lock",
  ],
  "Healthy instances stay": [
    "test/interop/cluster/rolling-restart.test.ts: a watcher misses no healthy instance while",
  ],
  "Services registered over HTTP": [
    "src/agent/local/load-registrations.test.ts: acknowledged registrations survive repeated",
  ],
  "While no server is reachable": [
    "test/sim/agent/outage.test.ts: fails within 2 s while no server responds",
  ],
  "At most one session": [
    "test/sim/datacenter/datacenter.test.ts: datacenters keep their guarantees under faults and",
    "src/server/endpoints/kv-lock.test.ts: a fenced write succeeds only while the session that",
    "src/server/endpoints/kv-lock.test.ts: 1,000 waiting sessions get the lock in their order",
  ],
  "After a session is lost": [
    "src/server/server.test.ts: a lock can be acquired after the lock delay of an expired",
    "src/server/server.test.ts: an acquire cannot overtake the lock delay of a holder whose own",
  ],
  "A blocking query on a follower": [
    "test/sim/scenarios/follower-reads.test.ts: an isolated follower fails reads, also those",
  ],
  "The index of a": [
    "src/server/routing/forwarding.test.ts: a watch fails rather than going back to an older",
    "src/server/routing/forwarding.test.ts: a restarted server answers no stale query before it",
  ],
  "apps see current data within 15 seconds": [
    "test/sim/scenarios/failover.test.ts: clients of a $used are current within 15 s, and keep",
  ],
  "A leader that a supervisor restarts": [
    "test/sim/scenarios/restarted-leader.test.ts: every agent accepts writes within a second of",
    "test/sim/scenarios/restarted-leader.test.ts: a leader that keeps crashing is replaced: seed",
  ],
  "A minority of servers with damaged files": [
    "test/sim/scenarios/lost-paths.test.ts: a server returns as a voter after the loss of any",
    "src/server/verify/verifier.test.ts: names only servers that differ from a majority of all",
  ],
  "can't return as the same voter": [
    "test/interop/cluster/lost-term.test.ts: an acknowledged write survives a deposed leader and",
  ],
};

const MECHANISMS: Evidence = {
  "**Storage quota.**": [
    "test/interop/security/full-server.test.ts: a server that is full of %s warns, refuses",
  ],
  "**Memory budget.**": [
    "src/rpc/connections/rpc-server.test.ts: closes the connection that uses the most memory",
  ],
  "**Scheduler.**": [
    "src/platform/scheduler.test.ts: long requests of many clients do not delay those of the",
  ],
  "**Request validation.**": [
    "src/rpc/methods/server-codecs.test.ts: refuses long names before any handler uses them",
  ],
  "**Limits.**": ["test/sim/agent/limits.test.ts: refuses and counts a request beyond %s"],
  "**Permissions.**": [
    "src/server/access/access-rules.test.ts: %s does and shows nothing without permission",
  ],
  "**Revocation.**": [
    "src/server/access/hidden-records.test.ts: a waiting %s does not return keys after its",
  ],
  "**Feeds.**": [
    "src/server/endpoints/service-feeds.test.ts: a token gets no further instance after its %s",
  ],
  "**Strict parsers.**": [
    "test/interop/security/hostile-inputs.test.ts: mutated inputs on all ports stop no server",
  ],
  "**TLS.**": [
    "src/platform/node/handshake-limits.test.ts: refuses a chain before OpenSSL verifies it: %s",
  ],
  "**Revoked keys.**": [
    "src/tls/revoked-keys.test.ts: refuses a revoked certificate with a re-encoded signature",
  ],
  "**Raft.**": ["src/raft/core/check-message.test.ts: a forged request cannot depose a leader: %s"],
  "**Gossip.**": [
    "test/sim/security/hostile-run.test.ts: a hostile peer outside of the gossip pool changes",
  ],
  "**Browsers.**": ["src/http/browser-requests.test.ts: rejects a write from %s"],
};

const read = (path: string): string =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");

describe.each([
  ["docs/internals/guarantees.md", /^## Data\n(.*?)^## Server faults/ms, GUARANTEES],
  ["SECURITY.md", /^## Mechanisms\n(.*?)^## /ms, MECHANISMS],
] as const)("%s", (page, listPattern, evidence) => {
  test("each item of the list has evidence", () => {
    const [, list = ""] = listPattern.exec(read(page)) ?? [];
    const items = list.split("\n").filter((line) => line.startsWith("- "));
    expect(items.length).toBeGreaterThan(10);

    const starts = Object.keys(evidence).map((words) => `- ${words}`);
    expect(items.filter((item) => !starts.some((start) => item.startsWith(start)))).toEqual([]);
  });

  test.each(Object.entries(evidence))("%s", (words, quotes) => {
    expect(read(page)).toContain(words);
    for (const quote of quotes) {
      const [, file = "", title = ""] = /^(\S+\.ts): (.+)$/.exec(quote) ?? [];
      // The beginning of a string: a comment is no test.
      const isQuoted = ['"', "`", "'"].some((mark) => read(file).includes(mark + title));
      expect(isQuoted, quote).toBe(true);
    }
  });
});
