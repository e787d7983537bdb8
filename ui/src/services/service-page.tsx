/**
 * A service: its instances, what the failing ones have in common, and the actions for one instance.
 */
import type { CheckServiceNode } from "@rollcall/client";
import type { ComponentType } from "preact";
import { useRef, useState } from "preact/hooks";
import { agentSettings, dashboardUrlOf } from "../api/agent-settings.ts";
import { wallMs } from "../browser.ts";
import { faults, faultsNote } from "../api/catalog.ts";
import { columnWidths } from "../components/column-widths.ts";
import { client } from "../api/connection.ts";
import { useLive } from "../api/live-query.ts";
import { hrefOf, urlOf } from "../app/location.ts";
import {
  commonTraitText,
  compareInstances,
  instanceKey,
  instanceOf,
  instanceTexts,
  isMaintenanceCheck,
  NO_FAULTS,
  ownChecks,
  serviceTitle,
  sidecarText,
  STATUS_WORDS,
  uncheckedText,
  unsyncedTexts,
  withSidecars,
  worstOf,
  type Instance,
} from "../../../src/status/index.ts";
import { Checks } from "../components/checks.tsx";
import { CopyButton } from "../components/copy-button.tsx";
import { FailOpenNotice } from "./fail-open-notice.tsx";
import { Fields } from "../components/fields.tsx";
import { matchesFilter, matchesStatus, StatusFilter, TextFilter } from "../components/filters.tsx";
import { Basis, Findings } from "../components/findings.tsx";
import { useHeldOrder } from "../components/held-order.ts";
import { InstanceActions } from "./instance-actions.tsx";
import { lazy } from "../components/lazy.tsx";
import { Headings } from "../components/rows.tsx";
import { Failure, Loading, PartialNote } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import type { InstanceKey, Page, ServiceTab } from "../app/routes.ts";
import { useSidecars } from "../mesh/sidecars.ts";
import { timeOfDay } from "../components/time.ts";
import { LookupPage } from "./lookup-page.tsx";

type TabContent = ComponentType<{ readonly service: string; readonly dc: string }>;
const tabOf = (tab: ServiceTab, title: string, load: () => Promise<TabContent>) => ({
  tab,
  title,
  Content: lazy(title, load, { isTab: true }),
});
/** The tabs after that of the instances. */
const TABS = [
  tabOf("usage", "Used by", async () => {
    const { UsedBy } = await import("../usage/used-by.tsx");
    return ({ service }) => <UsedBy question="service" name={service} />;
  }),
  tabOf("timeline", "Timeline", async () => (await import("./timeline-page.tsx")).Timeline),
  tabOf("topology", "Topology", async () => (await import("../mesh/topology-page.tsx")).Topology),
  tabOf("routing", "Routing", async () => (await import("../mesh/routing-graph.tsx")).RoutingGraph),
];

export function ServicePage({ page }: { readonly page: Extract<Page, { name: "service" }> }) {
  const { dc, service, instance, tab } = page;
  const { value, error, isPartial } = useLive<readonly CheckServiceNode[]>(
    `${dc} ${service}`,
    async (options) => {
      const request = { ...options, path: service };
      const answer = await client.peek().call("GET /v1/health/service/:service", request);
      return { ...answer, value: (answer.value ?? []) as readonly CheckServiceNode[] };
    },
  );
  const [hadInstances, setHadInstances] = useState("");
  const proxies = useSidecars(service, dc);
  if (value === undefined || proxies === undefined || faults.value === undefined) {
    if (error === undefined) return <Loading title={service} />;
    return (
      <Failure
        title={`${service} cannot be shown`}
        error={error}
        needs={`\`service:read\` on \`${service}\``}
      />
    );
  }
  if (value.length > 0 && hadInstances !== service) setHadInstances(service);
  // A service without instances can have routes and downstreams.
  if (value.length === 0 && hadInstances !== service && tab === undefined) {
    return <LookupPage page={{ name: "lookup", dc, service }} />;
  }
  return (
    <Instances
      service={service}
      dc={dc}
      records={value}
      isPartial={isPartial}
      proxies={proxies}
      opened={instance}
      tab={tab}
    />
  );
}

interface InstancesProps {
  readonly service: string;
  readonly dc: string;
  readonly records: readonly CheckServiceNode[];
  /** Whether the token may not read further instances. */
  readonly isPartial: boolean;
  readonly proxies: readonly Instance[];
  /** The instance of the URL. */
  readonly opened: InstanceKey | undefined;
  readonly tab: ServiceTab | undefined;
}

function Instances({ service, dc, records, isPartial, proxies, opened, tab }: InstancesProps) {
  const instances = withSidecars(records.map(instanceOf), proxies);
  const attached = new Set(instances.flatMap(({ sidecars }) => sidecars ?? []));
  // A proxy without an instance on its node has a row of its own.
  const rows = [...instances, ...proxies.filter((proxy) => !attached.has(proxy))];
  const held = useHeldOrder(rows.toSorted(compareInstances), ({ key }) => key, service);
  const shown = held.items.filter(
    (one) => matchesStatus(one.status) && matchesFilter(...instanceTexts(one)),
  );
  const widths = columnWidths(rows, {
    name: ({ id }) => id,
    address: ({ address }) => address,
    node: ({ node }) => node,
  });

  const gone = useGone(instances);
  const dashboard = dashboardUrlOf(agentSettings.dashboardUrl, service, dc);
  const openedKey = opened && instanceKey(opened.node, opened.id);
  const reported = faults.value ?? NO_FAULTS;
  const findings = [
    ...unsyncedTexts(
      reported,
      rows.map(({ node }) => node),
    ),
    sidecarText(service, proxies),
    commonTraitText(instances),
  ];
  const Content = TABS.find((one) => one.tab === tab)?.Content;

  return (
    <>
      <nav class="crumbs" aria-label="Path">
        <a href={hrefOf({ name: "services", dc })}>Services</a>
      </nav>
      <div class="heading">
        <h1>{serviceTitle(service, instances, reported)}</h1>
        <a class="button" data-key="w" href={hrefOf({ name: "lookup", dc, service })}>
          Why is one missing? <kbd>w</kbd>
        </a>
        <a class="button" href={hrefOf({ name: "intentions", dc, service })}>
          Who may connect?
        </a>
        {dashboard !== "" && (
          <a class="button" href={dashboard} target="_blank" rel="noreferrer">
            Dashboard
          </a>
        )}
        <CopyButton
          label="Copy link"
          what="Link"
          text={() => urlOf(hrefOf({ name: "service", dc, service }))}
        />
      </div>
      <PartialNote isPartial={isPartial} />
      <Basis texts={[uncheckedText(instances), faultsNote.value]} />
      <Findings texts={findings} />
      <FailOpenNotice service={service} dc={dc} instances={instances} />
      <nav class="tabs" aria-label="Views of the service">
        <a
          href={hrefOf({ name: "service", dc, service })}
          aria-current={Content === undefined ? "page" : undefined}
        >
          Instances <small>{instances.length}</small>
        </a>
        {TABS.map((one) => (
          <a
            key={one.tab}
            href={hrefOf({ name: "service", dc, service, tab: one.tab })}
            aria-current={one.tab === tab ? "page" : undefined}
          >
            {one.title}
          </a>
        ))}
        <a class="button ask" href={hrefOf({ name: "troubleshoot", dc, service })}>
          Why can't it reach a service?
        </a>
      </nav>
      {Content !== undefined && <Content service={service} dc={dc} />}
      {Content === undefined && rows.length > 0 && (
        <div class="filters" role="search">
          <TextFilter label="Filter by ID, node, address or tag" />
          <StatusFilter />
          {shown.length < rows.length && (
            <p class="detail" role="status">
              {shown.length} of {rows.length} instances match.
            </p>
          )}
        </div>
      )}
      <div {...held.handlers} hidden={Content !== undefined}>
        {held.movedCount > 0 && (
          <button type="button" class="moved" onClick={held.sortAgain}>
            {held.movedCount} rows moved: sort again
          </button>
        )}
        <div
          class="rows instances"
          role="table"
          aria-label="Instances"
          hidden={shown.length === 0}
          style={widths}
        >
          <Headings columns={["", "Instance", "Address", "Node", "Tags and notes"]} />
          {shown.map((instance) => (
            <InstanceRow
              key={instance.key}
              instance={instance}
              isOpened={instance.key === openedKey}
            />
          ))}
        </div>
        <GoneInstances gone={gone} />
      </div>
    </>
  );
}

interface Gone {
  readonly instance: Instance;
  readonly atMs: number;
}

/** Returns the instances that were deregistered while the page was open, latest first. */
function useGone(instances: readonly Instance[]): readonly Gone[] {
  const known = useRef<readonly Instance[]>([]);
  const gone = useRef<readonly Gone[]>([]);
  const current = new Set(instances.map(({ key }) => key));
  const lost = known.current.filter(({ key }) => !current.has(key));
  known.current = instances;
  gone.current = [
    ...lost.map((instance) => ({ instance, atMs: wallMs() })),
    ...gone.current.filter(({ instance }) => !current.has(instance.key)),
  ];
  return gone.current;
}

function GoneInstances({ gone }: { readonly gone: readonly Gone[] }) {
  if (gone.length === 0) return null;
  return (
    <section>
      <h2>Deregistered while this page was open</h2>
      <div class="rows lookup" role="table" aria-label="Deregistered">
        <Headings columns={["", "Instance", "Address", "Time"]} />
        {gone.map(({ instance: { key, id, address, node }, atMs }) => (
          <div key={key} class="row" role="row">
            <StatusIcon status="none" label="" />
            <span role="cell">{id}</span>
            <span role="cell">
              {address} on {node}
            </span>
            <span role="cell" class="reason">
              Deregistered at {timeOfDay(atMs)}
            </span>
          </div>
        ))}
      </div>
    </section>
  );
}

/**
 * Whether an instance's row starts expanded. Only failing ones do, because more open rows would
 * hide the others.
 */
const isOpenAtFirst = ({ status }: Instance): boolean =>
  status === "critical" || status === "warning";

function InstanceRow({
  instance,
  isOpened,
}: {
  readonly instance: Instance;
  readonly isOpened: boolean;
}) {
  const [isOpen, setOpen] = useState(isOpened || isOpenAtFirst(instance));
  const { id, node, address, status, record, sidecars = [] } = instance;
  const maintenance = (record.Checks ?? []).find(isMaintenanceCheck);
  const isUnknown = faults.value?.unsynced.has(node) === true;
  const words = isUnknown ? `last known as ${STATUS_WORDS[status]}` : STATUS_WORDS[status];

  return (
    <div class={isOpen ? "instance open" : "instance"} role="rowgroup">
      <div class="row" role="row">
        <StatusIcon status={isUnknown ? worstOf([status, "warning"]) : status} label="" />
        <span role="cell" class="name">
          <button
            type="button"
            class="opener"
            aria-expanded={isOpen}
            aria-label={`${id} on ${node}, ${words}`}
            onClick={() => setOpen(!isOpen)}
          >
            {id}
          </button>
        </span>
        <span role="cell" class="address">
          {address}
        </span>
        <span role="cell" class="node">
          {node}
        </span>
        <span role="cell" class="reason">
          {isUnknown ? words : (maintenance?.Notes ?? (record.Service.Tags ?? []).join(", "))}
        </span>
        <span role="cell" class="row-actions">
          <InstanceActions instance={instance} />
        </span>
      </div>
      {isOpen && (
        <div role="row" class="details">
          <div role="cell">
            <Checks checks={record.Checks ?? []} />
            {sidecars.map((proxy) => (
              <div key={proxy.key} class="sidecar">
                <h2>
                  Sidecar {proxy.id} <small>{proxy.address}</small>
                </h2>
                <Checks checks={ownChecks(proxy)} />
              </div>
            ))}
            <InstanceFields instance={instance} />
          </div>
        </div>
      )}
    </div>
  );
}

function InstanceFields({ instance: { record, node, id } }: { readonly instance: Instance }) {
  const { Service, Node } = record;
  const addresses = Object.entries(Service.TaggedAddresses ?? {}).map(
    ([name, { Address, Port }]) => [name, `${Address}:${Port}`] as const,
  );
  const target = Service.Proxy.DestinationServiceName;
  const { Passing, Warning } = Service.Weights;
  return (
    <>
      <Fields
        title="Instance"
        fields={[
          ["ID", id],
          ["Node", `${node} (${Node.Address})`],
          ["Tags", (Service.Tags ?? []).join(", ")],
          ["Proxy for", target ?? ""],
          [
            "Weights",
            Passing === 1 && Warning === 1 ? "" : `${Passing} passing, ${Warning} warning`,
          ],
        ]}
      />
      <Fields title="Addresses" fields={addresses} />
      <Fields title="Metadata" fields={Object.entries(Service.Meta ?? {})} />
      <Fields title="Metadata of the node" fields={Object.entries(Node.Meta ?? {})} />
    </>
  );
}
