/** The levels and the problems from which the topics of `rollcall status` are made. */
import type { FactError } from "./facts.ts";

/**
 * The levels of a topic, worst first. An unknown topic can hide a critical problem, so it counts as
 * worse than a warning.
 */
export const LEVELS = ["critical", "unknown", "warning", "ok"] as const;
export type Level = (typeof LEVELS)[number];
export const worstLevel = (all: readonly { readonly Status: Level }[]): Level =>
  LEVELS.find((level) => all.some(({ Status }) => Status === level)) ?? "ok";

export interface Problem {
  /**
   * Identifies the problem for as long as it lasts, also if its level or its text changes. It is
   * the topic in lower case, then optionally `:` and a kind, then optionally `/` and a name:
   * `services/shop`, `servers:no-leader`, `members:clocks/server-1`. It is unique in a verdict.
   */
  readonly ID: string;
  readonly Status: Level;
  /** One line for people. It can contain the output of a check, and any character of a name. */
  readonly Text: string;
  /** The path of a page of the manual, such as `docs/runbooks/bad-check.md#find-the-check`. */
  readonly Runbook: string;
  /** The service that has the problem. It is absent for problems of other things. */
  readonly Service?: string;
  /** The permissions that the token lacks to judge the topic, such as `operator:read`. */
  readonly MissingPermissions?: readonly string[];
  /** Replaces `Text` for readers who must not see the output of a check, if `Text` has one. */
  readonly TextWithoutOutput?: string;
  /** True if the only cause is a restart, but one that is slow or of unknown age. */
  readonly IsPlanned?: true;
}

/** The state of a problem that an earlier verdict had. */
export type Outcome =
  | Readonly<{ kind: "open"; problem: Problem }>
  /** The facts do not show whether the problem lasts. */
  | Readonly<{ kind: "unknown" }>
  /**
   * The subject is healthy again (`shop: 2 of 2 healthy`), or it no longer exists. The text is ""
   * if the facts show only that the problem has ended.
   */
  | Readonly<{ kind: "resolved" | "gone"; text: string }>;

/** The result of the rules of one topic. */
export interface Findings {
  readonly Summary: string;
  readonly Problems: readonly Problem[];
  /** Whether the summary counts a failure, which another topic lists. The topic then is not ok. */
  readonly isDegraded?: boolean;
  /** Whether people need not see the topic, because another topic already names the cause. */
  readonly isOmitted?: boolean;
  /**
   * Returns the outcome of a problem that is not in `Problems`, from the name in its ID. Undefined
   * means that it is resolved, and that `Summary` says enough.
   */
  readonly outcomeOf?: (name: string, id: string) => Outcome | undefined;
}

export const UNKNOWN: Outcome = { kind: "unknown" };
export const resolved = (text: string): Outcome => ({ kind: "resolved", text });
export const gone = (text: string): Outcome => ({ kind: "gone", text });

export const problem = (ID: string, Status: Level, Text: string, Runbook: string): Problem => ({
  ID,
  Status,
  Text,
  Runbook,
});

export const unknown = (id: string, text: string, missing: readonly string[] = []): Problem => ({
  ...problem(id, "unknown", text, "docs/operate/status.md#a-topic-is-unknown"),
  ...(missing.length > 0 && { MissingPermissions: missing }),
});

/** Returns the problem of a fact that could not be read. */
export const unreadFact = (id: string, { error, missingPermission }: FactError): Problem =>
  unknown(id, error, missingPermission === undefined ? [] : [missingPermission]);

/** Returns the findings of a topic, given in lower case, whose facts could not be read. */
export const unread = (topic: string, fact: FactError): Findings => ({
  Summary: "",
  Problems: [unreadFact(`${topic}:unknown`, fact)],
});
