/** Creates or edits a prepared query. */
import type { PreparedQuery } from "@rollcall/client";
import { overview } from "../api/catalog.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { ServiceNames } from "../components/service-names.tsx";
import { FailoverFields } from "./failover-fields.tsx";
import { labelOf } from "./query-draft.ts";
import { QueryForm, useQueryDraft } from "./query-form.tsx";

interface QueryDialogProps {
  readonly query?: PreparedQuery;
  readonly onSaved: (id: string) => void;
  readonly close: () => void;
}

export function QueryDialog({ query, onSaved, close }: QueryDialogProps) {
  const draft = useQueryDraft(query);
  const { stored, name, isOnlyPassing } = draft.value;
  const title = stored === undefined ? "New prepared query" : `Edit ${labelOf(stored)}`;
  const bind = (field: "name" | "service" | "tags" | "near" | "ttl") => ({
    ...draft.bind(field),
    autocomplete: "off",
    spellcheck: false,
  });

  return (
    <Dialog title={title} onClose={close}>
      <DialogHeading text={title} close={close} />
      <QueryForm {...{ draft, onSaved }} onCancel={close}>
        <div class="query-fields">
          <label>
            Name
            <input {...bind("name")} autofocus required={stored?.Name !== ""} />
          </label>
          <label>
            Service
            <input {...bind("service")} required list="query-services" />
          </label>
        </div>
        <ServiceNames id="query-services" names={[...(overview.value?.all.keys() ?? [])]} />
        {!!stored?.Name && stored.Name !== name && (
          <p class="finding">
            Callers that still use the name {stored.Name} will no longer reach this query.
          </p>
        )}
        <FailoverFields draft={draft} />
        <label>
          Required tags
          <input {...bind("tags")} placeholder="Optional, such as v2, !canary" />
        </label>
        <div class="query-fields">
          <label>
            Sort by distance from
            <input {...bind("near")} placeholder="A node, or _agent" />
          </label>
          <label>
            DNS TTL
            <input {...bind("ttl")} placeholder="For example, 10s" />
          </label>
        </div>
        <label class="check">
          <input
            type="checkbox"
            checked={isOnlyPassing}
            onChange={() => draft.set({ ...draft.value, isOnlyPassing: !isOnlyPassing })}
          />
          Skip instances with a warning
        </label>
      </QueryForm>
    </Dialog>
  );
}
