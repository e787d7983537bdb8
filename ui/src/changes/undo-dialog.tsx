/**
 * The preview of an undo, or the reason why it is refused. The client makes the plan and the
 * writes.
 */
import { PlanError, UndoError, type Client, type UndoPlan } from "@rollcall/client";
import { useAction } from "../api/action.ts";
import { client, datacenter } from "../api/connection.ts";
import { describeError } from "../api/errors.ts";
import { useLoaded } from "../api/live-query.ts";
import { useWriteObstacle } from "../api/permission.ts";
import { resultOfPlan } from "../api/result.ts";
import { hrefOf, setQueryValue } from "../navigation/location.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { shellWord } from "../components/command-line.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { findEntryOwner } from "../mesh/entry-owner.ts";
import { writeNeedOf } from "./changes.ts";
import { describeSkipped, objectOf, planUndo } from "./undo-plan.ts";
import { ValueDiff } from "../values/value-view.tsx";

const [SHOWN_MAX, OPEN_MAX] = [20, 3];
const close = (): void => setQueryValue("undo", "");

type UndoDialogProps = Readonly<{ index: number; folder: string | undefined }>;

/** Returns the plan, or else the primary datacenter if the change is a copy of one made there. */
async function readPreview(api: Client, dc: string, { index, folder }: UndoDialogProps) {
  try {
    return { plan: await planUndo(api.planner, index, folder) };
  } catch (error) {
    if (!(error instanceof UndoError) || error.reason !== "secondary") throw error;
    return { owner: await findEntryOwner(api, dc) };
  }
}

function titleOf(plan: UndoPlan, hasStarted: boolean): string {
  if (plan.steps.length > 0) return `Undo the change to ${objectOf(plan)}?`;
  if (plan.leftOut.length + plan.skipped.length === 0) return "This change has already been undone";
  return `${hasStarted ? "The rest of this" : "This"} change cannot be undone`;
}

export function UndoDialog({ index, folder }: UndoDialogProps) {
  const dc = datacenter.value;
  const undo = useAction("undo-request", {
    target: String(index),
    job: "undo the change",
    onDone: close,
    async run({ planner }, confirmed: UndoPlan) {
      const text = `Undid the change to ${objectOf(confirmed)}`;
      const skipped = describeSkipped(confirmed);
      return resultOfPlan(await planner.apply(confirmed), skipped ? `${text}. ${skipped}` : text);
    },
  });
  // After a problem, a new plan has the rest of the job.
  const { value, error } = useLoaded(
    () => readPreview(client.peek(), dc, { index, folder }),
    `${index} ${undo.problem?.id}`,
  );
  const { plan, owner } = value ?? {};
  const { steps = [], leftOut = [], warnings = [] } = plan ?? {};
  const obstacle = useWriteObstacle(steps.map(({ kind, name }) => writeNeedOf(kind, name)));

  const isSeries = plan !== undefined && plan.requests.length > 1;
  const command = isSeries ? `kv restore -recurse ${shellWord(folder ?? "")}` : `undo ${index}`;
  const failure = error === undefined ? "" : describeError(error);
  const title =
    plan !== undefined
      ? titleOf(plan, undo.problem?.outcome === "partly-done")
      : owner !== undefined
        ? `Undo this change in ${owner}`
        : error === undefined
          ? "Preparing the preview"
          : error instanceof UndoError || error instanceof PlanError
            ? "This change cannot be undone"
            : "Can't prepare the preview";

  return (
    <Dialog title="Undo" class={steps.length > 0 ? "wide" : ""} onClose={close}>
      <DialogHeading text={title} close={close} />
      {owner !== undefined && (
        <p>
          {dc} copies its config entries and intentions from the primary datacenter. Open{" "}
          <a href={hrefOf({ name: "changes", dc: owner }, { kind: "config" })}>
            Changes in {owner}
          </a>
          .
        </p>
      )}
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
      <Findings
        texts={[
          plan ? describeSkipped(plan, SHOWN_MAX) : "",
          ...leftOut.slice(0, SHOWN_MAX).map(({ message }) => `Left out: ${message}.`),
          ...(steps.length > 0 ? [...warnings, obstacle] : []),
        ]}
      />
      {failure !== "" && (
        <p role="alert" class="field-error">
          {failure.charAt(0).toUpperCase() + failure.slice(1)}
        </p>
      )}
      <ActionProblem action={undo} />
      {plan !== undefined && steps.length > 0 && (
        <>
          <p class="detail">Undo never overwrites a later change.</p>
          <p class="actions">
            <ActionButton action={undo} args={[plan]} class="primary" disabled={obstacle !== ""}>
              {plan.skipped.length > 0 ? "Undo the rest" : "Undo"}
            </ActionButton>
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
