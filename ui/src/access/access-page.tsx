/**
 * The permissions of tokens: a check with the deciding rule, and the lists of tokens, policies and
 * roles.
 */
import type {
  ACLExplanation,
  ACLPolicyListStub,
  ACLRole,
  ACLToken,
  ACLTokenListStub,
} from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import {
  ACCESS_KINDS,
  answerReason,
  answerTitle,
  grantsText,
  managersTitle,
  RESOURCES,
  SINGULAR,
  tokenName,
  type AccessKind,
  type AccessQuestion,
  type Resource,
} from "./access.ts";
import { agentSettings } from "../api/agent-settings.ts";
import { columnWidths } from "../components/column-widths.ts";
import { commandLine } from "../components/command-line.ts";
import { client } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { hrefOf, open, queryValue } from "../app/location.ts";
import { matchesFilter, TextFilter } from "../components/filters.tsx";
import { FirstStep, manualHref, shownTarget } from "../components/first-step.tsx";
import { Rows, type Column } from "../components/rows.tsx";
import { Command, Failure, Loading, Notice, RequestButton } from "../components/states.tsx";
import { matchesUnused, UnknownNote, UnusedFilter, unusedPeriod } from "../usage/unused-filter.tsx";
import { useUsage, useVerdicts } from "../usage/read-usage.ts";
import type { Page } from "../app/routes.ts";
import { token } from "../api/token.ts";
import { DEFAULT_PERIOD, lastUseText, stateOf } from "../usage/usage.ts";
import { AccessRecordPage, untilText } from "./access-record-page.tsx";

type AccessPageOf = Extract<Page, { name: "access" | "access-record" }>;

export function AccessPage({ page }: { readonly page: AccessPageOf }) {
  if (!agentSettings.hasAcls) return <NoAccessControl dc={page.dc} />;
  if (page.name === "access-record") {
    return <AccessRecordPage key={`${page.kind} ${page.id}`} page={page} />;
  }
  return <AccessOverview key={`${page.dc} ${token.value}`} page={page} />;
}

function NoAccessControl({ dc }: { readonly dc: string }) {
  return (
    <Notice
      title="Everybody may read and change everything"
      text="Access control is disabled in the configuration of this agent. With it, each request needs a token. The guide “Access control” in the manual enables it without an interruption, beginning with this configuration:"
    >
      <Command text={'acl { enabled = true, default_policy = "allow" }'} />
      <a class="button" href={manualHref("docs/security/access-control.md")} target="_blank">
        Read the guide
      </a>
      <a class="button" href={hrefOf({ name: "intentions", dc, service: "" })}>
        Which services may connect?
      </a>
    </Notice>
  );
}

interface AccessLists {
  readonly own: ACLToken | undefined;
  /** All tokens, policies and roles. Undefined without the permission `acl:read`. */
  readonly all:
    | Readonly<{
        tokens: readonly ACLTokenListStub[];
        policies: readonly ACLPolicyListStub[];
        roles: readonly ACLRole[];
      }>
    | undefined;
}

async function readLists(): Promise<AccessLists> {
  const { acl } = client.peek();
  const own = token.peek() === "" ? undefined : await acl.token.self();
  try {
    const [tokens, policies, roles] = await Promise.all([
      acl.token.list(),
      acl.policy.list(),
      acl.role.list(),
    ]);
    return { own, all: { tokens, policies, roles } };
  } catch (error) {
    if ((error as { status?: number }).status === 403) return { own, all: undefined };
    throw error;
  }
}

function AccessOverview({ page }: { readonly page: Extract<Page, { name: "access" }> }) {
  const [loads, setLoads] = useState(0);
  const { value: lists, error } = useLoaded(readLists, String(loads));
  const question = questionOfUrl();
  const isAsked = page.section === "check";
  const answer = useLoaded(
    () => (isAsked ? ask(question) : Promise.resolve(undefined)),
    JSON.stringify([isAsked, question]),
  );

  if (lists === undefined) {
    if (error === undefined) return <Loading title="Access" />;
    return <Failure title="Access control cannot be shown" error={error} needs="`acl:read`" />;
  }

  const kind = page.section === "check" ? "tokens" : page.section;
  return (
    <>
      <div class="heading">
        <h1>{titleOf(lists, question, answer.value)}</h1>
        <button type="button" onClick={() => setLoads(loads + 1)}>
          Reload
        </button>
      </div>
      <Question dc={page.dc} question={question} tokens={lists.all?.tokens ?? []} />
      {answer.error !== undefined && isAsked && (
        <p class="finding">This cannot be answered: {answer.error.message}</p>
      )}
      {answer.value !== undefined && <Answer dc={page.dc} answer={answer.value} />}
      {answer.value?.explanation.Allowed === false && question.accessor === "" && (
        <p class="actions">
          <RequestButton needs={`${question.resource}:${question.access} on ${question.name}`} />
        </p>
      )}
      {lists.all === undefined ? (
        <OwnToken own={lists.own} />
      ) : (
        <Lists
          loads={loads}
          dc={page.dc}
          kind={kind}
          lists={lists.all}
          ownId={lists.own?.AccessorID ?? ""}
        />
      )}
    </>
  );
}

function titleOf({ all }: AccessLists, question: AccessQuestion, answer: Answers | undefined) {
  if (answer !== undefined) return answerTitle(question, answer.explanation);
  if (all === undefined) return "Your token may not read other tokens";
  return managersTitle(all.tokens, all.roles);
}

const questionOfUrl = (): AccessQuestion => {
  const resource = queryValue("resource", "key");
  return {
    accessor: queryValue("accessor"),
    resource: resource in RESOURCES ? (resource as Resource) : "key",
    name: queryValue("name"),
    access: queryValue("access", "write"),
  };
};

interface Answers {
  readonly explanation: ACLExplanation;
  /** The tokens that allow the access. Undefined without the permission `acl:read`. */
  readonly tokens: readonly ACLExplanation[] | undefined;
}

async function ask({ accessor, ...question }: AccessQuestion): Promise<Answers> {
  const { acl } = client.peek();
  const explanation = await acl.explain(accessor === "" ? question : { ...question, accessor });
  const tokens = await acl.tokensWithPermission(question).catch(() => undefined);
  return { explanation, tokens };
}

interface QuestionProps {
  readonly dc: string;
  readonly question: AccessQuestion;
  readonly tokens: readonly ACLTokenListStub[];
}

function Question({ dc, question, tokens }: QuestionProps) {
  const { accessor, access } = question;
  const [resource, setResource] = useState(question.resource);

  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    const search = Object.fromEntries([...fields].filter(([, value]) => value !== ""));
    open(hrefOf({ name: "access", dc, section: "check" }, search as Record<string, string>));
  };

  return (
    <form class="filters questions" onSubmit={submit}>
      <label>
        Token
        <select name="accessor">
          <option value="">{token.value === "" ? "anybody without a token" : "my token"}</option>
          {tokens.map((each) => (
            <option
              key={each.AccessorID}
              value={each.AccessorID}
              selected={each.AccessorID === accessor}
            >
              {tokenName(each)}
            </option>
          ))}
        </select>
      </label>
      <label>
        Access
        <select name="access">
          {["read", "list", "write"].map((each) => (
            <option key={each} selected={each === access}>
              {each}
            </option>
          ))}
        </select>
      </label>
      <label>
        Resource
        <select
          name="resource"
          onChange={(event) => setResource(event.currentTarget.value as Resource)}
        >
          {Object.keys(RESOURCES).map((each) => (
            <option key={each} selected={each === resource}>
              {each}
            </option>
          ))}
        </select>
      </label>
      {RESOURCES[resource] && (
        <label>
          Name
          <input name="name" autocomplete="off" spellcheck={false} value={question.name} />
        </label>
      )}
      <button type="submit" class="primary">
        Check
      </button>
    </form>
  );
}

function Answer({ dc, answer }: { readonly dc: string; readonly answer: Answers }) {
  const { explanation, tokens } = answer;
  const [shownMax, setShownMax] = useState(ALLOWED_MAX);
  return (
    <section class="answer panel">
      <p>
        {answerReason(explanation)
          .split("`")
          .map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}
      </p>
      {tokens !== undefined && (
        <p>
          {tokens.length === 0
            ? "No token may. "
            : `${tokens.length === 1 ? "1 token" : `${tokens.length} tokens`} may: `}
          {tokens.slice(0, shownMax).map((each) => (
            <a
              key={each.AccessorID}
              class="tag"
              href={hrefOf({ name: "access-record", dc, kind: "tokens", id: each.AccessorID })}
              title={each.Rule}
            >
              {tokenName(each)}
              {each.Policy !== "" && ` (${each.Policy})`}
            </a>
          ))}
          {tokens.length > shownMax && (
            <button type="button" class="plain" onClick={() => setShownMax(Infinity)}>
              Show all {tokens.length}
            </button>
          )}
        </p>
      )}
    </section>
  );
}
/** The number of tokens that are shown at first. Further tokens are shown after a click. */
const ALLOWED_MAX = 20;

function OwnToken({ own }: { readonly own: ACLToken | undefined }) {
  if (own === undefined) {
    return (
      <p class="empty">You are not logged in. With a token, this page shows what it may do.</p>
    );
  }
  return (
    <section>
      <h2>Your token</h2>
      <div class="panel">
        <p>{tokenName(own)}</p>
        <p class="detail">{grantsText(own) || "It has no policies."}</p>
      </div>
    </section>
  );
}

interface ListsProps {
  readonly dc: string;
  readonly kind: AccessKind;
  readonly lists: NonNullable<AccessLists["all"]>;
  readonly ownId: string;
  /** Grows with each click on Reload. */
  readonly loads: number;
}
interface Item {
  readonly id: string;
  readonly name: string;
  readonly grants: string;
  readonly detail: string;
}

function itemsOf({ kind, lists, ownId }: ListsProps): readonly Item[] {
  switch (kind) {
    case "tokens":
      return lists.tokens.map((each) => ({
        id: each.AccessorID,
        name: tokenName(each),
        grants: grantsText(each) || "no policies",
        detail: [
          ...(each.AccessorID === ownId ? ["your token"] : []),
          ...(each.Local ? ["local"] : []),
          ...(each.ExpirationTime ? [`expires ${untilText(each.ExpirationTime)}`] : []),
          ...(each.AuthMethod ? [`login with ${each.AuthMethod}`] : []),
        ].join(", "),
      }));
    case "policies":
      return lists.policies.map(({ ID, Name, Description, Datacenters }) => ({
        id: ID,
        name: Name,
        grants: Description,
        detail: (Datacenters ?? []).join(", "),
      }));
    case "roles":
      return lists.roles.map((role) => ({
        id: role.ID,
        name: role.Name,
        grants: grantsText(role) || "no policies",
        detail: role.Description,
      }));
  }
}

const COLUMNS: Readonly<Record<AccessKind, readonly Column[]>> = {
  tokens: ["Token", "Permissions", "Notes", ["Last use", "right"]],
  policies: ["Policy", "Description", "Datacenters"],
  roles: ["Role", "Permissions", "Description"],
};

/**
 * Shows how to create the first role. The other lists are never empty, because they have built-in
 * records.
 */
function FirstRole() {
  return (
    <FirstStep
      title="Create your first role"
      text="A role is a named set of permissions that several tokens share. This command creates a role for the instances of the service `web`."
      command={commandLine(
        "acl role create",
        ["-name=web", "-service-identity=web"],
        shownTarget(),
      )}
      needs="acl:write"
      guide="docs/security/acl-rules.md"
    />
  );
}

function Lists(props: ListsProps) {
  const { dc, kind, lists } = props;
  const all = itemsOf(props);
  const isTokens = kind === "tokens";
  const period = unusedPeriod() || DEFAULT_PERIOD;
  const usage = useUsage(isTokens ? { question: "tokens", period } : undefined, props.loads);
  const verdictOf = useVerdicts(usage);
  const lastUseOf = ({ id }: Pick<Item, "id">): string =>
    usage === undefined ? "" : lastUseText(verdictOf(id), usage.report ?? { Now: "" }, period);

  const isWaiting = isTokens && unusedPeriod() !== "" && usage === undefined;
  const items = all
    .filter(({ name, grants, detail, id }) => matchesFilter(name, grants, detail, id))
    .filter(({ id }) => !isTokens || matchesUnused(verdictOf(id)))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));

  return (
    <section>
      <div class="tabs">
        {(Object.keys(ACCESS_KINDS) as AccessKind[]).map((each) => (
          <Tab
            key={each}
            href={hrefOf({ name: "access", dc, section: each })}
            isOpen={each === kind}
          >
            {ACCESS_KINDS[each]} <small>{lists[each].length.toLocaleString("en")}</small>
          </Tab>
        ))}
        <Tab href={hrefOf({ name: "intentions", dc, service: "" })} isOpen={false}>
          Intentions
        </Tab>
        <TextFilter label="Filter" />
        {isTokens && <UnusedFilter />}
        <a class="button" href={hrefOf({ name: "access-record", dc, kind, id: "" })}>
          Create a {SINGULAR[kind]}
        </a>
      </div>
      {isTokens && (
        <UnknownNote
          usage={usage}
          verdicts={all.map(({ id }) => verdictOf(id))}
          noun={["token", "tokens"]}
        />
      )}
      {kind === "roles" && all.length === 0 ? (
        <FirstRole />
      ) : items.length === 0 ? (
        !isWaiting && <p class="empty">None matches.</p>
      ) : (
        <Rows
          label={ACCESS_KINDS[kind]}
          columns={COLUMNS[kind]}
          items={items}
          keyOf={({ id }) => id}
          class={isTokens ? "access tokens" : "access"}
          widths={columnWidths(all, {
            name: ({ name }) => name,
            detail: ({ detail }) => detail,
            use: lastUseOf,
          })}
        >
          {({ id, name, grants, detail }) => (
            <>
              <span role="cell" class="name">
                <a href={hrefOf({ name: "access-record", dc, kind, id })}>{name}</a>
              </span>
              <span role="cell">{grants}</span>
              <span role="cell" class="reason">
                {detail}
              </span>
              {isTokens && (
                <span role="cell" class={`last-use ${stateOf(verdictOf(id))}`}>
                  {lastUseOf({ id })}
                </span>
              )}
            </>
          )}
        </Rows>
      )}
    </section>
  );
}

interface TabProps {
  readonly href: string;
  readonly isOpen: boolean;
  readonly children: ComponentChildren;
}
const Tab = ({ href, isOpen, children }: TabProps) => (
  <a href={href} aria-current={isOpen ? "true" : undefined}>
    {children}
  </a>
);
