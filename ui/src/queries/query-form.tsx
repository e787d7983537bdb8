/** The form that saves a prepared query. Queries are not in the history, so there is no Undo. */
import type { PreparedQuery } from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { client } from "../api/connection.ts";
import { reloadQueries } from "../api/live-query.ts";
import { useWriteObstacle } from "../api/permission.ts";
import { writeIfUnchanged } from "../api/write-if-unchanged.ts";
import { Findings } from "../components/findings.tsx";
import { sayChanged } from "../components/messages.tsx";
import { applyDraft, type QueryDraft } from "./query-draft.ts";
import "./queries.css";

interface QueryFormProps {
  /** The query from which the draft was made; undefined for a new one. */
  readonly stored: PreparedQuery | undefined;
  readonly draft: QueryDraft;
  readonly onSaved: (id: string) => void;
  readonly onCancel: () => void;
  /** The fields. */
  readonly children: ComponentChildren;
}

export function QueryForm({ stored, draft, onSaved, onCancel, children }: QueryFormProps) {
  const [state, setState] = useState<"ready" | "saving" | Error>("ready");
  const obstacle =
    useWriteObstacle(draft.name === "" ? [] : [["query", draft.name]]) ||
    (stored?.Token === "<hidden>"
      ? "This query has its own token, so editing it requires acl:write."
      : "");

  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setState("saving");
    try {
      const id = await saveQuery(stored, draft);
      reloadQueries();
      sayChanged(`${stored === undefined ? "Created" : "Saved"} prepared query ${draft.name}`);
      onSaved(id);
    } catch (error) {
      setState(error as Error);
    }
  };

  return (
    <form onSubmit={(event) => void submit(event)}>
      {children}
      <Findings texts={[obstacle]} />
      {state instanceof Error && (
        <p class="field-error" role="alert">
          {state.message}
        </p>
      )}
      <div class="actions">
        <button type="submit" class="primary" disabled={obstacle !== "" || state === "saving"}>
          {stored === undefined ? "Create query" : "Save"}
        </button>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
      </div>
    </form>
  );
}

/** Writes the query, and returns its ID. */
async function saveQuery(stored: PreparedQuery | undefined, draft: QueryDraft): Promise<string> {
  const { query } = client.peek();
  const next = applyDraft(stored, draft);
  if (stored === undefined) return await query.create(next);

  const conflict = "Someone else changed this query. Reopen the dialog to see their version.";
  if ((await query.get(stored.ID))?.ModifyIndex !== stored.ModifyIndex) throw new Error(conflict);
  await writeIfUnchanged(stored.ModifyIndex, conflict, (options) =>
    query.update(stored.ID, next, options),
  );
  return stored.ID;
}
