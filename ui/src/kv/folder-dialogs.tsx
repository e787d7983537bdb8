/** The dialogs that copy, move and delete a folder of keys. */
import { useState } from "preact/hooks";
import { Findings } from "../components/findings.tsx";
import { useWriteObstacle } from "../api/permission.ts";
import { asArguments, commandLine } from "../components/command-line.ts";
import { client } from "../api/connection.ts";
import { problemOf } from "../api/problem-of.ts";
import { undoOf } from "./kv-changes.ts";
import { sizeOf } from "../api/read-entries.ts";
import { useLive } from "../api/live-query.ts";
import { hrefOf, open } from "../navigation/location.ts";
import { useUsage } from "../usage/read-usage.ts";
import { DEFAULT_PERIOD } from "../usage/usage.ts";
import { NameField } from "../components/confirm-button.tsx";
import { countOf } from "../components/count-of.ts";
import { Dialog } from "../components/dialog.tsx";
import { shownTarget } from "../components/first-step.tsx";
import { say, sayChanged } from "../components/messages.tsx";
import { Command } from "../components/states.tsx";
import { RecentUsers } from "../usage/used-by.tsx";

/**
 * The largest number of keys that need no confirmation. For more, the user types the name of the
 * folder.
 */
const UNCONFIRMED_MAX = 20;
/** The values stay in this tab for Undo, up to this size. */
const UNDO_MAX_BYTES = 10 * 1024 * 1024;

export function DeleteFolder({
  folder,
  close,
}: {
  readonly folder: string;
  readonly close: () => void;
}) {
  const [typed, setTyped] = useState("");
  const api = client.value;
  const { value: entries, error } = useLive(`delete ${folder}`, async (options) => {
    // A plain list of all keys would count as a use of each of them, and a list with a separator
    // does not. No key has this separator.
    const request = { ...options, path: folder, keys: true, separator: "\u{10FFFF}" };
    const answer = await api.call("GET /v1/kv/:key", request);
    return { ...answer, value: (answer.value ?? []) as readonly string[] };
  });
  const record = { question: "key", name: folder } as const;
  const usage = useUsage({ ...record, period: DEFAULT_PERIOD });
  const count = entries?.length ?? 0;
  const isLoaded = entries !== undefined && usage !== undefined;
  const isConfirmed = isLoaded && (count <= UNCONFIRMED_MAX || typed === folder);

  const remove = async (): Promise<void> => {
    try {
      const before = await api.kv.list(folder);
      const sizeBytes = sizeOf(before);
      if (sizeBytes > UNDO_MAX_BYTES) {
        say(
          `This folder holds ${Math.round(sizeBytes / 1e6)} MB, too much for Undo. Use the CLI to export and delete it.`,
          { isError: true },
        );
        return;
      }
      await api.kv.deleteTree(folder);
      const changes = before.map((entry) => ({ before: entry, after: undefined }));
      sayChanged(`Deleted ${folder} with ${countOf(before.length, "key")}`, undoOf(api, changes));
      close();
    } catch (failure) {
      say((failure as Error).message, { isError: true });
    }
  };

  const exportLine = commandLine("kv export", asArguments(folder), shownTarget());
  const deleteLine = commandLine("kv delete", ["-recurse", ...asArguments(folder)], shownTarget());
  return (
    <Dialog title={`Delete ${folder}`} onClose={close}>
      <h2>
        Delete {folder} and {entries === undefined ? "its" : count} {count === 1 ? "key" : "keys"}?
      </h2>
      {error !== undefined && <p class="field-error">{error.message}</p>}
      <RecentUsers {...record} usage={usage} />
      {count > UNCONFIRMED_MAX && <NameField name={folder} typed={typed} setTyped={setTyped} />}
      {/* Commands ignore a slash at the start, so they would delete other keys, or all keys. */}
      {!folder.startsWith("/") && <Command text={`${exportLine} > backup.json && ${deleteLine}`} />}
      <p class="actions">
        <button type="button" class="danger" disabled={!isConfirmed} onClick={() => void remove()}>
          Delete {countOf(count, "key")}
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
      </p>
    </Dialog>
  );
}

interface CopyFolderProps {
  readonly dc: string;
  readonly folder: string;
  readonly close: () => void;
}

export function CopyFolder({ dc, folder, close }: CopyFolderProps) {
  const [typed, setTyped] = useState(folder);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState("");
  const target = typed === "" || typed.endsWith("/") ? typed : `${typed}/`;
  const isChosen = target !== "" && target !== folder;
  const copyObstacle = useWriteObstacle(isChosen ? [["key", target]] : []);
  const moveObstacle = useWriteObstacle([["key", folder]]);

  const run = async (isMove: boolean): Promise<void> => {
    const api = client.peek();
    setBusy(true);
    try {
      const planning = api.planner[isMove ? "planMove" : "planCopy"](folder, target, {
        recurse: true,
      });
      const result = await api.planner.apply(await planning);
      // A key is moved once its original is deleted.
      const { length } = result.done.filter(({ name, movedKey = name }) => name === movedKey);
      const progress = `${isMove ? "Moved" : "Copied"} ${countOf(length, "key")} from ${folder} to ${target}`;
      const problem = problemOf(result);
      if (problem === undefined || length > 0) sayChanged(progress, undoOf(api, result.done));

      if (problem === undefined) {
        close();
        open(hrefOf({ name: "kv", dc, path: target }));
      } else setError(`${progress}, then stopped: ${problem}`);
    } catch (failure) {
      setError(`Nothing was changed: ${(failure as Error).message}`);
    }
    setBusy(false);
  };

  const isDisabled = isBusy || !isChosen || copyObstacle !== "";
  return (
    <Dialog title={`Copy or move ${folder}`} onClose={close}>
      <h2>Copy or move {folder}</h2>
      <label>
        New folder
        <input
          autofocus
          autocomplete="off"
          spellcheck={false}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <p>
        Keys keep their flags and expiry times, but not their locks. Existing keys are never
        overwritten.
      </p>
      <Findings texts={[copyObstacle]} />
      {error !== "" && (
        <p class="field-error" role="alert">
          {error}
        </p>
      )}
      <p class="actions">
        <button type="button" class="primary" disabled={isDisabled} onClick={() => void run(false)}>
          Copy
        </button>
        <button
          type="button"
          disabled={isDisabled || moveObstacle !== ""}
          title={moveObstacle}
          onClick={() => void run(true)}
        >
          Move
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
      </p>
    </Dialog>
  );
}
