/**
 * What a `rollcall run` wrapper publishes about its instance: service metadata. With the checks in
 * process-checks.ts, this is the whole protocol between the wrappers, and all that others can read.
 *
 * Any token with `service:write` can publish these values, so each parser accepts any text.
 */
import type { CheckServiceNode } from "@rollcall/client";
import { CRASHES_META } from "./process-checks.ts";

/** The names of the service metadata. Only the last two are also set without `-config`. */
export const RUN_META = {
  /** The key prefixes of the settings, in their order; see `formatPrefixes`. */
  prefixes: "run-config",
  /** The `revision` of the app's settings. It is absent if the instance has never been healthy. */
  version: "run-version",
  /** `REVISION NONCE` while the instance claims a turn, or tries new settings. */
  trying: "run-trying",
  /** `REVISION OUTCOME REASON`: what has become of the latest revision that the instance knows. */
  result: "run-result",
  /** Why the rollout doesn't proceed; see `formatProblem`. It is absent otherwise. */
  problem: "run-problem",
  /** During probation: the index of the change that brought the settings, or `SEVERAL_CHANGES`. */
  change: "run-change",
  /** Why the instance can't save its state file, for as long as that lasts. */
  unsaved: "run-unsaved",
  /** The process check's last crash report, for as long as the app keeps crashing. */
  crashes: CRASHES_META,
} as const;

/** Says that no single undo is known to lead back to the earlier settings. */
export const SEVERAL_CHANGES = "several";

/** The key below a prefix that `kv sync -retry` changes. It changes only the revision. */
export const RETRY_KEY = ".retry";

/** Joins prefixes that each end with a slash. None contains two slashes in a row. */
export const formatPrefixes = (prefixes: readonly string[]): string => prefixes.join("/");

/** An instance's claim of a turn. Each claim has a new random `nonce`. */
export type Claim = Readonly<{ revision: string; nonce: string }>;

const OUTCOMES = ["applied", "failed", "rejected"] as const;

export interface Result {
  readonly revision: string;
  /** An instance tries a `failed` revision once more. `rejected` lasts until the keys change. */
  readonly outcome: (typeof OUTCOMES)[number];
  /**
   * Why the revision has failed. With `applied`, it names the keys that don't reach the app, and is
   * usually empty.
   */
  readonly reason: string;
}

export const formatClaim = ({ revision, nonce }: Claim): string => `${revision} ${nonce}`;

export const formatResult = ({ revision, outcome, reason }: Result): string =>
  `${revision} ${outcome} ${reason}`.trimEnd();

const PROBLEM_WORDS = { failed: "failed at", rejected: "rejected by", blocked: "blocked by" };

export type ProblemKind = keyof typeof PROBLEM_WORDS;

/**
 * Returns a text such as "rejected by orders-8080 on web-1: the app exited with status 3". All
 * instances that wait for the same reason publish the same text.
 *
 * @param culprit the instance at fault, such as "orders-8080 on web-1"
 */
export const formatProblem = (kind: ProblemKind, culprit: string, reason: string): string =>
  `${PROBLEM_WORDS[kind]} ${culprit}: ${reason}`;

/** Returns the kind of a text from `formatProblem`. */
export const classifyProblem = (text: string): ProblemKind =>
  (["failed", "rejected"] as const).find((kind) => text.startsWith(kind)) ?? "blocked";

export interface RunMetadata {
  /** It is empty unless the instance runs with `-config`. */
  readonly prefixes: readonly string[];
  readonly version: string | undefined;
  readonly trying: Claim | undefined;
  readonly result: Result | undefined;
  readonly problem: string | undefined;
  readonly crashes: string | undefined;
}

/** Reads the metadata of any instance. A malformed value counts as absent. */
export function runMetadataOf(meta: CheckServiceNode["Service"]["Meta"]): RunMetadata {
  const read = (name: keyof typeof RUN_META) => meta?.[RUN_META[name]] || undefined;
  const [claimed = "", nonce = ""] = read("trying")?.split(" ") ?? [];
  const [revision = "", word, ...reason] = read("result")?.split(" ") ?? [];
  const outcome = OUTCOMES.find((known) => known === word);

  return {
    prefixes: read("prefixes")?.split(/(?<=\/)\//) ?? [],
    version: read("version"),
    trying: claimed === "" ? undefined : { revision: claimed, nonce },
    result: outcome && { revision, outcome, reason: reason.join(" ") },
    problem: read("problem"),
    crashes: read("crashes"),
  };
}
