/** The ways in which a write can end. Every message about a write comes from its result. */
import type { Client, KeyChange, PlanResult, PlanStep } from "@rollcall/client";
import { describeError } from "./errors.ts";

/** Reverts a write. `api` is a client of the datacenter of that write. */
export type Undo = (api: Client) => Promise<Result>;

export interface Result {
  readonly outcome: PlanResult["outcome"];
  readonly text: string;
  readonly undo?: Undo | undefined;
  /** The error at which the write has stopped. */
  readonly error?: unknown;
}

export const done = (text: string, undo?: Undo): Result => ({ outcome: "done", text, undo });

/** @param text a sentence that says which parts are done, and which are not */
export const partlyDone = (text: string, undo?: Undo): Result => ({
  outcome: "partly-done",
  text,
  undo,
});

/** Returns the result of a write that has changed nothing. */
export const refused = (reason: string): Result => ({ outcome: "refused", text: reason });

/** Returns the result of a write that may have taken effect, or may still do so. */
export const unknown = (reason: string): Result => ({ outcome: "unknown", text: reason });

const NAMED_MAX = 3;
const CHECK_CHANGES =
  ". Look for deletions during the undo in Changes, and delete any restored record that should not exist.";

/** @param text the message if the whole plan is done */
export function resultOfPlan(result: PlanResult, text: string, undo?: Undo): Result {
  const { outcome, leftOut, error } = result;
  if (outcome === "done") return done(text, undo);

  const parts = leftOut.slice(0, NAMED_MAX).map(({ message }) => message);
  const moreCount = leftOut.length - parts.length;
  if (moreCount > 0) parts.push(`and ${moreCount.toLocaleString("en")} more left out`);
  const problem = parts.join(", ") + (error === undefined ? "" : `: ${describeError(error)}`);
  if (outcome !== "partly-done") return { outcome, text: problem, error };

  const count = result.done.length;
  const made = `${count.toLocaleString("en")} ${count === 1 ? "change" : "changes"}`;
  const advice = leftOut.some(({ reason }) => reason === "unconfirmed") ? CHECK_CHANGES : "";
  return { ...partlyDone(`Made ${made}, but ${problem}${advice}`, undo), error };
}

/** Returns the Undo of the user's own changes to keys. It never overwrites a later change. */
export const revert =
  (changes: readonly (KeyChange | PlanStep)[]): Undo =>
  async ({ planner }) =>
    resultOfPlan(await planner.apply(await planner.planRevert(changes)), "");
