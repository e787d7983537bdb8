/**
 * The preview of an undo, or the reason why it is refused. The client makes the plan and the
 * writes.
 */
import type { UndoPlan } from "@rollcall/client";
import { useState } from "preact/hooks";
import { useWriteObstacle } from "../api/permission.ts";
import { client } from "../api/connection.ts";
import { reloadQueries, useLoaded } from "../api/live-query.ts";
import { setQueryValue } from "../navigation/location.ts";
import { shellWord } from "../components/command-line.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { countOf } from "../components/count-of.ts";
import { problemOf } from "../api/problem-of.ts";
import { writeNeedOf } from "./changes.ts";
import { planUndo } from "./undo-plan.ts";
import { ValueDiff } from "../values/value-view.tsx";
import { sayChanged } from "../components/messages.tsx";

const [SHOWN_MAX, OPEN_MAX] = [20, 3];
const close = (): void => setQueryValue("undo", "");

export function UndoDialog({
  index,
  folder,
}: Readonly<{ index: number; folder: string | undefined }>) {
  const api = client.value;
  const { value: plan, error } = useLoaded(
    () => planUndo(api.planner, index, folder),
    String(index),
  );
  const [state, setState] = useState<"ready" | "writing" | Error>("ready");
  const steps = plan?.steps ?? [];
  const leftOut = plan?.leftOut ?? [];
  const obstacle = useWriteObstacle(steps.map(({ kind, name }) => writeNeedOf(kind, name)));
  const object =
    steps.length === 1 ? steps[0]?.name : `${steps.length.toLocaleString("en")} records`;

  const undo = async (confirmed: UndoPlan): Promise<void> => {
    setState("writing");
    try {
      const result = await api.planner.apply(confirmed);
      const problem = problemOf(result);
      if (problem !== undefined) {
        throw new Error(`Reverted ${countOf(result.done.length, "record")}, but ${problem}`);
      }
      sayChanged(`Undid the change to ${object}`);
      close();
    } catch (failure) {
      setState(failure as Error);
    }
    reloadQueries();
  };

  const isSeries = plan !== undefined && plan.requests.length > 1;
  const command = isSeries ? `kv restore -recurse ${shellWord(folder ?? "")}` : `undo ${index}`;
  const failure = state instanceof Error ? state : error;
  const title =
    error !== undefined || (steps.length === 0 && leftOut.length > 0)
      ? "This change cannot be undone"
      : plan === undefined
        ? "Preparing the preview"
        : steps.length === 0
          ? "This change has already been undone"
          : `Undo the change to ${object}?`;

  return (
    <Dialog title="Undo" class={steps.length > 0 ? "wide" : ""} onClose={close}>
      <DialogHeading text={title} close={close} />
      {steps.length > 0 && (
        <div class="diff-list">
          {steps.slice(0, SHOWN_MAX).map((step) => (
            <Step key={step.name} step={step} isOpen={steps.length <= OPEN_MAX} />
          ))}
          {steps.length > SHOWN_MAX && (
            <p class="pad">
              And {(steps.length - SHOWN_MAX).toLocaleString("en")} more:{" "}
              <code>rollcall {command}</code> lists them all.
            </p>
          )}
        </div>
      )}
      <Findings texts={leftOut.slice(0, SHOWN_MAX).map(({ message }) => `Left out: ${message}.`)} />
      {failure !== undefined && (
        <p role="alert" class="field-error">
          {failure.message.charAt(0).toUpperCase() + failure.message.slice(1)}
        </p>
      )}
      {plan !== undefined && steps.length > 0 && (
        <>
          {["Undo never overwrites a later change.", ...plan.warnings].map((text) => (
            <p key={text} class="detail">
              {text}
            </p>
          ))}
          <Findings texts={[obstacle]} />
          <p class="actions">
            <button
              type="button"
              class="primary"
              disabled={state !== "ready" || obstacle !== ""}
              onClick={() => void undo(plan)}
            >
              Undo
            </button>
            <button type="button" onClick={close}>
              Cancel
            </button>
          </p>
        </>
      )}
    </Dialog>
  );
}

function Step({
  step,
  isOpen,
}: {
  readonly step: UndoPlan["steps"][number];
  readonly isOpen: boolean;
}) {
  const { kind, name, current, restored, currentFlags, restoredFlags } = step;
  const verb = restored === undefined ? "Delete" : current === undefined ? "Create" : "Change";
  return (
    <details open={isOpen}>
      <summary>
        {verb} {kind === "acl" ? "ACL" : kind.replace("-", " ")} <b>{name}</b>
        {currentFlags !== restoredFlags && `, flags ${currentFlags} → ${restoredFlags}`}
      </summary>
      <ValueDiff name={kind === "key" ? name : "this record"} before={current} after={restored} />
    </details>
  );
}
