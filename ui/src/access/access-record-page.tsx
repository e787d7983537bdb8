/**
 * A token, policy or role: what it grants and where it is used, and its editor with a diff before
 * each save.
 */
import type { ACLPolicyInput, ACLRoleInput, ACLTokenInput, Client } from "@rollcall/client";
import { useEffect, useRef, useState } from "preact/hooks";
import {
  ACCESS_FIELDS,
  ACCESS_KINDS,
  draftOfRecord,
  draftText,
  fieldsOfDraft,
  FIELDS_OF,
  isBuiltIn,
  SINGULAR,
  tokenName,
  type AccessDraft,
  type AccessKind,
  type AccessRecord,
} from "./access.ts";
import { parseTimeMs, wallMs } from "../browser.ts";
import { client, writeObstacle } from "../api/connection.ts";
import { hrefOf, open } from "../app/location.ts";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { DiffView } from "../editor/diff-view.tsx";
import { Dialog } from "../components/dialog.tsx";
import { LinkList } from "./link-list.tsx";
import { copy, say, sayChanged } from "../components/messages.tsx";
import { Failure, Loading, Notice } from "../components/states.tsx";
import { RecentUsers, UsedBy } from "../usage/used-by.tsx";
import { useUsage } from "../usage/read-usage.ts";
import { findRuleFaults, faultOfRefusal, type RuleFault } from "./rule-faults.ts";
import type { Page } from "../app/routes.ts";
import { duration } from "../components/time.ts";
import { DEFAULT_PERIOD } from "../usage/usage.ts";

type RecordPage = Extract<Page, { name: "access-record" }>;

/** The requests of each kind. The records have different types, and nearly the same fields. */
interface Requests {
  readonly read: (api: Client, id: string) => Promise<AccessRecord | undefined>;
  readonly write: (api: Client, id: string, record: AccessRecord) => Promise<AccessRecord>;
  readonly remove: (api: Client, id: string) => Promise<void>;
}
const REQUESTS: Readonly<Record<AccessKind, Requests>> = {
  tokens: {
    read: ({ acl }, id) => acl.token.get(id),
    write: ({ acl }, id, record) =>
      id === ""
        ? acl.token.create(record as ACLTokenInput)
        : acl.token.update(id, record as ACLTokenInput),
    remove: ({ acl }, id) => acl.token.delete(id),
  },
  policies: {
    read: ({ acl }, id) => acl.policy.get(id),
    write: ({ acl }, id, record) =>
      id === ""
        ? acl.policy.create(record as ACLPolicyInput)
        : acl.policy.update(id, record as ACLPolicyInput),
    remove: ({ acl }, id) => acl.policy.delete(id),
  },
  roles: {
    read: ({ acl }, id) => acl.role.get(id),
    write: ({ acl }, id, record) =>
      id === ""
        ? acl.role.create(record as ACLRoleInput)
        : acl.role.update(id, record as ACLRoleInput),
    remove: ({ acl }, id) => acl.role.delete(id),
  },
};

/** Returns the names of the tokens and roles that a change affects. */
async function readUses(api: Client, kind: AccessKind, id: string): Promise<readonly string[]> {
  if (kind === "tokens" || id === "") return [];
  const tokens = await api.acl.token.list(kind === "policies" ? { policy: id } : { role: id });
  const roles = kind === "policies" ? await api.acl.role.list({ policy: id }) : [];
  return [...tokens.map(tokenName), ...roles.map(({ Name }) => `role ${Name}`)];
}

const nameOf = (kind: AccessKind, record: AccessRecord): string =>
  kind === "tokens"
    ? tokenName({ Description: record.Description ?? "", AccessorID: record.AccessorID ?? "" })
    : (record.Name ?? "");

/** Returns the time until a moment, such as `in 6 days`. */
export const untilText = (time: string): string =>
  `in ${duration(Math.max(0, parseTimeMs(time) - wallMs()))}`;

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

interface Loaded {
  readonly record: AccessRecord | undefined;
  readonly uses: readonly string[];
}

export function AccessRecordPage({ page }: { readonly page: RecordPage }) {
  const { dc, kind, id } = page;
  const [loaded, setLoaded] = useState<Loaded | undefined>(
    id === "" ? { record: {}, uses: [] } : undefined,
  );
  const [error, setError] = useState<Error | undefined>();
  const load = async (): Promise<void> => {
    const api = client.peek();
    const record = await REQUESTS[kind].read(api, id);
    setLoaded({ record, uses: await readUses(api, kind, id) });
  };
  useEffect(() => {
    if (id !== "") load().catch(setError);
  }, []);
  if (loaded === undefined && error === undefined) return <Loading title={ACCESS_KINDS[kind]} />;
  const isUnknown = error?.message.includes("ACL not found") ?? loaded?.record === undefined;
  return (
    <>
      <nav class="crumbs" aria-label="Path">
        <a href={hrefOf({ name: "access", dc, section: kind })}>{ACCESS_KINDS[kind]}</a>
      </nav>
      {isUnknown ? (
        <Notice
          title={`This ${SINGULAR[kind]} does not exist`}
          text="It was deleted, or the link is wrong."
        />
      ) : error !== undefined ? (
        <Failure
          title={`This ${SINGULAR[kind]} cannot be shown`}
          error={error}
          needs="`acl:read`"
        />
      ) : (
        <Editor page={page} loaded={loaded as Loaded} reload={load} />
      )}
    </>
  );
}

interface EditorProps {
  readonly page: RecordPage;
  readonly loaded: Loaded;
  readonly reload: () => Promise<void>;
}

function Editor({ page: { dc, kind, id }, loaded, reload }: EditorProps) {
  const { record = {}, uses } = loaded;
  const saved = draftOfRecord(record);
  const [draft, setDraft] = useState<AccessDraft>(saved);
  const [isLocal, setLocal] = useState(false);
  const [isReviewing, setReviewing] = useState(false);
  const [lifetime, setLifetime] = useState("");
  const [problem, setProblem] = useState("");
  const form = useRef<HTMLFormElement>(null);

  const faults = findRuleFaults(draft.rules);
  const showFault = (fault: RuleFault): void => {
    setProblem(faultText(fault));
    selectLine(form.current?.querySelector("textarea"), fault.line);
  };

  const isNew = id === "";
  const name = nameOf(kind, record);
  const isReadOnly = kind === "policies" && isBuiltIn(id);
  const isChanged = draftText(kind, draft) !== draftText(kind, saved);

  const save = async (): Promise<void> => {
    const api = client.peek();
    try {
      const current = isNew ? {} : await REQUESTS[kind].read(api, id);
      if (current?.ModifyIndex !== record.ModifyIndex) {
        say("Not saved: somebody else has changed it. Reload the page.", { isError: true });
        return;
      }

      const scope = {
        ...(isLocal && { Local: true }),
        ...(lifetime !== "" && { ExpirationTTL: lifetime }),
      };
      const fields = { ...current, ...fieldsOfDraft(kind, draft), ...scope } as AccessRecord;
      const written = await REQUESTS[kind].write(api, id, fields);
      setReviewing(false);
      sayChanged(`Saved ${SINGULAR[kind]} ${nameOf(kind, written)}`);
      const writtenId = (kind === "tokens" ? written.AccessorID : written.ID) ?? "";
      if (isNew) open(hrefOf({ name: "access-record", dc, kind, id: writtenId }));
      else await reload();
    } catch (error) {
      const { message } = error as Error;
      const fault = faultOfRefusal(message);
      setReviewing(false);
      if (fault === undefined) setProblem(`Not saved: ${message}`);
      else showFault(fault);
    }
  };

  const reviewed = [
    draftText(kind, draft),
    ...(lifetime === "" ? [] : [`Expires: ${LIFETIMES[lifetime]}`]),
    ...(isLocal ? [`Only for ${dc}`] : []),
  ].join("\n");
  return (
    <>
      <div class="heading">
        <h1>{isNew ? `Create a ${SINGULAR[kind]}` : name}</h1>
        {kind === "tokens" && !isNew && <CloneButton dc={dc} id={id} name={name} />}
        {!isNew && !isBuiltIn(id) && (
          <DeleteButton dc={dc} kind={kind} id={id} name={name} uses={uses} />
        )}
      </div>
      {!isNew && <p class="detail">{kind === "tokens" ? expiryText(record) : usesText(uses)}</p>}
      {record.SecretID !== undefined && <Secret secret={record.SecretID} id={id} />}
      <form
        ref={form}
        class="editor"
        onSubmit={(event) => {
          event.preventDefault();
          const fault = faults.find(({ isRefused }) => isRefused);
          setProblem("");
          if (fault === undefined) setReviewing(true);
          else showFault(fault);
        }}
      >
        {FIELDS_OF[kind].map((field) => (
          <Field
            key={field}
            field={field}
            value={draft[field]}
            isReadOnly={isReadOnly}
            change={(value) => setDraft({ ...draft, [field]: value })}
          />
        ))}
        {isNew && kind === "tokens" && (
          <label>
            Expires
            <select onChange={(event) => setLifetime(event.currentTarget.value)}>
              {Object.entries(LIFETIMES).map(([value, text]) => (
                <option key={value} value={value}>
                  {text}
                </option>
              ))}
            </select>
          </label>
        )}
        {isNew && kind === "tokens" && (
          <label class="check">
            <input
              type="checkbox"
              checked={isLocal}
              onChange={(event) => setLocal(event.currentTarget.checked)}
            />
            Only for {dc}
          </label>
        )}
        {problem !== "" && (
          <p class="field-error" role="alert">
            {problem}
          </p>
        )}
        <p class="actions">
          <button
            type="submit"
            class="primary"
            disabled={!isChanged || isReadOnly || writeObstacle.value !== ""}
            title={writeObstacle.value}
          >
            Review
          </button>
          {isReadOnly && (
            <span class="detail">This policy is built in, and cannot be changed.</span>
          )}
        </p>
      </form>
      {kind === "tokens" && !isNew && (
        <section>
          <h2>Recent use</h2>
          <UsedBy question="token" name={id} />
        </section>
      )}
      {isReviewing && (
        <Dialog title="Save" onClose={() => setReviewing(false)} class="wide">
          <h2>{isNew ? `Create this ${SINGULAR[kind]}?` : `Save ${name}?`}</h2>
          <DiffView before={isNew ? "" : draftText(kind, saved)} after={reviewed} />
          {faults.slice(0, USES_MAX).map((fault) => (
            <p key={faultText(fault)} class="warning">
              {faultText(fault)}
            </p>
          ))}
          {uses.length > 0 && <p>This affects {listOf(uses)}.</p>}
          <p class="actions">
            <button type="button" class="primary" autofocus onClick={() => void save()}>
              {isNew ? "Create" : "Save"}
            </button>
            <button type="button" onClick={() => setReviewing(false)}>
              Keep editing
            </button>
          </p>
        </Dialog>
      )}
    </>
  );
}

/** The largest number of names that are listed. Further ones are only counted. */
const USES_MAX = 8;
const listOf = (uses: readonly string[]): string =>
  uses.length > USES_MAX
    ? `${uses.slice(0, USES_MAX).join(", ")} and ${uses.length - USES_MAX} others`
    : uses.join(", ");

const expiryText = ({ ExpirationTime: time }: AccessRecord): string =>
  time ? `Expires ${untilText(time)}.` : "Does not expire.";

const faultText = ({ line, text }: RuleFault): string => `Line ${line}: ${text}`;

function selectLine(area: HTMLTextAreaElement | null | undefined, line: number): void {
  if (!area) return;
  const lines = area.value.split("\n").slice(0, line);
  const end = lines.join("\n").length;
  area.setSelectionRange(end - (lines.at(-1) ?? "").length, end);
  area.focus();
}

const usesText = (uses: readonly string[]): string =>
  uses.length === 0 ? "No token or role in this datacenter has it." : `Used by ${listOf(uses)}.`;

interface FieldProps {
  readonly field: keyof AccessDraft;
  readonly value: string;
  readonly isReadOnly: boolean;
  readonly change: (value: string) => void;
}

function Field({ field, value, isReadOnly, change }: FieldProps) {
  const { label, rows, hint, example } = ACCESS_FIELDS[field];
  if (field === "policies" || field === "roles") {
    return <LinkList kind={field} value={value} change={change} />;
  }
  const common = {
    value,
    readOnly: isReadOnly,
    spellcheck: false,
    autocomplete: "off",
    placeholder: example ?? "",
    onInput: (event: { currentTarget: { value: string } }) => change(event.currentTarget.value),
  } as const;
  return (
    <label>
      {label}
      {hint !== undefined && ` (${hint})`}
      {rows === undefined ? (
        <input required={field === "name"} {...common} />
      ) : (
        <textarea rows={rows} {...common} />
      )}
    </label>
  );
}

function Secret({ secret, id }: { readonly secret: string; readonly id: string }) {
  const [isShown, setShown] = useState(false);
  return (
    <dl class="secret panel">
      <dt>Accessor ID</dt>
      <dd>
        <code>{id}</code>
      </dd>
      <dt>Secret ID</dt>
      <dd>
        <code>{isShown ? secret : "••••••••"}</code>
        <button type="button" class="plain" onClick={() => setShown(!isShown)}>
          {isShown ? "Hide" : "Show"}
        </button>
        <button type="button" class="plain" onClick={() => void copy(secret, "Secret ID")}>
          Copy
        </button>
      </dd>
    </dl>
  );
}

interface RecordName {
  readonly dc: string;
  readonly id: string;
  readonly name: string;
}

function CloneButton({ dc, id, name }: RecordName) {
  const clone = async (): Promise<void> => {
    try {
      const { AccessorID } = await client.peek().acl.token.clone(id, `Copy of ${name}`);
      sayChanged(`Created a copy of ${name}`);
      open(hrefOf({ name: "access-record", dc, kind: "tokens", id: AccessorID }));
    } catch (error) {
      say(`Not copied: ${(error as Error).message}`, { isError: true });
    }
  };
  return (
    <button
      type="button"
      disabled={writeObstacle.value !== ""}
      title={writeObstacle.value}
      onClick={() => void clone()}
    >
      Duplicate
    </button>
  );
}

interface DeleteProps extends RecordName {
  readonly kind: AccessKind;
  readonly uses: readonly string[];
}

function DeleteButton({ dc, kind, id, name, uses }: DeleteProps) {
  const [isOpen, setOpen] = useState(false);
  const record = { question: kind === "tokens" ? "token" : "policy", name: id } as const;
  const showsUsers = isOpen && kind !== "roles";
  const usage = useUsage(showsUsers ? { ...record, period: DEFAULT_PERIOD } : undefined);
  const remove = async (): Promise<void> => {
    await REQUESTS[kind].remove(client.peek(), id);
    sayChanged(`Deleted ${SINGULAR[kind]} ${name}`);
    open(hrefOf({ name: "access", dc, section: kind }));
  };
  return (
    <ConfirmButton
      action="Delete"
      object={name}
      asksName
      isLoading={showsUsers && usage === undefined}
      onToggle={setOpen}
      run={remove}
    >
      <p>
        {kind === "tokens"
          ? "Programs that use it lose their access at once."
          : uses.length === 0
            ? "No token or role in this datacenter has it."
            : `${listOf(uses)} will lose its permissions.`}{" "}
        This cannot be undone.
      </p>
      {showsUsers && <RecentUsers {...record} usage={usage} />}
    </ConfirmButton>
  );
}
