/** The dialogs that copy, move and delete a folder of keys. */
import type { Client } from "@rollcall/client";
import { useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { client } from "../api/connection.ts";
import { useDraft } from "../api/draft.ts";
import { describeError } from "../api/errors.ts";
import { useLive } from "../api/live-query.ts";
import { done, resultOfPlan, revert, type Result } from "../api/result.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { asArguments, commandLine } from "../components/command-line.ts";
import { NameField } from "../components/confirm-button.tsx";
import { countOf } from "../components/count-of.ts";
import { Dialog } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { shownTarget } from "../components/first-step.tsx";
import { Command } from "../components/states.tsx";
import { hrefOf, open } from "../navigation/location.ts";
import { useUsage } from "../usage/read-usage.ts";
import { DEFAULT_PERIOD } from "../usage/usage.ts";
import { RecentUsers } from "../usage/used-by.tsx";
import { asFolder, nameProblem } from "./key-name.ts";
import { deleteFolder } from "./kv-changes.ts";

/**
 * The largest number of keys that need no confirmation. For more, the user types the name of the
 * folder.
 */
const UNCONFIRMED_MAX = 20;

type FolderDialogProps = Readonly<{ folder: string; close: () => void }>;

export function DeleteFolder({ folder, close }: FolderDialogProps) {
  const [typed, setTyped] = useState("");
  const { value: entries, error } = useLive(`delete ${folder}`, async (options) => {
    // A plain list of all keys would count as a use of each of them, and a list with a separator
    // does not. No key has this separator.
    const request = { ...options, path: folder, keys: true, separator: "\u{10FFFF}" };
    const answer = await client.peek().call("GET /v1/kv/:key", request);
    return { ...answer, value: (answer.value ?? []) as readonly string[] };
  });
  const record = { question: "key", name: folder } as const;
  const usage = useUsage({ ...record, period: DEFAULT_PERIOD });
  const count = entries?.length ?? 0;
  const isLoaded = entries !== undefined && usage !== undefined;
  const isConfirmed = isLoaded && (count <= UNCONFIRMED_MAX || typed === folder);

  const remove = useAction("delete-folder", {
    target: folder,
    job: `delete ${folder}`,
    run: (api) => deleteFolder(api, folder),
    onDone: close,
  });

  const exportLine = commandLine("kv export", asArguments(folder), shownTarget());
  const deleteLine = commandLine("kv delete", ["-recurse", ...asArguments(folder)], shownTarget());
  return (
    <Dialog title={`Delete ${folder}`} onClose={close}>
      <h2>
        Delete {folder} and {entries === undefined ? "its" : count} {count === 1 ? "key" : "keys"}?
      </h2>
      {error !== undefined && <p class="field-error">{describeError(error)}</p>}
      <RecentUsers {...record} usage={usage} />
      {count > UNCONFIRMED_MAX && <NameField name={folder} typed={typed} setTyped={setTyped} />}
      {/* Commands ignore a slash at the start, so they would delete other keys, or all keys. */}
      {!folder.startsWith("/") && <Command text={`${exportLine} > backup.json && ${deleteLine}`} />}
      <ActionProblem action={remove} />
      <p class="actions">
        <ActionButton action={remove} class="danger" disabled={!isConfirmed}>
          Delete {countOf(count, "key")}
        </ActionButton>
        <button type="button" onClick={close}>
          Cancel
        </button>
      </p>
    </Dialog>
  );
}

async function transfer(api: Client, isMove: boolean, from: string, to: string): Promise<Result> {
  const plan = await api.planner[isMove ? "planMove" : "planCopy"](from, to, { recurse: true });
  if (plan.steps.length === 0) return done(`${to} already has all keys of ${from}`);

  const result = await api.planner.apply(plan);
  // A key is moved once its original is deleted.
  const { length } = result.done.filter(({ name, movedKey = name }) => name === movedKey);
  const text = `${isMove ? "Moved" : "Copied"} ${countOf(length, "key")} from ${from} to ${to}`;
  return resultOfPlan(result, text, revert(result.done));
}

export function CopyFolder({ dc, folder, close }: FolderDialogProps & { readonly dc: string }) {
  const draft = useDraft(`copy-folder/${folder}`, { typed: folder });
  const target = asFolder(draft.value.typed);
  const problem = nameProblem(target);
  const isChosen = target !== "" && target !== folder && problem === "";
  const common = {
    target: folder,
    draft,
    onDone: (): void => {
      close();
      open(hrefOf({ name: "kv", dc, path: target }));
    },
  };
  const copy = useAction("copy-folder", {
    ...common,
    job: `copy ${folder}`,
    needs: isChosen ? [["key", target]] : [],
    run: (api) => transfer(api, false, folder, target),
  });
  const move = useAction("move-folder", {
    ...common,
    job: `move ${folder}`,
    needs: [["key", folder]],
    run: (api) => transfer(api, true, folder, target),
  });

  const isDisabled = !isChosen || copy.obstacle !== "" || copy.isBusy || move.isBusy;
  const cancel = (): void => {
    draft.discard();
    close();
  };
  return (
    <Dialog title={`Copy or move ${folder}`} onClose={close}>
      <h2>Copy or move {folder}</h2>
      <label>
        New folder
        <input autofocus autocomplete="off" spellcheck={false} {...draft.bind("typed")} />
      </label>
      <p>
        Keys keep their flags and expiry times, but not their locks. Existing keys are never
        overwritten.
      </p>
      <Findings texts={[problem, copy.obstacle]} />
      <ActionProblem action={copy} />
      <ActionProblem action={move} />
      <p class="actions">
        <ActionButton action={copy} class="primary" disabled={isDisabled}>
          Copy
        </ActionButton>
        <ActionButton action={move} disabled={isDisabled}>
          Move
        </ActionButton>
        <button type="button" onClick={cancel}>
          Cancel
        </button>
      </p>
    </Dialog>
  );
}
