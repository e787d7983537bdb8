/** Exports a folder as a file, and imports such a file after a preview. */
import type { KvEntry } from "@rollcall/client";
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
import { formatExport, parseExport, type ExportedKey } from "./export-format.ts";
import { deleteKeys, putKeys, type KeyRecord } from "./kv-changes.ts";
import { readEntries, readTree } from "../api/read-entries.ts";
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

interface ImportPlan {
  /** The file's keys that are new or different. */
  readonly changed: readonly ExportedKey[];
  readonly stored: ReadonlyMap<string, KvEntry>;
}

async function planImport(file: File, folder: string): Promise<ImportPlan> {
  const keys = parseExport(await file.text());
  const outside = keys.find(({ Key }) => !Key.startsWith(folder));
  if (outside !== undefined) {
    throw new Error(`${outside.Key} is outside ${folder}. Import this file from a parent folder.`);
  }

  const stored = await readEntries(keys.map(({ Key }) => Key));
  const changed = keys.filter(({ Key, Value, exactFlags }) => {
    const old = stored.get(Key);
    return old?.exactFlags !== exactFlags || old.Value.join() !== Value.join();
  });
  return { changed, stored };
}

/** Writes the keys that have not changed since the preview, and offers to undo that. */
async function runImport({ changed, stored }: ImportPlan): Promise<void> {
  const api = client.peek();
  const planned = changed.map((one) => ({
    ...one,
    ModifyIndex: stored.get(one.Key)?.ModifyIndex ?? 0,
  }));
  const written: KeyRecord[] = [];

  const undo = async (): Promise<void> => {
    const replaced = written.flatMap(({ Key, ModifyIndex }) => {
      const old = stored.get(Key);
      return old ? [{ Key, ModifyIndex, Value: old.Value, exactFlags: old.exactFlags }] : [];
    });
    const restored = await putKeys(api, replaced);
    const deleted = await deleteKeys(
      api,
      written.filter(({ Key }) => !stored.has(Key)),
    );
    const keptCount = written.length - restored.length - deleted.length;
    if (keptCount > 0) throw new Error(`${countOf(keptCount, "key")} changed after the import`);
  };

  try {
    await putKeys(api, planned, written);
  } catch (cause) {
    const progress = `${written.length} of ${countOf(planned.length, "key")}`;
    throw new Error(`Stopped after ${progress}: ${(cause as Error).message}`, { cause });
  } finally {
    if (written.length > 0) sayChanged(`Imported ${countOf(written.length, "key")}`, undo);
    reloadQueries();
  }

  if (written.length < changed.length) {
    throw new Error(
      `Skipped ${countOf(changed.length - written.length, "key")} that changed after the preview or that your token can't write.`,
    );
  }
}

export function ImportDialog({ folder, close }: Readonly<{ folder: string; close: () => void }>) {
  const [{ plan, problem, isBusy }, setState] = useState<{
    plan?: ImportPlan;
    problem?: string;
    isBusy?: boolean;
  }>({});
  const changed = plan?.changed ?? [];
  const obstacle = useWriteObstacle(changed.map(({ Key }) => ["key", Key]));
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
          {changed.slice(0, SHOWN_MAX).map(({ Key, Value }) => (
            <details key={Key} open={changed.length <= OPEN_MAX}>
              <summary>
                {plan?.stored.has(Key) ? "Change" : "Create"} <b>{Key}</b>
              </summary>
              <ValueDiff name={Key} before={plan?.stored.get(Key)?.Value} after={Value} />
            </details>
          ))}
        </div>
      )}
      {changed.length > SHOWN_MAX && <p>And {countOf(changed.length - SHOWN_MAX, "more key")}.</p>}
      {plan?.changed.length === 0 && <p role="status">All keys already have these values.</p>}
      {problem && (
        <p role="alert" class="field-error">
          {problem}
        </p>
      )}
      <Findings texts={[obstacle]} />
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
