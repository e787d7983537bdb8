/** The page of a token, policy, role or auth method: its form, and where it is used. */
import { Eye, EyeOff } from "lucide-static";
import { useState } from "preact/hooks";
import { client } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { token } from "../api/token.ts";
import type { AccessKind, Page } from "../navigation/routes.ts";
import { Card } from "../components/card.tsx";
import { CopyButton } from "../components/copy-button.tsx";
import { Findings } from "../components/findings.tsx";
import { Icon } from "../components/icon.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Failure, Loading, Notice } from "../components/states.tsx";
import { MASK } from "../values/secrets.ts";
import { UsedBy } from "../usage/used-by.tsx";
import { readDependents, readOwnToken, readRecord } from "./access-requests.ts";
import {
  ACCESS_KINDS,
  AUTH_TYPES,
  grantsText,
  nameOf,
  PURPOSES,
  SINGULAR,
  untilText,
  type AccessRecord,
} from "./access.ts";
import { isBuiltIn } from "./built-in.ts";
import { BindingRules } from "./binding-rules.tsx";
import { DependentList } from "./dependent-list.tsx";
import { CloneButton, DeleteButton } from "./record-actions.tsx";
import { RecordForm } from "./record-form.tsx";

type RecordPage = Extract<Page, { name: "access-record" }>;

const NEW_RECORD: AccessRecord = {};

async function readPage(page: RecordPage) {
  if (page.id === "") return { record: NEW_RECORD, dependents: [], ownId: "" };
  const api = client.peek();
  const [record, own] = await Promise.all([readRecord(api, page), readOwnToken(api, token.peek())]);
  const dependents = record ? await readDependents(api, page.kind, page.id) : [];
  return { record, dependents, ownId: own?.AccessorID ?? "" };
}

export function AccessRecordPage({ page }: { readonly page: RecordPage }) {
  const { dc, kind, id } = page;
  const noun = SINGULAR[kind];
  const { value, error } = useLoaded(() => readPage(page), id);
  const [newer, show] = useState<AccessRecord>();
  const mayWrite = useAllowed("acl", "", "write");

  if (error !== undefined) {
    return <Failure title={`Can't load this ${noun}`} error={error} needs="`acl:read`" />;
  }
  if (value === undefined) return <Loading title={ACCESS_KINDS[kind]} />;
  if (value.record === undefined) {
    return (
      <Notice title={`This ${noun} does not exist`} text="It was deleted, or the link is wrong." />
    );
  }

  const { dependents, ownId } = value;
  const record = newer ?? value.record;
  const opened = { dc, kind, id, record, show };
  const exists = id !== "";
  const obstacle =
    kind === "policies" && isBuiltIn(id)
      ? "This built-in policy can't be changed."
      : mayWrite
        ? ""
        : "To make changes, your token needs acl:write.";

  return (
    <>
      <PageHeader
        title={exists ? nameOf(record) : `New ${noun}`}
        detail={exists ? detailOf(kind, record) : PURPOSES[kind]}
      >
        {exists && mayWrite && kind === "tokens" && <CloneButton {...opened} />}
        {exists && mayWrite && !isBuiltIn(id) && <DeleteButton {...opened} ownId={ownId} />}
      </PageHeader>
      <div class="with-aside access-record">
        <div class="stack">
          {exists && mayWrite && id === ownId && (
            <Findings texts={["You're logged in with this token, so you can't delete it."]} />
          )}
          {exists && kind === "auth-methods" && <BindingRules method={id} mayWrite={mayWrite} />}
          <RecordForm {...{ opened, ownId, obstacle }} />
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
