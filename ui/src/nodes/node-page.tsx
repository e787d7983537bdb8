/** A node: its checks, instances, sessions, distances and metadata, on one page. */
import type { NodeInfo, Session } from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { faults, faultsNote } from "../api/catalog.ts";
import { columnWidths } from "../components/column-widths.ts";
import { client } from "../api/connection.ts";
import { polled, useLive } from "../api/live-query.ts";
import { hrefOf } from "../app/location.ts";
import {
  clockTexts,
  dnsTexts,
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
import { Maintenance } from "../services/agent-form.tsx";
import { Checks } from "../components/checks.tsx";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Fields } from "../components/fields.tsx";
import {
  countText,
  matchesFilter,
  matchesStatus,
  StatusFilter,
  TextFilter,
} from "../components/filters.tsx";
import { Basis, Findings } from "../components/findings.tsx";
import { sayChanged } from "../components/messages.tsx";
import { Headings } from "../components/rows.tsx";
import { Failure, Loading, Notice } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { distancesFrom, roundTripText, type Distance } from "./round-trip.ts";
import type { Page } from "../app/routes.ts";
import "./nodes.css";

export function NodePage({ page }: { readonly page: Extract<Page, { name: "node" }> }) {
  const { dc, node } = page;
  const { value, error } = useLive(`${dc} ${node}`, async (options) => {
    const answer = await client
      .peek()
      .call("GET /v1/internal/ui/node/:node", { ...options, path: node });
    return answer;
  });

  const crumbs = (
    <nav class="crumbs" aria-label="Path">
      <a href={hrefOf({ name: "nodes", dc })}>Nodes</a>
    </nav>
  );
  if (value === undefined || faults.value === undefined) {
    if (error === undefined) return <Loading title={node} />;
    const isUnknown = "status" in error && error.status === 404;
    return (
      <>
        {crumbs}
        {isUnknown ? (
          <Notice
            title={`No node "${node}" in ${dc}`}
            text="It was removed, it never joined, or your token has no `node:read` on it."
          />
        ) : (
          <Failure
            title={`${node} cannot be shown`}
            error={error}
            needs={`\`node:read\` on \`${node}\``}
          />
        )}
      </>
    );
  }

  return (
    <>
      {crumbs}
      <NodeSections dc={dc} info={value} />
    </>
  );
}

function NodeSections({ dc, info }: { readonly dc: string; readonly info: NodeInfo }) {
  const { Node: name, Address, Meta, TaggedAddresses, ID } = info;
  const checks = info.Checks ?? [];
  const isDown = checks.some(isUnreachable);
  const reported = faults.value ?? NO_FAULTS;
  const instances = (info.Services ?? []).map(({ ID: id, Service, Port, Address: own, Tags }) => {
    const last = statusOfChecks(checks.filter(({ ServiceID }) => ["", id].includes(ServiceID)));
    return {
      id,
      service: Service,
      address: `${own || Address}${Port === 0 ? "" : `:${Port}`}`,
      tags: (Tags ?? []).join(", "),
      status: reported.unsynced.has(name) ? worstOf([last, "warning"]) : last,
    };
  });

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
      <div class="heading">
        <h1>{titleOf(info, reported)}</h1>
        <a class="button" href={hrefOf({ name: "changes", dc }, { filter: name })}>
          Changes
        </a>
        {isDown ? (
          <RemoveNode name={name} />
        ) : (
          checks.some(({ CheckID }) => CheckID === "serfHealth") && (
            <MaintenanceButton info={info} />
          )
        )}
      </div>
      <Basis texts={[faultsNote.value]} />
      <Findings
        texts={[
          ...conflictTexts(reported, name),
          ...unsyncedTexts(reported, [name]),
          ...indirectTexts(reported, name),
          ...clockTexts(reported, name),
          ...dnsTexts(reported, name),
        ]}
      />
      <div class="filters" role="search">
        <TextFilter label="Filter checks, instances and sessions" />
        <StatusFilter />
      </div>
      <Section tab="health-checks" title="Checks" count={countText(shownChecks, checks)}>
        <div class="panel" hidden={shownChecks.length === 0 && checks.length > 0}>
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
            class="rows nodes of-node"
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
                  <a href={hrefOf({ name: "service", dc, service, instance: { node: name, id } })}>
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
      <Sessions node={name} />
      <Distances node={name} />
      <Section tab="metadata" title="Metadata">
        <div class="panel details-fields">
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
  const section = useRef<HTMLElement>(null);
  useEffect(() => {
    if (location.pathname.endsWith(`/${tab}`)) section.current?.scrollIntoView();
  }, []);
  return (
    <section ref={section}>
      <h2>
        {title} {count !== undefined && <small>{count}</small>}
      </h2>
      {children}
    </section>
  );
}

function titleOf({ Node, Checks: all }: NodeInfo, { unsynced }: MemberFaults): string {
  const checks = all ?? [];
  if (checks.some(isUnreachable)) return `${Node} is unreachable`;
  if (unsynced.has(Node)) return `${Node} cannot update the catalog`;
  const active = checks.filter((check) => !isMaintenanceCheck(check));
  const failing = active.filter(({ Status }) => Status !== "passing").length;
  if (failing > 0) {
    return `${Node}: ${failing} of ${active.length} checks ${failing === 1 ? "is" : "are"} not passing`;
  }
  if (checks.some((check) => isMaintenanceCheck(check) && check.ServiceID === "")) {
    return `${Node} is in maintenance`;
  }
  if (active.length === 0) return `${Node} has no checks`;
  return active.length === 1
    ? `${Node}: its check passes`
    : `${Node}: all ${active.length} checks pass`;
}

function RemoveNode({ name }: { readonly name: string }) {
  const remove = async (): Promise<void> => {
    await client.peek().agent.forceLeave(name);
    sayChanged(`Removed node ${name}`);
  };
  return (
    <ConfirmButton action="Remove" object={name} asksName run={remove}>
      <p>
        Its services leave the catalog, and its sessions end. If its agent still runs, the node
        joins again by itself.
      </p>
    </ConfirmButton>
  );
}

function MaintenanceButton({ info }: { readonly info: NodeInfo }) {
  const [isOpen, setOpen] = useState(false);
  const close = (): void => setOpen(false);
  const { Node: node, Checks } = info;
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Maintenance...
      </button>
      {isOpen && (
        <Dialog title={`Maintenance of ${node}`} onClose={close}>
          <DialogHeading text={node} close={close} />
          <Maintenance target={{ node, serviceId: "" }} checks={Checks ?? []} close={close} />
        </Dialog>
      )}
    </>
  );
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
  if (value === undefined || value.length === 0) return null;
  const shown = value.filter(({ Name, ID }) => matchesFilter(Name, ID));
  const widths = columnWidths(value, { name: ({ Name, ID }) => Name || ID });
  return (
    <Section tab="lock-sessions" title="Sessions" count={countText(shown, value)}>
      <div
        class="rows sessions"
        role="table"
        aria-label="Sessions"
        hidden={shown.length === 0}
        style={widths}
      >
        <Headings columns={["Session", "Lifetime", "Actions"]} />
        {shown.map((session) => (
          <SessionRow key={session.ID} session={session} />
        ))}
      </div>
    </Section>
  );
}

function SessionRow({ session }: { readonly session: Session }) {
  const { ID, Name, TTL, Behavior } = session;
  const atEnd =
    Behavior === "delete" ? "deletes the keys that it has locked" : "releases its locks";
  const destroy = async (): Promise<void> => {
    await client.peek().session.destroy(ID);
    sayChanged(`Destroyed session ${Name || ID}`);
  };
  return (
    <div class="row" role="row">
      <span role="cell" class="name">
        {Name || ID}
      </span>
      <span role="cell" class="reason">
        {TTL === "" ? "no TTL" : `TTL ${TTL}`}, {atEnd} at its end
      </span>
      <span role="cell" class="row-actions">
        <ConfirmButton action="Destroy" object={`session ${Name || ID}`} isPlain run={destroy}>
          <p>This {atEnd}. The program that created it must create another one.</p>
        </ConfirmButton>
      </span>
    </div>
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
  const text = ({ ms }: Distance): string => roundTripText(ms);
  return (
    <Section tab="round-trip-time" title="Distance">
      <div class="panel distances">
        <span>
          {text(nearest)} {nearest.node} (nearest)
        </span>
        {distances.length > 2 && <span>{text(median)} median</span>}
        {distances.length > 1 && (
          <span>
            {text(farthest)} {farthest.node} (farthest)
          </span>
        )}
        <svg viewBox="0 0 400 16" aria-hidden="true">
          {distances.map(({ node: other, ms }) => (
            <circle key={other} cx={8 + (ms / farthest.ms) * 384} cy="8" r="4" />
          ))}
        </svg>
      </div>
    </Section>
  );
}
