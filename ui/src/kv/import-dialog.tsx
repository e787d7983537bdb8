/** Exports a folder as a file, and imports such a file after a preview. */
import type { KeyContent, Plan, PlanStep } from "@rollcall/client";
import { useEffect, useState } from "preact/hooks";
import { agentSettings } from "../agent-settings.ts";
import { useAction } from "../api/action.ts";
import { client, consistency, datacenter } from "../api/connection.ts";
import { useDraft } from "../api/draft.ts";
import { describeError } from "../api/errors.ts";
import { readTree } from "../api/read-entries.ts";
import { resultOfPlan, revert } from "../api/result.ts";
import { token } from "../api/token.ts";
import { after, download } from "../browser.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { countOf } from "../components/count-of.ts";
import { Dialog } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { say } from "../components/messages.tsx";
import { momentOf } from "../components/time.ts";
import { ValueDiff } from "../values/value-view.tsx";
import { formatExport, parseExport } from "./export-format.ts";
import { asFolder, commonFolder, nameProblem } from "./key-name.ts";

const [SHOWN_MAX, OPEN_MAX] = [50, 3];
const TYPING_PAUSE_MS = 200;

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
    say(`Not exported: ${describeError(failure)}`, { isError: true });
  }
}

interface ImportForm {
  /** The keys of the chosen file. */
  readonly keys: readonly KeyContent[];
  readonly fileName: string;
  /** The folder that replaces the common folder of the keys. */
  readonly typed: string;
}

const NO_FILE: ImportForm = { keys: [], fileName: "", typed: "" };

/** @throws {Error} if a key would get a name that apps cannot read */
async function planImport({ keys, typed }: ImportForm): Promise<Plan> {
  const [source, target] = [commonFolder(keys), asFolder(typed)];
  const renamed = keys
    .map((key) => ({ ...key, Key: target + key.Key.slice(source.length) }))
    // The key of the folder itself has no name at the top level.
    .filter(({ Key, Value }) => Key !== "" || Value.length > 0);

  const wrong = renamed.find(({ Key }) => Key === "" || Key.startsWith("/"));
  const problem = nameProblem(wrong?.Key ?? target);
  if (problem !== "") throw new Error(`Can't import ${wrong?.Key ?? `into ${target}`}. ${problem}`);
  if (wrong) throw new Error(`${source} has a value, so it needs a folder.`);
  return await client.peek().planner.planWrite(renamed, { force: true });
}

/**
 * Returns the plan for the form as it is now: never that of an earlier file or folder.
 *
 * @param attempts the number of imports so far; each one outdates the plan
 */
function usePlan(form: ImportForm, attempts: number) {
  const [state, setState] = useState<{ form?: ImportForm; plan?: Plan; error?: unknown }>({});
  useEffect(() => {
    if (form.fileName === "") return undefined;
    let isCurrent = true;
    const cancel = after(TYPING_PAUSE_MS, () => {
      planImport(form).then(
        (plan) => isCurrent && setState({ form, plan }),
        (error: unknown) => isCurrent && setState({ form, error }),
      );
    });
    return () => {
      isCurrent = false;
      cancel();
    };
  }, [form, attempts]);
  return state.form === form ? state : {};
}

export function ImportDialog({ folder, close }: Readonly<{ folder: string; close: () => void }>) {
  const draft = useDraft<ImportForm>(`import/${folder}`, NO_FILE);
  const { keys, fileName } = draft.value;
  const [fileError, setFileError] = useState<unknown>(undefined);
  const [attempts, setAttempts] = useState(0);
  const { plan, error = fileError } = usePlan(draft.value, attempts);
  const changed = plan?.steps ?? [];
  const leftOut = plan?.leftOut.slice(0, SHOWN_MAX) ?? [];
  const notes = [
    ...(plan?.warnings ?? []),
    ...leftOut.map(({ message }) => `Left out: ${message}.`),
  ];

  const write = useAction("import-keys", {
    target: folder,
    job: `import ${fileName}`,
    needs: changed.map(({ name }) => ["key", name]),
    draft,
    run: async (api, previewed: Plan) => {
      const result = await api.planner.apply(previewed);
      setAttempts(attempts + 1);
      const text = `Imported ${countOf(result.done.length, "key")}`;
      return resultOfPlan(result, text, revert(result.done));
    },
    onDone: close,
  });

  const choose = async (file: File): Promise<void> => {
    const parsed = parseExport(await file.text());
    const source = commonFolder(parsed);
    const typed = source.startsWith(folder) ? source : folder;
    draft.set({ keys: parsed, fileName: file.name, typed });
  };
  const cancel = (): void => {
    draft.discard();
    close();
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
        onChange={({ currentTarget: { files } }) => {
          draft.discard();
          setFileError(undefined);
          if (files?.[0]) choose(files[0]).catch(setFileError);
        }}
      />
      {keys.length > 0 && (
        <label>
          Import {commonFolder(keys) || "the keys"} from {fileName} into
          <input
            autocomplete="off"
            spellcheck={false}
            placeholder="The top level"
            {...draft.bind("typed")}
          />
        </label>
      )}
      {changed.length > 0 && (
        <div class="diff-list">
          {changed.slice(0, SHOWN_MAX).map((step) => (
            <Step key={step.name} step={step} isOpen={changed.length <= OPEN_MAX} />
          ))}
        </div>
      )}
      {changed.length > SHOWN_MAX && <p>And {countOf(changed.length - SHOWN_MAX, "more key")}.</p>}
      {plan?.steps.length === 0 && notes.length === 0 && (
        <p role="status">All keys already have these values.</p>
      )}
      {error !== undefined && (
        <p role="alert" class="field-error">
          {describeError(error)}.
        </p>
      )}
      <Findings texts={[...notes, write.obstacle]} />
      <ActionProblem action={write} />
      <p class="actions">
        <ActionButton
          action={write}
          args={[plan as Plan]}
          class="primary"
          disabled={changed.length === 0}
        >
          Import {changed.length > 0 && countOf(changed.length, "key")}
        </ActionButton>
        <button type="button" onClick={cancel}>
          Cancel
        </button>
      </p>
    </Dialog>
  );
}

function Step({ step, isOpen }: Readonly<{ step: PlanStep; isOpen: boolean }>) {
  const { name, current, restored, currentFlags, restoredFlags, restoredExpiresAt } = step;
  const expiry = restoredExpiresAt ? `expires at ${momentOf(restoredExpiresAt)}` : "never expires";
  return (
    <details open={isOpen}>
      <summary>
        {current ? "Change" : "Create"} <b>{name}</b>
        {currentFlags !== restoredFlags && `, flags ${currentFlags} → ${restoredFlags}`}
        {step.currentExpiresAt !== restoredExpiresAt && `, ${expiry}`}
      </summary>
      <ValueDiff name={name} before={current} after={restored} />
    </details>
  );
}
