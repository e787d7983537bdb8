/** Exports a folder as a file, and imports such a file after a preview. */
import type { Plan } from "@rollcall/client";
import { useState } from "preact/hooks";
import { Findings } from "../components/findings.tsx";
import { useWriteObstacle } from "../api/permission.ts";
import { agentSettings } from "../agent-settings.ts";
import { client, consistency, datacenter } from "../api/connection.ts";
import { reloadQueries } from "../api/live-query.ts";
import { token } from "../api/token.ts";
import { download } from "../browser.ts";
import { countOf } from "../components/count-of.ts";
import { Dialog } from "../components/dialog.tsx";
import { say, sayChanged } from "../components/messages.tsx";
import { formatExport, parseExport } from "./export-format.ts";
import { problemOf } from "../api/problem-of.ts";
import { undoOf } from "./kv-changes.ts";
import { readTree } from "../api/read-entries.ts";
import { ValueDiff } from "../values/value-view.tsx";

const [SHOWN_MAX, OPEN_MAX] = [50, 3];

export async function exportFolder(folder: string): Promise<void> {
  try {
    const { entries, isPartial } = await readTree(folder, { consistency: consistency.peek() });
    if (isPartial) throw new Error("your token can't read all keys in this folder");
    const name = [datacenter.peek(), ...folder.split("/")].filter(Boolean).join("-");
    download(`${name}.json`, new Blob([formatExport(entries)]));
    // Agents don't tell anonymous callers that keys were left out.
    if (agentSettings.hasAcls && token.peek() === "") {
      say("Exported only the keys visible without logging in");
    }
  } catch (failure) {
    say(`Not exported: ${(failure as Error).message}`, { isError: true });
  }
}

async function planImport(file: File, folder: string): Promise<Plan> {
  const keys = parseExport(await file.text());
  const outside = keys.find(({ Key }) => !Key.startsWith(folder));
  if (outside !== undefined) {
    throw new Error(`${outside.Key} is outside ${folder}. Import this file from a parent folder.`);
  }

  return await client.peek().planner.planWrite(keys, { force: true });
}

/** Writes the keys that have not changed since the preview, and offers to undo that. */
async function runImport(plan: Plan): Promise<void> {
  const api = client.peek();
  const result = await api.planner.apply(plan);
  const { done } = result;
  if (done.length > 0) sayChanged(`Imported ${countOf(done.length, "key")}`, undoOf(api, done));
  reloadQueries();

  const problem = problemOf(result);
  if (problem === undefined) return;
  throw new Error(
    `Imported only ${done.length} of ${countOf(plan.steps.length, "key")}: ${problem}`,
  );
}

export function ImportDialog({ folder, close }: Readonly<{ folder: string; close: () => void }>) {
  const [{ plan, problem, isBusy }, setState] = useState<{
    plan?: Plan;
    problem?: string;
    isBusy?: boolean;
  }>({});
  const changed = plan?.steps ?? [];
  const obstacle = useWriteObstacle(changed.map(({ name }) => ["key", name]));
  const fail = ({ message }: Error): void => setState({ problem: message });

  const choose = (file: File | undefined): void => {
    setState({});
    if (file) planImport(file, folder).then((made) => setState({ plan: made }), fail);
  };
  const confirm = (): void => {
    if (plan === undefined) return;
    setState({ plan, isBusy: true });
    runImport(plan).then(close, fail);
  };

  return (
    <Dialog title="Import keys" class="wide" onClose={close}>
      <h2>Import keys</h2>
      <p class="detail">
        Choose a file from Export or <code>rollcall kv export</code>. Keys that aren't in the file
        are left unchanged.
      </p>
      <input
        type="file"
        class="import-file"
        aria-label="File"
        accept=".json"
        onChange={(event) => choose(event.currentTarget.files?.[0])}
      />
      {changed.length > 0 && (
        <div class="diff-list">
          {changed.slice(0, SHOWN_MAX).map(({ name, current, restored }) => (
            <details key={name} open={changed.length <= OPEN_MAX}>
              <summary>
                {current ? "Change" : "Create"} <b>{name}</b>
              </summary>
              <ValueDiff name={name} before={current} after={restored} />
            </details>
          ))}
        </div>
      )}
      {changed.length > SHOWN_MAX && <p>And {countOf(changed.length - SHOWN_MAX, "more key")}.</p>}
      {plan?.steps.length === 0 && plan.warnings.length === 0 && (
        <p role="status">All keys already have these values.</p>
      )}
      {problem && (
        <p role="alert" class="field-error">
          {problem}
        </p>
      )}
      <Findings texts={[...(plan?.warnings ?? []), obstacle]} />
      <p class="actions">
        <button
          type="button"
          class="primary"
          disabled={changed.length === 0 || isBusy || obstacle !== ""}
          onClick={confirm}
        >
          Import {changed.length > 0 && countOf(changed.length, "key")}
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
      </p>
    </Dialog>
  );
}
