/** A node: its checks, instances, sessions, distances and metadata, on one page. */
import { History, Lock } from "lucide-static";
import type { NodeInfo, Session } from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { faults, faultsNote } from "../api/catalog.ts";
import { columnWidths } from "../components/column-widths.ts";
import { client } from "../api/connection.ts";
import { polled, useLive } from "../api/live-query.ts";
import { hrefOf } from "../navigation/location.ts";
import {
  clockTexts,
  dnsTexts,
  faultReason,
  faultsForService,
  conflictTexts,
  indirectTexts,
  isMaintenanceCheck,
  isUnreachable,
  NO_FAULTS,
  statusOfCheck,
  statusOfChecks,
  unsyncedTexts,
  worstOf,
  type MemberFaults,
} from "../../../src/status/index.ts";
import { instancesOn } from "../services/instances-at.ts";
import { Checks } from "../components/checks.tsx";
import { Fields } from "../components/fields.tsx";
import {
  countText,
  matchesFilter,
  matchesStatus,
  needsFilter,
  StatusFilter,
  TextFilter,
} from "../components/filters.tsx";
import { Findings } from "../components/findings.tsx";
import { Headings } from "../components/rows.tsx";
import {
  Denied,
  Empty,
  Failure,
  Loading,
  Notice,
  PartialNote,
  StaleNote,
} from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { distancesFrom, roundTripText, type Distance } from "./round-trip.ts";
import type { Page } from "../navigation/routes.ts";
import { Card } from "../components/card.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Icon } from "../components/icon.tsx";
import { useAllowed } from "../api/permission.ts";
import { mayBePartial } from "./may-be-partial.ts";
import { DestroySession, NodeActions } from "./node-actions.tsx";
import "./nodes.css";

export function NodePage({ page }: { readonly page: Extract<Page, { name: "node" }> }) {
  const { dc, node } = page;
  const { value, error, isPartial } = useLive(`${dc} ${node}`, async (options) => {
    const answer = await client
      .peek()
      .call("GET /v1/internal/ui/node/:node", { ...options, path: node });
    return answer;
  });
  const mayRead = useAllowed("node", node, "read");
  const needs = `\`node:read\` on \`${node}\``;

  if (!mayRead) return <Denied title={`No access to ${node}`} needs={needs} />;
  if (error !== undefined && "status" in error && error.status === 404) {
    return (
      <Notice
        title={`No node "${node}" in ${dc}`}
        text="It was removed, it never joined, or your token lacks `node:read` on it."
      />
    );
  }
  if (value === undefined || faults.value === undefined) {
    if (error === undefined) return <Loading title={node} />;
    return <Failure title={`Can't load ${node}`} error={error} needs={needs} />;
  }
  return (
    <>
      <StaleNote error={error} />
      <NodeSections dc={dc} info={value} isPartial={mayBePartial(isPartial)} />
    </>
  );
}

function NodeSections({
  dc,
  info,
  isPartial,
}: Readonly<{ dc: string; info: NodeInfo; isPartial: boolean }>) {
  const { Node: name, Address, Meta, TaggedAddresses, ID } = info;
  const checks = info.Checks ?? [];
  const reported = faults.value ?? NO_FAULTS;
  const worst = worstOf([
    statusOfChecks(checks),
    ...(faultReason(reported, name) === "" ? [] : ["warning" as const]),
  ]);

  const instances = instancesOn(info).map(({ id, address, status, record: { Service } }) => ({
    id,
    address,
    service: Service.Service,
    tags: (Service.Tags ?? []).join(", "),
    status: faultsForService(reported, Service.Service).unsynced.has(name)
      ? worstOf([status, "warning"])
      : status,
  }));

  const shownInstances = instances.filter(
    ({ id, service, address, tags, status }) =>
      matchesStatus(status) && matchesFilter(id, service, address, tags),
  );
  const shownChecks = checks.filter(
    (check) =>
      matchesStatus(statusOfCheck(check)) &&
      matchesFilter(check.Name, check.ServiceID, check.ServiceName, check.Output),
  );
  const widths = columnWidths(instances, {
    name: ({ id }) => id,
    address: ({ address }) => address,
  });

  return (
    <>
      <PageHeader
        title={titleOf(info, reported)}
        status={isPartial && worst === "passing" ? "none" : worst}
        detail={`${Address} in ${dc}. ${faultsNote.value}`}
      >
        <a class="button" href={hrefOf({ name: "changes", dc }, { filter: name })}>
          <Icon of={History} />
          Changes
        </a>
        <NodeActions dc={dc} info={info} />
      </PageHeader>
      <PartialNote isPartial={isPartial} />
      <Findings
        texts={[
          ...conflictTexts(reported, name),
          ...unsyncedTexts(reported, [name]),
          ...(reported.denied.get(name) ?? []).map(
            (service) => `The token for ${service} is denied, so its checks here may be outdated.`,
          ),
          ...indirectTexts(reported, name),
          ...clockTexts(reported, name),
          ...dnsTexts(reported, name),
        ]}
      />
      {needsFilter(checks.length + instances.length) && (
        <div class="filters" role="search">
          <TextFilter label="Filter checks, instances and sessions" />
          <StatusFilter />
        </div>
      )}
      <div class="with-aside">
        <div class="stack">
          <Section tab="health-checks" title="Checks" count={countText(shownChecks, checks)}>
            <div class="pad" hidden={shownChecks.length === 0 && checks.length > 0}>
              <Checks checks={shownChecks} isMixed />
            </div>
          </Section>
          {instances.length > 0 && (
            <Section
              tab="service-instances"
              title="Instances"
              count={countText(shownInstances, instances)}
            >
              <div
                class="rows nodes node-instances"
                role="table"
                aria-label="Instances"
                hidden={shownInstances.length === 0}
                style={widths}
              >
                <Headings columns={["", "Instance", "Address", "Tags"]} />
                {shownInstances.map(({ id, service, address, tags, status }) => (
                  <div key={id} class="row" role="row">
                    <StatusIcon status={status} label="" />
                    <span role="cell" class="name">
                      <a
                        href={hrefOf({
                          name: "service",
                          dc,
                          service,
                          instance: { node: name, id },
                        })}
                      >
                        {id}
                      </a>
                    </span>
                    <span role="cell" class="address">
                      {address}
                    </span>
                    <span role="cell" class="reason">
                      {tags}
                    </span>
                  </div>
                ))}
              </div>
            </Section>
          )}
        </div>
        <div class="stack node-facts">
          <Section tab="metadata" title="Details">
            <div class="pad stack">
              <Fields
                title="Node"
                fields={[
                  ["ID", ID],
                  ["Address", Address],
                ]}
              />
              <Fields title="Addresses" fields={Object.entries(TaggedAddresses ?? {})} />
              <Fields title="Metadata" fields={Object.entries(Meta ?? {})} />
            </div>
          </Section>
          <Sessions node={name} />
          <Distances node={name} />
        </div>
      </div>
    </>
  );
}

interface SectionProps {
  /** The last part of the path in Consul's UI, where the section is a tab. */
  readonly tab: string;
  readonly title: string;
  readonly count?: string;
  readonly children: ComponentChildren;
}

function Section({ tab, title, count, children }: SectionProps) {
  const section = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (location.pathname.endsWith(`/${tab}`)) section.current?.scrollIntoView();
  }, []);
  return (
    <div ref={section}>
      <Card title={title} note={count}>
        {children}
      </Card>
    </div>
  );
}

function titleOf({ Node, Checks: all }: NodeInfo, { unsynced }: MemberFaults): string {
  const checks = all ?? [];
  if (checks.some(isUnreachable)) return `${Node} is unreachable`;
  if (unsynced.has(Node)) return `${Node} cannot update the catalog`;
  const active = checks.filter((check) => !isMaintenanceCheck(check));
  const failing = active.filter(({ Status }) => Status !== "passing").length;
  if (failing === 1 && active.length === 1) return `${Node}: its only check is not passing`;
  if (failing > 0) {
    return `${Node}: ${failing} of ${active.length} checks ${failing === 1 ? "is" : "are"} not passing`;
  }
  if (checks.some((check) => isMaintenanceCheck(check) && check.ServiceID === "")) {
    return `${Node} is in maintenance`;
  }
  if (active.length === 0) return `${Node} has no checks`;
  return active.length === 1
    ? `${Node}: its only check is passing`
    : `${Node}: all ${active.length} checks are passing`;
}

function Sessions({ node }: { readonly node: string }) {
  const { value } = useLive(
    `sessions ${node}`,
    polled(async (options) => {
      const answer = await client
        .peek()
        .call("GET /v1/session/node/:node", { ...options, path: node });
      return { ...answer, value: answer.value ?? [] };
    }),
  );
  const isAllowed = useAllowed("session", node, "read");
  if (!isAllowed) {
    return (
      <Section tab="lock-sessions" title="Sessions">
        <Empty icon={Lock} title="No access" text="Your token needs `session:read`." />
      </Section>
    );
  }
  if (value === undefined || value.length === 0) return null;

  const shown = value.filter(({ Name, ID }) => matchesFilter(Name, ID));
  return (
    <Section tab="lock-sessions" title="Sessions" count={countText(shown, value)}>
      <ul class="list">
        {shown.map((session) => (
          <SessionRow key={session.ID} session={session} />
        ))}
      </ul>
    </Section>
  );
}

function SessionRow({ session }: { readonly session: Session }) {
  const { ID, Name, TTL, Behavior } = session;
  const atEnd = Behavior === "delete" ? "deletes its locked keys" : "releases its locks";
  return (
    <li>
      <p class="grow">
        <b>{Name || ID}</b>
        <small>
          {TTL === "" ? "No TTL" : `TTL ${TTL}`}, {atEnd} when it ends
        </small>
      </p>
      <DestroySession session={session} effect={atEnd} />
    </li>
  );
}

function Distances({ node }: { readonly node: string }) {
  const [distances, setDistances] = useState<readonly Distance[]>([]);
  useEffect(() => {
    const stopped = new AbortController();
    const load = async (): Promise<void> => {
      setDistances(
        distancesFrom(node, await client.peek().coordinate.nodes({ signal: stopped.signal })),
      );
    };
    // Without coordinates the section is left out.
    load().catch(() => {});
    return () => stopped.abort();
  }, [node]);
  const nearest = distances[0];
  const median = distances[Math.floor(distances.length / 2)];
  const farthest = distances.at(-1);
  if (nearest === undefined || median === undefined || farthest === undefined) return null;

  const row = (label: string, { node: other, ms }: Distance) => (
    <li>
      <span class="detail">{label}</span>
      <span class="grow">{other}</span>
      <b>{roundTripText(ms)}</b>
    </li>
  );
  return (
    <Section tab="round-trip-time" title="Round-trip time">
      <ul class="list">
        {row("Nearest", nearest)}
        {distances.length > 2 && row("Median", median)}
        {distances.length > 1 && row("Farthest", farthest)}
      </ul>
    </Section>
  );
}
