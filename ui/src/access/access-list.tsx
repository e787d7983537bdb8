/** The list of tokens, policies, roles or auth methods. */
import type {
  ACLAuthMethodListStub,
  ACLPolicyListStub,
  ACLRole,
  ACLTokenListStub,
} from "@rollcall/client";
import { KeyRound, LogIn, ScrollText, Users } from "lucide-static";
import { hrefOf } from "../navigation/location.ts";
import type { AccessKind } from "../navigation/routes.ts";
import { columnWidths } from "../components/column-widths.ts";
import { commandLine } from "../components/command-line.ts";
import { matchesFilter, needsFilter, TextFilter } from "../components/filters.tsx";
import { FirstStep, manualHref, shownTarget } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { Rows, type Column } from "../components/rows.tsx";
import { Empty } from "../components/states.tsx";
import { useUsage, useVerdicts } from "../usage/read-usage.ts";
import { matchesUnused, UnknownNote, UnusedFilter, unusedPeriod } from "../usage/unused-filter.tsx";
import { DEFAULT_PERIOD, lastUseText, stateOf } from "../usage/usage.ts";
import { ACCESS_KINDS, AUTH_TYPES, grantsText, SINGULAR, untilText } from "./access.ts";
import { tokenName } from "./token-name.ts";

const ICONS = { tokens: KeyRound, policies: ScrollText, roles: Users, "auth-methods": LogIn };

export interface AccessLists {
  readonly tokens: readonly ACLTokenListStub[];
  readonly policies: readonly ACLPolicyListStub[];
  readonly roles: readonly ACLRole[];
  readonly "auth-methods": readonly ACLAuthMethodListStub[];
}

interface ListsProps {
  readonly dc: string;
  readonly kind: AccessKind;
  readonly lists: AccessLists;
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
        detail: (Datacenters ?? []).join(", ") || "all",
      }));
    case "roles":
      return lists.roles.map((role) => ({
        id: role.ID,
        name: role.Name,
        grants: grantsText(role) || "no policies",
        detail: role.Description,
      }));
    case "auth-methods":
      return lists[kind].map(
        ({ Name, Type, DisplayName, Description, TokenLocality, MaxTokenTTL }) => ({
          id: Name,
          name: Name,
          grants: [AUTH_TYPES[Type] ?? Type, Description || DisplayName]
            .filter(Boolean)
            .join(" · "),
          detail: `${TokenLocality || "local"}, ${MaxTokenTTL ? `expire after ${MaxTokenTTL.replace(/(?<=[hm])(0m)?0s$/, "")}` : "never expire"}`,
        }),
      );
  }
}

const COLUMNS: Readonly<Record<AccessKind, readonly Column[]>> = {
  tokens: ["Token", "Permissions", "Notes", ["Last used", "right"]],
  policies: ["Policy", "Description", "Datacenters"],
  roles: ["Role", "Permissions", "Description"],
  "auth-methods": ["Auth method", "Type", "Tokens"],
};

function FirstAuthMethod() {
  return (
    <div class="card">
      <Empty
        icon={LogIn}
        title="No auth methods yet"
        text="Let people log in through your identity provider, and workloads with a JWT or a Kubernetes service account."
      >
        <a
          class="button"
          href={manualHref(
            "docs/security/auth-methods.md#log-in-to-the-web-ui-with-single-sign-on",
          )}
          target="_blank"
        >
          Set up single sign-on
        </a>
      </Empty>
    </div>
  );
}

function FirstRole() {
  return (
    <FirstStep
      title="Create your first role"
      text="This command creates a role for instances of the `web` service."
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

export function AccessList(props: ListsProps) {
  const { dc, kind } = props;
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
  const note = (
    <UnknownNote
      usage={usage}
      verdicts={all.map(({ id }) => verdictOf(id))}
      noun={["token", "tokens"]}
    />
  );

  if (all.length === 0) return kind === "roles" ? <FirstRole /> : <FirstAuthMethod />;

  return (
    <>
      {(needsFilter(all.length) || unusedPeriod() !== "") && (
        <div class="filters">
          <TextFilter label="Filter" />
          {isTokens && <UnusedFilter />}
        </div>
      )}
      {isTokens && unusedPeriod() !== "" && note}
      {items.length === 0 ? (
        !isWaiting && (
          <div class="card">
            <Empty title={`No matching ${SINGULAR[kind]}`} />
          </div>
        )
      ) : (
        <Rows
          label={ACCESS_KINDS[kind]}
          columns={["", ...COLUMNS[kind]]}
          items={items}
          keyOf={({ id }) => id}
          class={isTokens ? "access-table tokens" : "access-table"}
          widths={columnWidths(all, {
            name: ({ name }) => name,
            detail: ({ detail }) => detail,
            use: lastUseOf,
          })}
        >
          {({ id, name, grants, detail }) => (
            <>
              <Icon of={ICONS[kind]} class="detail" />
              <span role="cell" class="name">
                <a href={hrefOf({ name: "access-record", dc, kind, id })}>{name}</a>
              </span>
              <span role="cell" class="grants">
                {grants}
              </span>
              <small role="cell">{detail}</small>
              {isTokens && (
                <small role="cell" class={`last-use ${stateOf(verdictOf(id))}`}>
                  {lastUseOf({ id })}
                </small>
              )}
            </>
          )}
        </Rows>
      )}
      {isTokens && unusedPeriod() === "" && note}
    </>
  );
}
