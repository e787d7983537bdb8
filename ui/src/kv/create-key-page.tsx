/** Creates a key, or a folder if the name ends with a slash. */
import { useState } from "preact/hooks";
import { useWriteObstacle } from "../api/permission.ts";
import { client } from "../api/connection.ts";
import { saveKey, undoOf } from "./kv-changes.ts";
import { syntaxOf } from "../editor/kv-value.ts";
import { hrefOf, open, queryValue } from "../navigation/location.ts";
import { CodeEditor, syntaxWarning } from "../editor/code-editor.tsx";
import { Dialog } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { say, sayChanged } from "../components/messages.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { SaveButtons } from "../editor/text-editor.tsx";
import type { Page } from "../navigation/routes.ts";

export function CreateKeyPage({ page }: { readonly page: Extract<Page, { name: "create-key" }> }) {
  const { dc, folder } = page;
  const [key, setKey] = useState(folder + queryValue("name"));
  const [value, setValue] = useState("");
  const [warning, setWarning] = useState("");
  const syntax = syntaxOf(key, value, "");
  const obstacle = useWriteObstacle(key === folder ? [] : [["key", key]]);

  const create = async (): Promise<void> => {
    setWarning("");
    const api = client.peek();
    try {
      if (!(await saveKey(api, key, value, undefined))) {
        say(`${key} already exists`, { isError: true });
        return;
      }
      const created = await api.kv.get(key);
      sayChanged(`Created ${key}`, created && undoOf(api, [{ before: undefined, after: created }]));
      open(hrefOf({ name: "kv", dc, path: key }));
    } catch (error) {
      say(`Not created: ${(error as Error).message}`, { isError: true });
    }
  };

  return (
    <>
      <PageHeader title="New key" detail="Each slash in the name creates a folder." />
      <form
        class="card form-card"
        onSubmit={(event) => {
          event.preventDefault();
          const found = syntaxWarning(value, syntax);
          if (found === "") void create();
          else setWarning(found);
        }}
      >
        <label>
          Name
          <input
            required
            autofocus
            autocomplete="off"
            spellcheck={false}
            value={key}
            onInput={(event) => setKey(event.currentTarget.value)}
          />
        </label>
        <div class="code-field">
          <span aria-hidden="true">Value</span>
          <CodeEditor text={value} syntax={syntax} onInput={setValue} />
        </div>
        <Findings texts={[obstacle]} />
        <p class="actions">
          <button type="submit" class="primary" disabled={obstacle !== ""} title={obstacle}>
            Create
          </button>
          <a class="button" href={hrefOf({ name: "kv", dc, path: folder })}>
            Cancel
          </a>
        </p>
      </form>
      {warning !== "" && (
        <Dialog title={`Create ${key}`} onClose={() => setWarning("")}>
          <h2>Create {key}?</h2>
          <p class="warning syntax-fault">{warning}</p>
          <SaveButtons isBroken save={() => void create()} cancel={() => setWarning("")} />
        </Dialog>
      )}
    </>
  );
}
