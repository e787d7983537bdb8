/** The levels and the problems from which the topics of `rollcall status` are made. */

/**
 * The levels of a topic, worst first. An unknown topic can hide a critical problem, so it counts as
 * worse than a warning.
 */
export const LEVELS = ["critical", "unknown", "warning", "ok"] as const;
export type Level = (typeof LEVELS)[number];
export const worstLevel = (all: readonly { readonly Status: Level }[]): Level =>
  LEVELS.find((level) => all.some(({ Status }) => Status === level)) ?? "ok";

export type Problem = Readonly<{ Status: Level; Text: string; Runbook: string }>;
export type Findings = Readonly<{ Summary: string; Problems: readonly Problem[] }>;

export const problem = (Status: Level, Text: string, Runbook: string): Problem => ({
  Status,
  Text,
  Runbook,
});
export const unknown = (text: string): Problem =>
  problem("unknown", text, "docs/operate/status.md#a-topic-is-unknown");
export const unread = (error: string): Findings => ({ Summary: "", Problems: [unknown(error)] });
