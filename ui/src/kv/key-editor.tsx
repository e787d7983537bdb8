/** The editor of an existing key. It is loaded on demand, like the text field that it imports. */
import type { KvEntry } from "@rollcall/client";
import { useAction } from "../api/action.ts";
import type { Edit } from "../editor/edit.ts";
import { TextEditor } from "../editor/text-editor.tsx";
import { encodeValue, useKeyDraft, versionOf } from "./key-edit.ts";
import { saveKey } from "./kv-changes.ts";
import { ValueField } from "./value-field.tsx";

interface KeyEditorProps {
  readonly name: string;
  readonly edit: Edit;
  /** Undefined if the key has been deleted. */
  readonly entry: KvEntry | undefined;
}

export function KeyEditor({ name, edit, entry }: KeyEditorProps) {
  const draft = useKeyDraft(name);
  const save = useAction("save-key", {
    target: name,
    job: `save ${name}`,
    needs: [["key", name]],
    draft,
    run: (api) => saveKey(api, name, encodeValue(edit), entry),
  });

  return (
    <TextEditor
      {...{ name, edit, save }}
      noun="key"
      current={entry && versionOf(entry)}
      setEdit={(next) => (next ? draft.set(next) : draft.discard())}
      Field={ValueField}
    />
  );
}
