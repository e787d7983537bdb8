/** The form that saves a prepared query. */
import type { PreparedQuery } from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { datacenter } from "../api/connection.ts";
import { useDraft, type FormDraft } from "../api/draft.ts";
import { prepareUndo } from "../api/prepare-undo.ts";
import { done, refused } from "../api/result.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { Findings } from "../components/findings.tsx";
import { applyDraft, draftOf, validateDraft, type QueryDraft } from "./query-draft.ts";
import { writeQuery } from "./query-writes.ts";
import "./queries.css";

/** `stored` is the version from which the draft was made; undefined for a new query. */
type QueryEdit = QueryDraft & { readonly stored: PreparedQuery | undefined };

/** Returns the draft of a stored query, or of a new one for a service. */
export function useQueryDraft(query: PreparedQuery | undefined, service = "") {
  // Keeps the version that the user saw, so that saving detects a later change.
  const [initial] = useState<QueryEdit>({ ...draftOf(query, service), stored: query });
  return useDraft(`query/${query?.ID ?? `new/${service}`}`, initial);
}

interface QueryFormProps {
  readonly draft: FormDraft<QueryEdit>;
  /** Whether a new query is useless without failover. */
  readonly needsTarget?: boolean;
  readonly onSaved: (id: string) => void;
  readonly onCancel: () => void;
  /** The fields. */
  readonly children: ComponentChildren;
}

const CONFLICT = "someone else changed this query. Select Cancel, and edit their version";

export function QueryForm({ draft, needsTarget, onSaved, onCancel, children }: QueryFormProps) {
  const { stored, targets, nearestCount } = draft.value;
  const name = draft.value.name.trim();
  const dc = datacenter.value;
  const savedId = useRef("");

  const save = useAction("save-query", {
    target: stored?.ID ?? "",
    job: `${stored === undefined ? "create" : "save"} the query`,
    needs: name === "" ? [] : [["query", name]],
    draft,
    onDone: () => onSaved(savedId.current),
    async run(api) {
      if (needsTarget && stored === undefined && targets.length + nearestCount === 0) {
        return refused("add at least one failover target");
      }
      const fault = validateDraft(stored, draft.value);
      if (fault !== undefined) return refused(fault);

      const next = applyDraft(stored, draft.value);
      const findUndo = await prepareUndo(api, dc);
      const id = stored?.ID ?? (await api.query.create(next));
      if (stored !== undefined) {
        await writeQuery(api, stored, CONFLICT, (options) => api.query.update(id, next, options));
      }
      savedId.current = id;
      const text = `${stored === undefined ? "Created" : "Saved"} prepared query ${name || id}`;
      return done(text, await findUndo?.("query", id));
    },
  });
  const obstacle =
    save.obstacle ||
    (stored?.Token === "<hidden>"
      ? "This query has its own token, so editing it requires acl:write."
      : "");
  const cancel = (): void => {
    draft.discard();
    onCancel();
  };

  return (
    <form onSubmit={save.submit}>
      {children}
      <Findings texts={[obstacle]} />
      <ActionProblem action={save} />
      <div class="actions">
        <ActionButton action={save} type="submit" class="primary" disabled={obstacle !== ""}>
          {stored === undefined ? "Create query" : "Save"}
        </ActionButton>
        <button type="button" onClick={cancel}>
          Cancel
        </button>
      </div>
    </form>
  );
}
