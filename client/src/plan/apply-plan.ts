/** Makes the writes of a plan, and accounts for each of its steps. */
import { ApiError, NoAnswerError } from "../errors.ts";
import type { Transport } from "../transport.ts";
import { requireNoHiddenExpiry } from "./hidden-expiry.ts";
import {
  countOf,
  leaveOut,
  type LeftOut,
  type Plan,
  type PlanResult,
  type UndoPlan,
  type Write,
} from "./plan.ts";
import { followLaterChanges } from "./read-history.ts";
import { readKeys } from "./read-keys.ts";
import { keyStep, moveSteps, planOf, writeKeys } from "./write-keys.ts";

/** How often a write is repeated because another client has changed a key that it moves. */
const MOVE_REPEATS_MAX = 10;

export async function applyPlan(transport: Transport, plan: Plan | UndoPlan): Promise<PlanResult> {
  const { call } = plan;
  const later = "index" in plan ? followLaterChanges(transport, plan) : undefined;
  /** The writes that are still to be made, with the next one at the end. */
  const queue = plan.writes.toReversed();
  const [done, leftOut] = [[] as Write[], [...plan.leftOut]];
  /** The moves of which one step has failed. */
  const failedMoves = new Set<string | undefined>();
  let [isSent, repeatCount] = [false, 0];
  let error: Error | undefined;

  try {
    for (let steps; (steps = queue.at(-1)) !== undefined;) {
      let changed = steps.filter(({ movedKey }) => movedKey && failedMoves.has(movedKey));
      if (changed.length === 0 && later) changed = await later.findChanged(steps);
      isSent = changed.length === 0;
      if (isSent) changed = [...(await write(transport, steps, plan))];
      isSent = false;

      if (changed.length === 0) {
        done.push(...steps);
        queue.pop();
        repeatCount = 0;
        continue;
      }

      const canRepeat = !plan.continues && (repeatCount += 1) <= MOVE_REPEATS_MAX;
      const renewed = canRepeat ? await renewMoves(transport, steps, changed, plan) : undefined;
      if (renewed !== undefined) {
        queue.splice(-1, 1, ...planOf(renewed, call).writes.toReversed());
        continue;
      }

      for (const step of changed) {
        leftOut.push(leaveOut(step, "changed", "has just changed"));
        failedMoves.add(step.movedKey);
      }
      const rest = steps.filter((step) => !changed.includes(step));
      queue.splice(-1, 1, ...(rest.length > 0 ? [rest] : []));
      if (!plan.continues) break;
    }
  } catch (thrown) {
    error = thrown as Error;
  }

  const created = done.filter(({ current }) => current === undefined);
  if (later && created[0]) {
    try {
      for (const step of await later.findDeleted(created)) {
        const deleted = `another client deleted ${step.kind} ${step.name} during the undo`;
        leftOut.push(unconfirmed(step, `${deleted}, and the undo brought it back`));
      }
    } catch (thrown) {
      error ??= thrown as Error;
      const { kind, name } = created[0];
      const others = created.length > 1 ? ` or ${countOf(created.length - 1, "other record")}` : "";
      const text = `the history could not be read to see whether another client deleted ${kind} ${name}${others} during the undo`;
      leftOut.push(unconfirmed(created[0], text));
    }
  }

  const unknown = isSent && mayHaveTakenEffect(error) ? (queue.pop() ?? []) : [];
  for (const step of unknown) leftOut.push(leaveOut(step, "unknown", "may or may not be changed"));
  for (const step of queue.toReversed().flat()) {
    leftOut.push(leaveOut(step, "not-written", `was not ${step.restored ? "written" : "deleted"}`));
  }
  const partial = done.length > 0 ? "partly-done" : "refused";
  const outcome = unknown.length > 0 ? "unknown" : leftOut.length === 0 ? "done" : partial;
  return { outcome, done, leftOut, error };
}

const unconfirmed = ({ kind, name }: Write, message: string): LeftOut => ({
  kind,
  name,
  reason: "unconfirmed",
  message,
});

/** @returns the steps whose records have changed: then none was made */
async function write(
  transport: Transport,
  steps: readonly Write[],
  { call }: Plan,
): Promise<readonly Write[]> {
  const send = steps[0]?.send;
  if (send === undefined) return await writeKeys(transport, steps, call);
  return (await send(transport, call)) ? [] : steps;
}

/**
 * Returns the steps of a write with the latest content of the keys that it moves, because moving a
 * newer value loses nothing. A key that has been deleted or has expired needs no move.
 *
 * @returns undefined if anything else has changed
 */
async function renewMoves(
  transport: Transport,
  steps: readonly Write[],
  changed: readonly Write[],
  { call }: Plan,
): Promise<readonly Write[] | undefined> {
  const isOriginal = ({ name, movedKey }: Write): boolean => name === movedKey;
  const targets = steps.filter((step) => !isOriginal(step));
  const hasTarget = ({ name }: Write): boolean => targets.some((one) => one.movedKey === name);
  if (!changed.every((step) => isOriginal(step) && hasTarget(step))) return undefined;

  const names = changed.map(({ name }) => name);
  const originals = await readKeys(transport, names, call);
  if ([...originals.values()].some(({ Session }) => Session)) return undefined;
  await requireNoHiddenExpiry(transport, names, call);

  return steps.flatMap((step) => {
    if (!names.includes(step.movedKey ?? "")) return [step];
    const original = originals.get(step.movedKey ?? "");
    if (original === undefined || isOriginal(step)) return [];
    const { restored, restoredFlags, restoredExpiresAt } = keyStep(step.name, undefined, original);
    return moveSteps({ ...step, restored, restoredFlags, restoredExpiresAt }, original);
  });
}

function mayHaveTakenEffect(error: Error | undefined): boolean {
  if (error instanceof NoAnswerError) return error.reason !== "unreachable";
  if (!(error instanceof ApiError)) return !(error instanceof RangeError);
  // Consul adds no warning to the error of a lost connection. A proxy responds with a status above
  // 501 if it has lost the agent's response.
  return error.mayHaveTakenEffect || error.reason === "connection-lost" || error.status > 501;
}
