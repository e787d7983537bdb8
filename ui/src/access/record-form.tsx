/** The form of a token, policy, role or auth method. It shows the diff before each save. */
import { useMemo, useState } from "preact/hooks";
import { client, datacenter, writeObstacle } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { urlOf } from "../navigation/location.ts";
import type { AccessKind } from "../navigation/routes.ts";
import { Dialog } from "../components/dialog.tsx";
import { CardFailure } from "../components/states.tsx";
import { CodeEditor, FindingList, syntaxWarning } from "../editor/code-editor.tsx";
import { DiffView } from "../editor/diff-view.tsx";
import { readDependents, saveRecord } from "./access-requests.ts";
import {
  ACCESS_FIELDS,
  draftOfRecord,
  draftText,
  fieldsOfDraft,
  FIELDS_OF,
  SINGULAR,
  type AccessDraft,
  type AccessRecord,
} from "./access.ts";
import { exampleConfig } from "./auth-config.ts";
import { DependentList } from "./dependent-list.tsx";
import { LinkList } from "./link-list.tsx";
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
  readonly kind: AccessKind;
  /** Empty for a new record. */
  readonly id: string;
  readonly record: AccessRecord;
  /** Why the form is read-only, or "". */
  readonly obstacle: string;
  readonly onSaved: (written: AccessRecord) => void;
}

/** Returns the faults of edited rules. A deny rule without effect is refused, not only marked. */
function faultsOfDraft(rules: string): readonly RuleFault[] {
  const denials = findIneffectiveDenials(rules);
  const refused = new Set(denials.map(({ range }) => range?.[0]));
  const others = [...findRuleFaults(rules), ...findRuleRisks(rules)];
  return [...denials, ...others.filter(({ range }) => !refused.has(range?.[0]))];
}

export function RecordForm({ kind, id, record, obstacle, onSaved }: RecordFormProps) {
  const isNew = id === "";
  const isReadOnly = obstacle !== "";
  const saved = { ...draftOfRecord(record), ...(isNew && { config: exampleOf("oidc") }) };
  const [draft, setDraft] = useState<AccessDraft>(saved);
  const [scope, setScope] = useState<TokenScope>({ lifetime: "", isLocal: false });
  const [isReviewing, setReviewing] = useState(false);
  const [problem, setProblem] = useState("");

  const refusal = faultOfRefusal(problem);
  const faults = useMemo(
    () =>
      refusal ? [refusal] : isReadOnly ? findRuleFaults(draft.rules) : faultsOfDraft(draft.rules),
    [draft.rules, problem, isReadOnly],
  );

  const change = (field: keyof AccessDraft, value: string): void => {
    const replacesExample = field === "type" && draft.config === exampleOf(draft.type);
    setDraft({ ...draft, [field]: value, ...(replacesExample && { config: exampleOf(value) }) });
    setProblem("");
  };

  const review = (event: SubmitEvent): void => {
    event.preventDefault();
    const fault = faults.find(({ isRefused }) => isRefused);
    const error = fault ? `fix line ${fault.line} first.` : syntaxWarning(draft.config, "JSON");
    if (refusal === undefined) setProblem(error);
    setReviewing(error === "");
  };

  const save = async (): Promise<void> => {
    const change = (current: AccessRecord) =>
      ({
        ...current,
        ...fieldsOfDraft(kind, draft, current),
        ...(scope.isLocal && { Local: true }),
        ...(scope.lifetime !== "" && { ExpirationTTL: scope.lifetime }),
      }) as AccessRecord;
    onSaved(await saveRecord(client.peek(), { kind, id, opened: record, change }));
  };

  const before = draftText(kind, saved);
  const after = [
    draftText(kind, draft),
    ...(scope.lifetime === "" ? [] : [`Expires: ${LIFETIMES[scope.lifetime]}`]),
    ...(scope.isLocal ? [`Valid only in ${datacenter.value}`] : []),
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
            value={draft[field]}
            change={(value) => change(field, value)}
          />
        ))}
      {isNew && kind === "tokens" && <ScopeFields scope={scope} change={setScope} />}
      {problem !== "" && (
        <p class="field-error" role="alert">
          Not saved: {refusal ? `fix line ${refusal.line} first.` : problem}
        </p>
      )}
      <p class="actions">
        {isReadOnly ? (
          <span class="detail">{obstacle}</span>
        ) : (
          <button
            type="submit"
            class="primary"
            disabled={before === after || writeObstacle.value !== ""}
            title={writeObstacle.value}
          >
            Review
          </button>
        )}
      </p>
      {isReviewing && (
        <Review
          {...{ kind, id, after, faults }}
          before={isNew ? "" : before}
          save={() => save().catch(({ message }: Error) => setProblem(message))}
          close={() => setReviewing(false)}
        />
      )}
    </form>
  );
}

interface ReviewProps extends Pick<RecordFormProps, "kind" | "id"> {
  readonly before: string;
  readonly after: string;
  readonly faults: readonly RuleFault[];
  readonly save: () => Promise<void>;
  readonly close: () => void;
}

function Review({ kind, id, before, after, faults, save, close }: ReviewProps) {
  const [isWriting, setWriting] = useState(false);
  const verb = id === "" ? "Create" : "Save";
  // Tokens can have been added since the page was opened.
  const affectsTokens = id !== "" && (kind === "policies" || kind === "roles");
  const { value, error } = useLoaded(
    async () => (affectsTokens ? readDependents(client.peek(), kind, id) : undefined),
    id,
  );
  const isLoading = affectsTokens && value === undefined && error === undefined;

  const confirm = (): void => {
    setWriting(true);
    void save().then(close);
  };

  return (
    <Dialog title={verb} onClose={close} class="wide">
      <h2>
        {verb} this {SINGULAR[kind]}?
      </h2>
      <DiffView before={before} after={after} />
      <FindingList findings={faults} />
      {value && (
        <DependentList
          title="Affected tokens"
          dependents={value.filter((one) => one.kind === "tokens")}
        />
      )}
      {error && <CardFailure error={error} needs="`acl:read`" />}
      <p class="actions">
        <button type="button" class="primary" disabled={isLoading || isWriting} onClick={confirm}>
          {verb}
        </button>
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

/** The fields of a token that cannot change after its creation. */
type TokenScope = Readonly<{ lifetime: string; isLocal: boolean }>;

function ScopeFields({
  scope,
  change,
}: Readonly<{ scope: TokenScope; change: (scope: TokenScope) => void }>) {
  return (
    <>
      <label>
        Expires
        <select onChange={(event) => change({ ...scope, lifetime: event.currentTarget.value })}>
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
