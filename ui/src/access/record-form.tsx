/** The form of a token, policy, role or auth method. It shows the diff before each save. */
import { useMemo, useState } from "preact/hooks";
import { useAction, type Action } from "../api/action.ts";
import { datacenter } from "../api/connection.ts";
import { dismiss } from "../api/messages.ts";
import { done } from "../api/result.ts";
import { hrefOf, open, urlOf } from "../navigation/location.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { Dialog } from "../components/dialog.tsx";
import { CodeEditor, FindingList, syntaxWarning } from "../editor/code-editor.tsx";
import { DiffView } from "../editor/diff-view.tsx";
import { saveRecord, type OpenedRecord } from "./access-requests.ts";
import {
  ACCESS_FIELDS,
  draftOfRecord,
  draftText,
  fieldsOfDraft,
  FIELDS_OF,
  idOf,
  listFault,
  nameOf,
  SINGULAR,
  versionOf,
  type AccessDraft,
  type AccessRecord,
} from "./access.ts";
import { exampleConfig } from "./auth-config.ts";
import type { RecordChange } from "./impact.ts";
import { ImpactView, useImpact } from "./impact-view.tsx";
import { LinkList } from "./link-list.tsx";
import { useRecordDraft, type TokenScope } from "./record-draft.ts";
import {
  faultOfRefusal,
  findIneffectiveDenials,
  findRuleFaults,
  findRuleRisks,
  type RuleFault,
} from "../../../src/status/index.ts";

/** The lifetimes of a new token, as the API writes them. */
const LIFETIMES: Readonly<Record<string, string>> = {
  "": "never",
  "1h": "in 1 hour",
  "8h": "in 8 hours",
  "24h": "in 1 day",
  "168h": "in 7 days",
  "720h": "in 30 days",
  "2160h": "in 90 days",
  "8760h": "in 1 year",
};

const exampleOf = (type: string): string => exampleConfig(type, urlOf("oidc/callback"));

interface RecordFormProps {
  readonly opened: OpenedRecord;
  readonly ownId: string;
  /** Why the form is read-only, or "". */
  readonly obstacle: string;
}

/** Returns the faults of edited rules. A deny rule without effect is refused, not only marked. */
function faultsOfDraft(rules: string): readonly RuleFault[] {
  const denials = findIneffectiveDenials(rules);
  const refused = new Set(denials.map(({ range }) => range?.[0]));
  const others = [...findRuleFaults(rules), ...findRuleRisks(rules)];
  return [...denials, ...others.filter(({ range }) => !refused.has(range?.[0]))];
}

export function RecordForm({ opened, ownId, obstacle }: RecordFormProps) {
  const { dc, kind, id, record } = opened;
  const noun = SINGULAR[kind];
  const isNew = id === "";
  const isReadOnly = obstacle !== "";
  const draft = useRecordDraft(kind, id, record);
  const { edits, scope, base } = draft.value;
  const saved = draftOfRecord(record);
  const untouched = { ...saved, ...(isNew && { config: exampleOf(edits.type ?? saved.type) }) };
  const edited = { ...untouched, ...edits };
  const [isReviewing, setReviewing] = useState(false);
  const [problem, setProblem] = useState("");

  // The edits are compared with the version that the user sees. In `current`, a renamed policy
  // would look like an edit, which would attach the policy that now has the old name.
  const apply = (current: AccessRecord) =>
    ({
      ...current,
      ...fieldsOfDraft(kind, edited, isNew ? undefined : record),
      ...(scope.isLocal && { Local: true }),
      ...(scope.lifetime !== "" && { ExpirationTTL: scope.lifetime }),
    }) as AccessRecord;
  let stored = record;
  const save = useAction("save-acl-record", {
    target: `${kind}/${id}`,
    job: isNew ? `create the ${noun}` : `save ${noun} ${nameOf(record)}`,
    draft,
    async run(api) {
      const { written, note } = await saveRecord(api, opened, apply).finally(() =>
        setReviewing(false),
      );
      stored = written;
      return done(`Saved ${noun} ${nameOf(written)}${note}`);
    },
    onDone: () =>
      isNew
        ? open(hrefOf({ name: "access-record", dc, kind, id: idOf(stored) }))
        : opened.show(stored),
  });

  const failure = save.problem?.error;
  const faults = useMemo(() => {
    const refusal = failure instanceof Error && faultOfRefusal(failure.message);
    if (refusal) return [refusal];
    return isReadOnly ? findRuleFaults(edited.rules) : faultsOfDraft(edited.rules);
  }, [edited.rules, failure, isReadOnly]);

  const change = (field: keyof AccessDraft, value: string): void => {
    const { [field]: _, ...others } = edits;
    const changed = value === untouched[field] ? others : { ...others, [field]: value };
    const isReverted = Object.keys(changed).length === 0;
    draft.set({ edits: changed, scope, base: isReverted ? versionOf(record) : base });
    setProblem("");
    // A warning that the record may exist already must outlast the next keystroke.
    if (save.problem?.outcome === "refused") dismiss(save.problem);
  };

  const review = (event: SubmitEvent): void => {
    event.preventDefault();
    const fault = faults.find(({ isRefused }) => isRefused);
    const error = fault
      ? `fix line ${fault.line} first.`
      : syntaxWarning(edited.config, "JSON") || listFault({ ...draftOfRecord({}), ...edits });
    setProblem(error);
    setReviewing(error === "");
  };

  const before = draftText(kind, untouched);
  const after = [
    draftText(kind, edited),
    ...(scope.lifetime === "" ? [] : [`Expires: ${LIFETIMES[scope.lifetime]}`]),
    ...(scope.isLocal ? [`Valid only in ${dc}`] : []),
  ].join("\n");
  const isFixed = (field: string): boolean =>
    kind === "auth-methods" && !isNew && (field === "name" || field === "type");

  return (
    <form class="card form-card" autocomplete="off" onSubmit={review}>
      {FIELDS_OF[kind]
        .filter((field) => !isFixed(field))
        .map((field) => (
          <Field
            key={field}
            {...{ field, faults, isReadOnly }}
            value={edited[field]}
            change={(value) => change(field, value)}
          />
        ))}
      {isNew && kind === "tokens" && (
        <ScopeFields scope={scope} change={(to) => draft.set({ ...draft.value, scope: to })} />
      )}
      {problem !== "" && (
        <p class="field-error" role="alert">
          Not saved: {problem}
        </p>
      )}
      <ActionProblem action={save} />
      {base !== versionOf(record) && before !== after && (
        <p class="finding">
          Someone else changed this {noun} while you were editing it. Your edits are still here, and
          the review shows what they would replace.
        </p>
      )}
      <p class="actions">
        {isReadOnly ? (
          <span class="detail">{obstacle}</span>
        ) : (
          <button
            type="submit"
            class="primary"
            disabled={before === after || save.obstacle !== ""}
            title={save.obstacle}
          >
            Review
          </button>
        )}
        {draft.isChanged && (
          <button type="button" onClick={draft.discard}>
            Discard changes
          </button>
        )}
      </p>
      {isReviewing && (
        <Review
          {...{ after, faults, save }}
          change={{ kind, id, ownId, before: saved, after: edited }}
          before={isNew ? "" : before}
          close={() => setReviewing(false)}
        />
      )}
    </form>
  );
}

interface ReviewProps {
  readonly change: RecordChange;
  readonly before: string;
  readonly after: string;
  readonly faults: readonly RuleFault[];
  readonly save: Action;
  readonly close: () => void;
}

function Review({ change, before, after, faults, save, close }: ReviewProps) {
  const isNew = change.id === "";
  const verb = isNew ? "Create" : "Save";
  const impact = useImpact(isNew ? undefined : change);

  return (
    <Dialog title={verb} onClose={close} class="wide">
      <h2>
        {verb} this {SINGULAR[change.kind]}?
      </h2>
      <DiffView before={before} after={after} />
      <FindingList findings={faults} />
      <ImpactView {...impact} />
      <p class="actions">
        <ActionButton action={save} class="primary" disabled={impact.isLoading}>
          {verb}
        </ActionButton>
        <button type="button" autofocus onClick={close}>
          Keep editing
        </button>
      </p>
    </Dialog>
  );
}

interface FieldProps {
  readonly field: keyof AccessDraft;
  readonly value: string;
  readonly faults: readonly RuleFault[];
  readonly isReadOnly: boolean;
  readonly change: (value: string) => void;
}

function Field({ field, value, faults, isReadOnly, change }: FieldProps) {
  const { label, isMultiline, hint, example = "", options } = ACCESS_FIELDS[field];
  if (field === "policies" || field === "roles") {
    return <LinkList kind={field} {...{ value, change, isReadOnly }} />;
  }

  if (field === "rules" || field === "config") {
    return (
      <div class="code-field">
        <span aria-hidden="true">{label}</span>
        <CodeEditor
          {...{ label, example, isReadOnly }}
          text={value}
          syntax={field === "rules" ? "HCL" : "JSON"}
          findings={faults}
          onInput={change}
        />
      </div>
    );
  }

  const onInput = (event: { currentTarget: { value: string } }): void =>
    change(event.currentTarget.value);
  const common = { value, onInput, readOnly: isReadOnly, spellcheck: false, placeholder: example };
  return (
    <label>
      {label}
      {options !== undefined ? (
        <select value={value} disabled={isReadOnly} onInput={onInput}>
          {Object.entries(options).map(([option, text]) => (
            <option key={option} value={option}>
              {text}
            </option>
          ))}
        </select>
      ) : isMultiline ? (
        <textarea rows={2} {...common} />
      ) : (
        <input required={field === "name"} {...common} />
      )}
      {hint !== undefined && <small>{hint}</small>}
    </label>
  );
}

function ScopeFields({
  scope,
  change,
}: Readonly<{ scope: TokenScope; change: (scope: TokenScope) => void }>) {
  return (
    <>
      <label>
        Expires
        <select
          value={scope.lifetime}
          onChange={(event) => change({ ...scope, lifetime: event.currentTarget.value })}
        >
          {Object.entries(LIFETIMES).map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      </label>
      <label class="check">
        <input
          type="checkbox"
          checked={scope.isLocal}
          onChange={(event) => change({ ...scope, isLocal: event.currentTarget.checked })}
        />
        Valid only in {datacenter.value}
      </label>
    </>
  );
}
