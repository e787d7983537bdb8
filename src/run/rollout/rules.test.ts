import { expect, test } from "vitest";
import { findObstacle, mayTryAtOnce, type Candidate, type Peer } from "./rules.ts";

/** Returns a peer from words such as "applied sick". `old` concerns an earlier revision. */
function peerOf(description: string): Peer {
  const words = description.split(" ");
  const revision = words.includes("old") ? "r1" : "r2";
  const outcome = (["applied", "failed", "rejected"] as const).find((one) => words.includes(one));
  const isHealthy = !words.includes("sick") && !words.includes("dead");
  return {
    name: description,
    isHealthy,
    isServing: isHealthy && !words.includes("maintenance"),
    isNodeFailed: words.includes("dead"),
    version: undefined,
    isNewcomer: false,
    trying: words.includes("trying") ? { revision, nonce: "n" } : undefined,
    result: outcome && { revision, outcome, reason: "why" },
  };
}

const viewOf = (peers: readonly string[]) => ({ own: peerOf("own"), peers: peers.map(peerOf) });
const TIMINGS = { drainMs: 5000, settleMs: 10_000, timeoutMs: 30_000, stopTimeoutMs: 30_000 };
const CANDIDATE = {
  ...TIMINGS,
  revision: "r2",
  failureCount: 0,
  keysAgeMs: 120_000,
  isAlone: false,
};
const PATIENCE = new Map([
  [0, "none"],
  [30_000, "start"],
  [85_000, "turn"],
  [Infinity, "forever"],
]);

test.each<[readonly string[], Partial<Candidate>, string]>([
  [["ok"], {}, ""],
  [["ok", "sick", "applied", "old rejected", "old applied sick"], {}, ""],
  [["ok", "failed"], {}, "failed, failed, none"],
  [["ok", "failed"], { failureCount: 1 }, ""],
  [["failed", "rejected"], {}, "rejected, rejected, none"],
  [["ok", "rejected"], { failureCount: 1 }, "rejected, rejected, none"],
  [["ok", "trying"], {}, "blocked, trying, turn"],
  [["ok", "trying dead"], {}, "blocked, trying dead, start"],
  [["ok", "old trying dead"], { keysAgeMs: 119_999 }, "blocked, old trying dead, forever"],
  [["ok", "old trying dead"], {}, ""],
  [["ok", "applied sick"], {}, "blocked, applied sick, start"],
  [["ok", "applied maintenance"], {}, ""],
  [["maintenance"], {}, "blocked, maintenance, start"],
  [["sick"], { isAlone: true }, "blocked, sick, start"],
  [["old trying"], {}, "blocked, old trying, start"],
  [[], {}, "blocked, itself, forever"],
  [[], { isAlone: true }, ""],
])("with the peers %j and %j, the obstacle to a turn is '%s'", (peers, candidate, expected) => {
  const obstacle = findObstacle(viewOf(peers), { ...CANDIDATE, ...candidate });
  const parts = obstacle
    ? [obstacle.kind, obstacle.peer?.name ?? "itself", PATIENCE.get(obstacle.patienceMs)]
    : [];
  expect(parts.join(", ")).toBe(expected);
});

test("an instance that the catalog doesn't show takes no turn", () => {
  const obstacle = findObstacle({ own: undefined, peers: [] }, { ...CANDIDATE, isAlone: true });
  expect(obstacle?.reason).toContain("node:read");
});

test.each<[readonly string[] | undefined, boolean, number, boolean]>([
  [["trying", "applied sick", "old rejected"], false, 0, true],
  [["ok", "failed"], false, 479_999, false],
  [["rejected"], false, 0, false],
  [["rejected"], false, 480_000, true],
  [["rejected"], true, 0, true],
  [undefined, false, 0, false],
  [undefined, true, 0, true],
])(
  "with the peers %j, an own failure (%s) and %d ms of failing, a trial begins at once: %s",
  (peers, hasFailed, failingForMs, expected) => {
    const own = { revision: "r2", failureCount: Number(hasFailed), failingForMs };
    expect(mayTryAtOnce(peers && viewOf(peers), own)).toBe(expected);
  },
);
