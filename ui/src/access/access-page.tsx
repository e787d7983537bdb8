/** Access: tabs for tokens, policies, roles and auth methods, and for checking a permission. */
import { Plus, RefreshCw, ShieldOff } from "lucide-static";
import { useState } from "preact/hooks";
import { reasonOf } from "../api/errors.ts";
import { agentSettings } from "../agent-settings.ts";
import { client } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { token } from "../api/token.ts";
import { hrefOf } from "../navigation/location.ts";
import type { AccessKind, Page } from "../navigation/routes.ts";
import { Card } from "../components/card.tsx";
import { manualHref } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { lazy } from "../components/lazy.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { CardFailure, Command, Empty, Loading } from "../components/states.tsx";
import { Tabs } from "../components/tabs.tsx";
import { AccessList, type AccessLists } from "./access-list.tsx";
import { readOwnToken } from "./access-requests.ts";
import { ACCESS_KINDS, grantsText, managersTitle, PURPOSES, SINGULAR } from "./access.ts";
import { tokenName } from "./token-name.ts";
import { PermissionCheck } from "./permission-check.tsx";
import "./access.css";

const AccessRecordPage = lazy(
  "Access",
  async () => (await import("./access-record-page.tsx")).AccessRecordPage,
);

export function AccessPage({
  page,
}: {
  readonly page: Extract<Page, { name: "access" | "access-record" }>;
}) {
  if (!agentSettings.hasAcls) return <NoAccessControl />;
  if (page.name === "access") return <AccessTabs key={`${page.dc} ${token.value}`} page={page} />;
  return <AccessRecordPage key={`${hrefOf(page)} ${token.value}`} page={page} />;
}

function NoAccessControl() {
  return (
    <>
      <PageHeader
        title="Anyone can read and change everything"
        detail="Access control is disabled on this agent."
      >
        <a
          class="button primary"
          href={manualHref("docs/security/access-control.md")}
          target="_blank"
        >
          Read the guide
        </a>
      </PageHeader>
      <div class="card">
        <Empty
          icon={ShieldOff}
          title="Turn on access control"
          text="You can introduce tokens without downtime. The guide starts with this configuration, which still allows every request."
        >
          <Command text={'acl { enabled = true, default_policy = "allow" }'} />
        </Empty>
      </div>
    </>
  );
}

async function readLists(): Promise<AccessLists> {
  const { acl } = client.peek();
  const [tokens, policies, roles, methods] = await Promise.all([
    acl.token.list(),
    acl.policy.list(),
    acl.role.list(),
    acl.authMethod.list().catch((error: Error) => {
      // A secondary datacenter can have auth methods only if it replicates tokens.
      if (reasonOf(error) === "local-tokens-disabled") return [];
      throw error;
    }),
  ]);
  return { tokens, policies, roles, "auth-methods": methods };
}

function AccessTabs({ page }: { readonly page: Extract<Page, { name: "access" }> }) {
  const { dc, section } = page;
  const [loads, setLoads] = useState(0);
  const { value: lists, error } = useLoaded(readLists, String(loads));
  const { value: own } = useLoaded(() => readOwnToken(client.peek(), token.peek()), String(loads));
  const mayWrite = useAllowed("acl", "", "write");
  if (lists === undefined && error === undefined) return <Loading title="Access" />;

  const tabOf = (target: typeof section, label: string, count?: number) => ({
    label,
    count,
    href: hrefOf({ ...page, section: target }),
    isCurrent: target === section,
  });
  const tabs = (Object.keys(ACCESS_KINDS) as AccessKind[]).map((kind) =>
    tabOf(kind, ACCESS_KINDS[kind], lists?.[kind].length),
  );
  const purpose =
    section === "check"
      ? "Find out whether a token has a permission, and which rule applies."
      : PURPOSES[section];

  return (
    <>
      <PageHeader
        title="Access"
        detail={
          lists && section === "tokens" ? `${managersTitle(lists.tokens, lists.roles)}.` : purpose
        }
      >
        <button type="button" onClick={() => setLoads(loads + 1)}>
          <Icon of={RefreshCw} /> Reload
        </button>
        {section !== "check" && mayWrite && (
          <a
            class="button primary"
            href={hrefOf({ name: "access-record", dc, kind: section, id: "" })}
          >
            <Icon of={Plus} /> New {SINGULAR[section]}
          </a>
        )}
      </PageHeader>
      <Tabs label="Access" tabs={[...tabs, tabOf("check", "Permission check")]} />
      {section === "check" ? (
        <PermissionCheck key={loads} dc={dc} tokens={lists?.tokens ?? []} />
      ) : lists ? (
        <AccessList {...{ dc, lists, loads }} kind={section} ownId={own?.AccessorID ?? ""} />
      ) : (
        error && (
          <div class="card">
            <CardFailure error={error} needs="`acl:read`" />
          </div>
        )
      )}
      {lists === undefined && own !== undefined && (
        <Card title="Your token">
          <div class="pad">
            <b>{tokenName(own)}</b>
            <p class="detail">{grantsText(own) || "It has no policies."}</p>
          </div>
        </Card>
      )}
    </>
  );
}
