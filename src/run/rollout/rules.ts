/**
 * The rules by which the instances of a service coordinate a rollout, as pure functions. The
 * instances never talk to each other: each reads what its peers have published in the catalog.
 *
 * At most one healthy instance restarts at a time, because an instance publishes its claim first,
 * and then needs a consistent read that shows its own claim and no other. Of two instances that
 * claim together, at least one sees the other.
 */
import type { ProblemKind, RunMetadata, Settings } from "../../status/index.ts";
import type { Timings } from "../run-options.ts";
import type { Target } from "./progress.ts";

/** How long settings stay on probation after the app's start. */
export const PROBATION_MS = 600_000;
/** How long an app that has been healthy must fail to end its trial. One probe proves nothing. */
export const RELAPSE_MS = 3000;
/** How long an instance waits for its claim to appear in the catalog. */
export const CLAIM_MS = 10_000;
/** How long a claim for another revision counts after the keys have changed, at least. */
const OTHER_CLAIMS_MS = 120_000;
/** How long an instance that has seen a peer must be alone before it restarts without one. */
export const ALONE_MS = 120_000;
/** How long a failing instance stays away from a revision that only its peers have failed. */
const DEFERRAL_MS = 480_000;

/** Names saved settings from 3.0.0 that no keys have matched since. */
export const UNKNOWN_REVISION = "unknown";

/** What an instance tells its peers. */
export type Report = Pick<RunMetadata, "version" | "trying" | "result">;

/** An instance of the service, as the catalog shows it. */
export interface Peer extends Report {
  /** A text such as "orders-8080 on web-1". */
  readonly name: string;
  /** Whether its node is alive and no check is critical, apart from maintenance. */
  readonly isHealthy: boolean;
  /** Whether lookups return it. */
  readonly isServing: boolean;
  readonly isNodeFailed: boolean;
  /** Whether it has never been healthy, as when someone tries `run` with a wrong command. */
  readonly isNewcomer: boolean;
}

/**
 * One consistent read of the service's instances. `own` is undefined if the catalog lacks this
 * instance, or hides any instance from the token.
 */
export type CatalogView = Readonly<{ own: Peer | undefined; peers: readonly Peer[] }>;

/** Why a rollout doesn't proceed. */
export interface Problem {
  readonly kind: ProblemKind;
  /** The instance at fault, or undefined for this one. */
  readonly peer?: Peer | undefined;
  /** What has happened, and what an operator can do if it lasts. */
  readonly reason: string;
}

/** What keeps a healthy instance from its turn. It is reported once it has lasted `patienceMs`. */
export type Obstacle = Problem & Readonly<{ patienceMs: number }>;

type Attempts = Pick<Target, "revision" | "peerRevision" | "failureCount">;

/** What a healthy instance knows about itself when it asks for a turn. */
export interface Candidate extends Attempts, Timings {
  /** How long ago the keys have changed. */
  readonly keysAgeMs: number;
  /** Whether the instance has never seen a peer, or none for `ALONE_MS`. */
  readonly isAlone: boolean;
}

const RETRY_ADVICE = "Repair or remove it, or run rollcall kv sync -retry";

const REJECTED = ["rejected"] as const;
const FAILURES = ["rejected", "failed"] as const;

const outcomeOf = ({ result }: Peer, { revision, peerRevision }: Attempts) =>
  [revision, peerRevision].includes(result?.revision) ? result?.outcome : undefined;

/** Returns the first of the four conditions for a turn that doesn't hold. */
export function findObstacle(view: CatalogView, candidate: Candidate): Obstacle | undefined {
  const { peers } = view;
  const { revision, keysAgeMs, drainMs, stopTimeoutMs, timeoutMs, settleMs } = candidate;
  const turnMs = CLAIM_MS + drainMs + stopTimeoutMs + timeoutMs + settleMs;
  const blockedBy = (peer: Peer | undefined, reason: string, patienceMs = timeoutMs) =>
    ({ kind: "blocked", peer, reason, patienceMs }) as const;

  if (view.own === undefined) {
    const reason =
      "it can't see all instances in the catalog. Its token needs node:read on all nodes";
    return blockedBy(undefined, reason);
  }

  // 1. No peer has rejected this revision. None has failed it, unless this instance has too.
  for (const kind of candidate.failureCount > 0 ? REJECTED : FAILURES) {
    const peer = peers.find((one) => outcomeOf(one, candidate) === kind);
    if (peer?.result === undefined) continue;

    const { reason } = peer.result;
    if (peer.result.revision === revision) return { kind, peer, reason, patienceMs: 0 };
    return blockedBy(peer, `the settings failed there. ${RETRY_ADVICE}`, 0);
  }

  // 2. No peer is trying. A claim that a dead instance has left ends with its revision.
  const areKeysRecent = keysAgeMs < Math.max(OTHER_CLAIMS_MS, turnMs);
  const rival = peers.find(
    ({ trying }) => trying && (trying.revision === revision || areKeysRecent),
  );
  if (rival?.isNodeFailed && rival.trying?.revision === revision) {
    return blockedBy(rival, `its node failed during its turn. ${RETRY_ADVICE}`);
  }
  if (rival !== undefined) {
    const patienceMs = rival.trying?.revision === revision ? turnMs : Infinity;
    return blockedBy(rival, `its trial hasn't ended. ${RETRY_ADVICE}`, patienceMs);
  }

  // 3. Every peer that has applied this revision is healthy.
  const casualty = peers.find(
    (peer) => outcomeOf(peer, candidate) === "applied" && !peer.isHealthy,
  );
  if (casualty !== undefined) {
    const advice = "Fix the keys if they are the cause, or else repair or remove the instance";
    return blockedBy(casualty, `it has the new settings, and is failing. ${advice}`);
  }

  // 4. A peer is serving and not trying, or none that has ever been healthy is registered.
  const known = peers.find(({ isNewcomer }) => !isNewcomer);
  if (known === undefined) {
    if (candidate.isAlone) return undefined;
    return blockedBy(undefined, "its last peer has just left", Infinity);
  }
  if (peers.some(({ isServing, trying }) => isServing && trying === undefined)) return undefined;
  const advice = "Repair or remove it";
  return blockedBy(known, `it isn't serving, so the last instance can't restart. ${advice}`);
}

/**
 * Returns the first of these settings with which a peer is healthy. Only such a peer shows that a
 * failure after a trial comes from the new settings, and not from a database, for example. A
 * complete rollout has none, so it is final. Wrappers of 3.0.0 publish the version.
 */
export function findProven({ peers }: CatalogView, earlier: readonly (Settings | undefined)[]) {
  const proven = new Set(peers.flatMap(({ isHealthy, version }) => (isHealthy && version) || []));
  proven.delete(UNKNOWN_REVISION);
  return earlier.find((one) => one && (proven.has(one.revision) || proven.has(one.version)));
}

/**
 * Returns whether a failing or starting instance tries a revision at once, without a turn. If only
 * its peers have failed the revision, it waits for them for a while, because its own failure may
 * have another cause. It waits too if it can't read the catalog.
 */
export function mayTryAtOnce(
  view: CatalogView | undefined,
  own: Attempts & Readonly<{ failingForMs: number }>,
): boolean {
  if (own.failureCount > 0 || own.failingForMs >= DEFERRAL_MS) return true;
  const hasFailed = (peer: Peer) => FAILURES.some((kind) => outcomeOf(peer, own) === kind);
  return view !== undefined && !view.peers.some(hasFailed);
}
