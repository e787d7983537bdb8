/** The explorations of the gate, which has each fault alone, and those of the nightly suite. */
import { BUDGETS, type Budget } from "./explore-server.ts";

/**
 * The limits of one exploration. Each budget is the number of such steps in the whole cluster, and
 * is 0 by default. `losses` counts only the lost messages whose sender is notified, because any
 * message may also stay undelivered.
 */
export interface Bounds extends Partial<Readonly<Record<Budget, 0 | 1 | 2 | 3>>> {
  /**
   * The initial state. "new": no election has taken place. "elected": the first server leads, and
   * all voters know that its first entry is committed. "figure 8": the logs of the Raft paper.
   * "contested": as "elected", but the second server was a candidate in the same term. Only this
   * start has leases and pre-votes, and messages that vanish without counting as losses.
   */
  readonly start: "new" | "elected" | "figure 8" | "contested";
  /** The IDs of the servers, one character each. Default: "abc". */
  readonly servers?: string;
  /** The servers of the initial configuration. Default: all. The others have empty disks. */
  readonly voters?: string;
  /**
   * With "slow", a write becomes durable in a step of its own. By default, it does so in the step
   * that issues it, unless the server crashes in that step.
   */
  readonly disks?: "slow";
  /** Maximum number of messages in flight; states with more are skipped. */
  readonly messagesMax: number;
}

const NEW: Bounds = { start: "new", timeouts: 2, messagesMax: 4 };
const FIGURE_8: Bounds = { ...NEW, start: "figure 8" };
const ELECTED: Bounds = { start: "elected", timeouts: 1, messagesMax: 3 };
const TWO_VOTERS: Bounds = { ...ELECTED, voters: "ab", damages: 1, messagesMax: 2 };
const CONTESTED: Bounds = { start: "contested", proposals: 1, reads: 1, messagesMax: 2 };

/** The explorations of what Rollcall has added to the Raft of the paper, one for each addition. */
export const ADDITIONS = {
  damage: { ...ELECTED, proposals: 1, damages: 1, messagesMax: 4 },
  changes: { ...ELECTED, proposals: 1, changes: 1 },
  partner: { ...TWO_VOTERS, changes: 1 },
  snapshots: { ...ELECTED, proposals: 1, snapshots: 1, crashes: 1 },
  restores: { ...ELECTED, restores: 1, crashes: 1 },
  reads: { ...ELECTED, proposals: 1, reads: 1, messagesMax: 4 },
  resume: { ...CONTESTED, crashes: 1 },
} as const satisfies Record<string, Bounds>;

/** The second change can give the fourth server a vote, or take that of another server. */
const TWO_CHANGES: Bounds = { ...ELECTED, servers: "abcd", voters: "abc", changes: 2 };

export const GATE_BOUNDS: readonly Bounds[] = [
  { ...NEW, proposals: 1 },
  { ...NEW, crashes: 1 },
  { ...NEW, losses: 1 },
  { ...NEW, disks: "slow" },
  { ...NEW, timeouts: 1, proposals: 1, crashes: 1, losses: 1 },
  ...Object.values(ADDITIONS),
];

const FAULTS = [
  "crashes",
  "losses",
  "damages",
  "changes",
  "snapshots",
  "restores",
  "reads",
] as const;

/** Returns the bounds with one step of each kind, and a proposal unless a step appends an entry. */
function withFaults(bounds: Bounds, ...faults: readonly Budget[]): Bounds {
  const appends = faults.includes("changes") || faults.includes("restores");
  const budgets = Object.fromEntries(faults.map((fault) => [fault, 1]));
  return { ...bounds, ...budgets, proposals: appends ? 0 : 1 };
}

export const NIGHTLY_BOUNDS: readonly Bounds[] = [
  { ...NEW, timeouts: 3 },
  { ...NEW, timeouts: 1, proposals: 2, crashes: 1, losses: 1 },
  { ...NEW, proposals: 1, disks: "slow" },
  { ...NEW, proposals: 1, crashes: 1 },
  { ...FIGURE_8, crashes: 1 },
  { ...FIGURE_8, proposals: 1 },
  { ...FIGURE_8, disks: "slow" },

  // The gate has a crash together with a snapshot, and together with a restore.
  ...FAULTS.flatMap((first, at) =>
    FAULTS.slice(at + 1).map((second) => withFaults(ELECTED, first, second)),
  ).filter(({ crashes, snapshots, restores }) => !(crashes && (snapshots ?? restores))),
  ...FAULTS.filter((fault) => fault !== "damages" && fault !== "changes").map((fault) =>
    withFaults(TWO_VOTERS, "changes", fault),
  ),

  { ...CONTESTED, crashes: 2 },

  TWO_CHANGES,
  { ...TWO_VOTERS, changes: 2 },
  { ...ELECTED, proposals: 1, damages: 2 },
  { ...ELECTED, proposals: 1, damages: 1, disks: "slow" },
  { ...ELECTED, restores: 1, disks: "slow" },
];

/** Returns the cells that describe an exploration: its start, its steps, and its messages. */
export function describeBounds(bounds: Bounds): readonly string[] {
  const { start, servers = "abc", voters = servers, disks, messagesMax } = bounds;
  const members = voters === servers ? "" : `, ${voters.length} of ${servers.length} servers vote`;
  const steps = BUDGETS.filter((budget) => (bounds[budget] ?? 0) > 0).map(
    (budget) => `${budget} ${bounds[budget]}`,
  );
  return [
    start + members,
    [...steps, ...(disks ? ["slow disks"] : [])].join(", "),
    `${messagesMax}`,
  ];
}
