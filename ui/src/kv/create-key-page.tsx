/** Creates a key, or a folder if the name ends with a slash. */
import { useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { useDraft } from "../api/draft.ts";
import { isFolder } from "../api/read-entries.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { Findings } from "../components/findings.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { syntaxWarning } from "../editor/code-editor.tsx";
import type { Content } from "../editor/edit.ts";
import { syntaxOf } from "../editor/kv-value.ts";
import { Review } from "../editor/text-editor.tsx";
import { hrefOf, open, queryValue } from "../navigation/location.ts";
import type { Page } from "../navigation/routes.ts";
import { encodeValue } from "./key-edit.ts";
import { nameProblem } from "./key-name.ts";
import { saveKey } from "./kv-changes.ts";
import { ValueField } from "./value-field.tsx";

const FOLDER_VALUE =
  "A name that ends with a slash creates a folder, which has no value. Add the key's name.";

export function CreateKeyPage({ page }: { readonly page: Extract<Page, { name: "create-key" }> }) {
  const { dc, folder } = page;
  const suggested = folder + queryValue("name");
  const draft = useDraft<{ key: string; content: Content }>(`new-key/${suggested}`, {
    key: suggested,
    content: { text: "" },
  });
  const { key, content } = draft.value;
  const [warning, setWarning] = useState("");
  const syntax = content.bytes ? undefined : syntaxOf(key, content.text, "");
  const hasValue = content.text !== "" || content.bytes !== undefined;
  const problem = nameProblem(key) || (key !== "" && isFolder(key) && hasValue ? FOLDER_VALUE : "");

  const create = useAction("create-key", {
    target: suggested,
    job: `create ${key}`,
    needs: key === folder ? [] : [["key", key]],
    draft,
    run: (api) => saveKey(api, key, encodeValue(content), undefined),
    onDone: () => open(hrefOf({ name: "kv", dc, path: key })),
  });

  return (
    <>
      <PageHeader title="New key" detail="Each slash in the name creates a folder." />
      <form
        class="card form-card"
        onSubmit={(event) => {
          event.preventDefault();
          const found = syntaxWarning(content.text, syntax);
          if (found === "") create.start();
          else setWarning(found);
        }}
      >
        <label>
          Name
          <input required autofocus autocomplete="off" spellcheck={false} {...draft.bind("key")} />
        </label>
        <ValueField
          {...{ content, syntax }}
          onInput={(typed) => draft.set({ ...draft.value, content: typed })}
        />
        <Findings texts={[problem, create.obstacle]} />
        <ActionProblem action={create} />
        <p class="actions">
          <ActionButton action={create} type="submit" class="primary" disabled={problem !== ""}>
            Create
          </ActionButton>
          <a
            class="button"
            href={hrefOf({ name: "kv", dc, path: folder })}
            onClick={() => draft.discard()}
          >
            Cancel
          </a>
        </p>
      </form>
      {warning !== "" && (
        <Review
          title={`Create ${key}`}
          warnings={[warning]}
          save={create}
          close={() => setWarning("")}
        />
      )}
    </>
  );
}
