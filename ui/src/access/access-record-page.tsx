/** The page of a token, policy, role or auth method: its form, and where it is used. */
import { Copy, Eye, EyeOff } from "lucide-static";
import { useState } from "preact/hooks";
import { isAclNotFound } from "../api/errors.ts";
import { client, writeObstacle } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { hrefOf, open } from "../navigation/location.ts";
import type { AccessKind, Page } from "../navigation/routes.ts";
import { Card } from "../components/card.tsx";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { CopyButton } from "../components/copy-button.tsx";
import { Icon } from "../components/icon.tsx";
import { say, sayChanged } from "../components/messages.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Failure, Loading, Notice } from "../components/states.tsx";
import { MASK } from "../values/secrets.ts";
import { useUsage } from "../usage/read-usage.ts";
import { DEFAULT_PERIOD } from "../usage/usage.ts";
import { RecentUsers, UsedBy } from "../usage/used-by.tsx";
import { readDependents, REQUESTS, type Dependent } from "./access-requests.ts";
import {
  ACCESS_KINDS,
  AUTH_TYPES,
  grantsText,
  PURPOSES,
  SINGULAR,
  untilText,
  type AccessRecord,
} from "./access.ts";
import { isBuiltIn } from "./built-in.ts";
import { BindingRules } from "./binding-rules.tsx";
import { DependentList } from "./dependent-list.tsx";
import { RecordForm } from "./record-form.tsx";

type RecordPage = Extract<Page, { name: "access-record" }>;

const nameOf = ({ Name, Description, AccessorID = "" }: AccessRecord): string =>
  Name || Description || AccessorID;

async function readRecord({
  kind,
  id,
}: RecordPage): Promise<
  Readonly<{ record: AccessRecord | undefined; dependents: readonly Dependent[] }>
> {
  if (id === "") return { record: {}, dependents: [] };
  const api = client.peek();
  const record = await REQUESTS[kind].read(api, id);
  return { record, dependents: record ? await readDependents(api, kind, id) : [] };
}

export function AccessRecordPage({ page }: { readonly page: RecordPage }) {
  const { dc, kind, id } = page;
  const noun = SINGULAR[kind];
  const [loadCount, setLoadCount] = useState(0);
  const { value, error } = useLoaded(() => readRecord(page), String(loadCount));
  const mayWrite = useAllowed("acl", "", "write");

  if (value === undefined && error === undefined) return <Loading title={ACCESS_KINDS[kind]} />;
  if (error !== undefined && !isAclNotFound(error)) {
    return <Failure title={`Can't load this ${noun}`} error={error} needs="`acl:read`" />;
  }
  if (value?.record === undefined) {
    return (
      <Notice title={`This ${noun} does not exist`} text="It was deleted, or the link is wrong." />
    );
  }

  const { record, dependents } = value;
  const exists = id !== "";
  const name = nameOf(record);
  const obstacle =
    kind === "policies" && isBuiltIn(id)
      ? "This built-in policy can't be changed."
      : mayWrite
        ? ""
        : "To make changes, your token needs acl:write.";

  const onSaved = (written: AccessRecord): void => {
    sayChanged(`Saved ${noun} ${nameOf(written)}`);
    if (exists) setLoadCount(loadCount + 1);
    else open(hrefOf({ ...page, id: written.AccessorID ?? written.ID ?? nameOf(written) }));
  };

  return (
    <>
      <PageHeader
        title={exists ? name : `New ${noun}`}
        detail={exists ? detailOf(kind, record) : PURPOSES[kind]}
      >
        {exists && mayWrite && kind === "tokens" && <CloneButton {...{ dc, id, name }} />}
        {exists && mayWrite && !isBuiltIn(id) && (
          <DeleteButton {...{ dc, kind, id, name, dependents }} />
        )}
      </PageHeader>
      <div class="with-aside access-record">
        <div class="stack">
          {exists && kind === "auth-methods" && <BindingRules method={id} mayWrite={mayWrite} />}
          <RecordForm key={record.ModifyIndex} {...{ kind, id, record, obstacle, onSaved }} />
        </div>
        {exists &&
          (kind === "tokens" ? (
            <TokenIds record={record} />
          ) : (
            <DependentList title="Used by" dependents={dependents} hasLinks />
          ))}
      </div>
      {exists && kind === "tokens" && (
        <>
          <h2>Recent usage</h2>
          <UsedBy question="token" name={id} />
        </>
      )}
    </>
  );
}

function detailOf(
  kind: AccessKind,
  { ExpirationTime, Local, Type = "", TemplatedPolicies = null }: AccessRecord,
): string {
  // The form keeps templated policies, but has no field for them.
  const templates = grantsText({ TemplatedPolicies });
  const summary = {
    tokens: `${Local ? "Local" : "Global"} token. ${ExpirationTime ? `Expires ${untilText(ExpirationTime)}.` : "Does not expire."}`,
    policies: "Policy",
    roles: "Role",
    "auth-methods": `${AUTH_TYPES[Type] ?? Type} auth method`,
  }[kind];
  return templates === "" ? summary : `${summary} · Templated policies: ${templates}`;
}

function TokenIds({
  record: { AccessorID = "", SecretID = "" },
}: {
  readonly record: AccessRecord;
}) {
  const [isShown, setShown] = useState(false);
  return (
    <Card title="Credentials">
      <dl class="token-ids">
        <div class="pad">
          <dt>Secret ID</dt>
          {SecretID === "<hidden>" ? (
            <dd>Hidden without acl:write</dd>
          ) : (
            <dd class="inline">
              <code class="grow">{isShown ? SecretID : MASK}</code>
              <button
                type="button"
                class="plain small square"
                aria-label={`${isShown ? "Hide" : "Show"} the secret ID`}
                onClick={() => setShown(!isShown)}
              >
                <Icon of={isShown ? EyeOff : Eye} />
              </button>
              <CopyButton
                isIconOnly
                label="Copy the secret ID"
                what="Secret ID"
                text={() => SecretID}
              />
            </dd>
          )}
        </div>
        <div class="pad">
          <dt>Accessor ID</dt>
          <dd class="inline">
            <code class="grow">{AccessorID}</code>
            <CopyButton
              isIconOnly
              label="Copy the accessor ID"
              what="Accessor ID"
              text={() => AccessorID}
            />
          </dd>
        </div>
      </dl>
    </Card>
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
      <Icon of={Copy} /> Duplicate
    </button>
  );
}

const CONSEQUENCES: Readonly<Record<AccessKind, string>> = {
  tokens: "Apps that use it lose access immediately. This cannot be undone.",
  policies: "Tokens and roles with this policy lose its permissions immediately.",
  roles: "Tokens with this role lose its permissions immediately.",
  "auth-methods":
    "This also deletes its binding rules and every token it issued. It cannot be undone.",
};

interface DeleteProps extends RecordName {
  readonly kind: AccessKind;
  readonly dependents: readonly Dependent[];
}

function DeleteButton({ dc, kind, id, name, dependents }: DeleteProps) {
  const [isOpen, setOpen] = useState(false);
  const record = { question: kind === "tokens" ? "token" : "policy", name: id } as const;
  const showsUsers = isOpen && (kind === "tokens" || kind === "policies");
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
      <p>{CONSEQUENCES[kind]}</p>
      {kind !== "tokens" && <DependentList title="Affected" dependents={dependents} />}
      {showsUsers && <RecentUsers {...record} usage={usage} />}
    </ConfirmButton>
  );
}
