/** The list of services, with those that need attention first. */
import type { NodeService } from "@rollcall/client";
import { useMemo } from "preact/hooks";
import { agentSettings } from "../agent-settings.ts";
import { catalog, faultsNote, overview } from "../api/catalog.ts";
import { columnWidths } from "../components/column-widths.ts";
import { datacenter } from "../api/connection.ts";
import { useFailOpen, type FailOpenState } from "./fail-open.ts";
import { hrefOf, queryValue, setQueryValue, urlOf } from "../navigation/location.ts";
import { CopyButton } from "../components/copy-button.tsx";
import { Choice, needsFilter, TextFilter } from "../components/filters.tsx";
import { LocalFirstStep } from "../components/first-step.tsx";
import { useHeldOrder } from "../components/held-order.ts";
import { Rows, type Column } from "../components/rows.tsx";
import {
  Empty,
  Failure,
  Loading,
  NothingVisible,
  PartialNote,
  StaleNote,
} from "../components/states.tsx";
import { Since } from "../components/since.tsx";
import { InstanceStrip, StatusIcon, stripWidthPx } from "../components/status-icon.tsx";
import { matchesUnused, UnknownNote, UnusedFilter, unusedPeriod } from "../usage/unused-filter.tsx";
import { useUsage, useVerdicts } from "../usage/read-usage.ts";
import {
  effectText,
  overviewDetail,
  overviewTitle,
  worstFirst,
  worstOf,
  type NodeProblem,
  type Overview,
  type ServiceHealth,
} from "../../../src/status/index.ts";
import { Card } from "../components/card.tsx";
import { PageHeader } from "../components/page-header.tsx";
import type { Failover } from "../map/failover.ts";
import { useFailovers } from "../map/read-failover.ts";
import { STATE_ICONS, stateOf } from "../map/service-state.ts";
import { ServicesTabs } from "../components/services-tabs.tsx";
import { Basis } from "../components/findings.tsx";
import { describeAddressSearch, useInstancesAt } from "./use-typed-read.ts";
import "./services.css";

/** A group of the list. `attention` also has the lines of failing nodes. */
type Group = "attention" | "maintenance" | "healthy";
interface Item {
  readonly group: Group;
  readonly key: string;
  /** Name and tags in lower case, for the filter. */
  readonly text: string;
  readonly service?: ServiceHealth;
  readonly node?: NodeProblem;
  /** Whether the line of a node stands for it, unless the list is filtered. */
  readonly isOnFailingNode?: boolean;
}
const GROUPS: readonly (readonly [Group, string])[] = [
  ["attention", "Needs attention"],
  ["maintenance", "In maintenance"],
  ["healthy", "Healthy"],
];

const columnsOf = (group: Group): readonly Column[] => [
  "",
  "Service",
  ["Instances", "right"],
  ["Health", "right"],
  ...(group === "healthy" ? ["Tags"] : ["Reason", ["Since", "right"] as const]),
];

const STATES = ["down", "degraded", "maintenance", "restarting", "healthy"] as const;
/** Bounds the prepared queries that the page runs to find out where lookups go. */
const FAILOVERS_MAX = 20;

const SORT = { worst: "Worst first", name: "Name", size: "Most instances" } as const;

export function ServicesPage() {
  const found = overview.value;
  const { error } = catalog.value;
  if (found === undefined) {
    if (error === undefined) return <Loading title="Services" />;
    return <Failure title="Can't load services" error={error} needs="`service:read`" />;
  }
  if (found.total === 0) return <NoServices />;

  // The servers register themselves, so a new cluster has one service.
  const isNew = found.total === 1 && found.all.has("consul") && !catalog.value.isPartial;
  return (
    <>
      <ServiceList found={found} />
      {isNew && <FirstService />}
    </>
  );
}

function NoServices() {
  if (agentSettings.hasAcls) {
    return (
      <>
        <ServicesTabs />
        <NothingVisible title="No services are visible" needs="`service:read`" />
      </>
    );
  }
  return (
    <>
      <PageHeader title="No services are registered" />
      <ServicesTabs />
      <FirstService />
    </>
  );
}

function FirstService() {
  return (
    <LocalFirstStep
      title="Register your first service"
      text="This page lists your apps and databases with their health. The `consul` service represents Rollcall's servers. This command registers a service named `web`."
      command="services register"
      words={["-name=web", "-port=8080"]}
      needs="service:write"
      guide="docs/services/register.md"
    />
  );
}

function ServiceList({ found }: { readonly found: Overview }) {
  const dc = datacenter.value;
  const filter = queryValue("filter");
  const status = queryValue("status");
  const source = queryValue("source");
  const sort = queryValue("sort", "worst");

  const sorted = useMemo(() => sortedItems(found, sort), [found, sort]);
  const period = unusedPeriod();
  const usage = useUsage(period === "" ? undefined : { question: "services", period });
  const verdictOf = useVerdicts(usage);
  const isFiltered = `${filter}${status}${source}${period}` !== "";
  const atAddress = useInstancesAt(filter);
  const named = new Set(atAddress.value?.map(({ record }) => ownerOf(record.Service)));
  const matches = matcher({ filter, status, source }, named);
  const isShown = (item: Item): boolean => matches(item) && matchesUnused(verdictOf(item.key));
  const items = sorted.filter(isFiltered ? isShown : (item) => item.isOnFailingNode !== true);
  const doubt = describeAddressSearch(atAddress);
  const reset = [dc, filter, status, source, period, sort, named.size].join("\n");
  const { items: held, movedCount, sortAgain, handlers } = useHeldOrder(items, keyOf, reset);

  const unserved = [...found.attention, ...found.onFailingNodes, ...found.maintenance].filter(
    ({ passing }) => passing === 0,
  );
  const failovers = useFailovers(
    unserved.slice(0, FAILOVERS_MAX).map(({ name }) => name),
  ).byService;

  const title = overviewTitle(found);
  const builtInNote = found.all.has("consul")
    ? " The total includes the built-in consul service, which Overview leaves out."
    : "";
  const failOpen = useFailOpen(dc, hasNoPassingInstance);
  const widths = useMemo(() => widthsOf(found, failOpen), [found, failOpen]);

  return (
    <>
      <PageHeader title={title} detail={overviewDetail(found, dc) + builtInNote}>
        <CopyButton label="Copy as text" what="List" text={() => textOf(found, title, dc)} />
      </PageHeader>
      <ServicesTabs />
      <StaleNote error={catalog.value.error} />
      <PartialNote isPartial={catalog.value.isPartial} />
      {faultsNote.value !== "" && <p class="detail">{faultsNote.value}</p>}
      <FailingOpen states={failOpen} dc={dc} />
      {(isFiltered || needsFilter(found.total)) && <Filters found={found} sort={sort} />}
      {period !== "" && (
        // The servers register themselves as the service `consul`, and give no verdict on it.
        <UnknownNote
          usage={usage}
          verdicts={[...found.all.keys()].filter((name) => name !== "consul").map(verdictOf)}
          noun={["service", "services"]}
        />
      )}
      <div class="stack" {...handlers}>
        {movedCount > 0 && (
          <button type="button" class="moved" onClick={sortAgain}>
            {movedCount === 1 ? "1 row" : `${movedCount} rows`} moved: sort again
          </button>
        )}
        {GROUPS.map(([group, label]) => {
          const rows = held.filter((item) => item.group === group);
          if (rows.length === 0) return null;
          // A node's row stands for many services, so a count would contradict the title.
          const count = group === "attention" ? undefined : rows.length.toLocaleString("en");
          return (
            <Card key={group} title={label} note={count}>
              <Rows
                label={label}
                columns={columnsOf(group)}
                items={rows}
                keyOf={keyOf}
                stateOf={tintKeyOf}
                class="services"
                widths={widths}
              >
                {(item) => (
                  <Cells
                    failover={failovers.get(item.key)}
                    item={item}
                    dc={dc}
                    failOpen={failOpen?.get(item.key.toLowerCase())}
                  />
                )}
              </Rows>
            </Card>
          );
        })}
      </div>
      <Basis texts={[doubt]} />
      {held.length === 0 && doubt === "" && (period === "" || usage !== undefined) && (
        <NoMatch filter={filter} />
      )}
    </>
  );
}

/**
 * Returns the widths of the columns. All groups get the same, and a filter does not change them.
 */
function widthsOf({ all }: Overview, failOpen: ReturnType<typeof useFailOpen>) {
  const services = [...all.values()];
  const stripPx = services.reduce((widest, one) => Math.max(widest, stripWidthPx(one)), 0);
  return {
    "--strip": `${stripPx}px`,
    ...columnWidths(services, {
      name: ({ name }) => (failOpen?.has(name.toLowerCase()) ? `${name} fail-open is on` : name),
      number: ({ total }) => `${total} of ${total} healthy`,
    }),
  };
}

const hasNoPassingInstance = (lowerCaseName: string): boolean =>
  [...(overview.peek()?.all.values() ?? [])].some(
    ({ name, passing }) => passing === 0 && name.toLowerCase() === lowerCaseName,
  );

/**
 * Shows a notice about the services that fail open now. Their own rows may not be visible, because
 * the row of a failing node can stand for them, and a filter can hide them.
 */
function FailingOpen({
  states,
  dc,
}: {
  readonly states: ReturnType<typeof useFailOpen>;
  readonly dc: string;
}) {
  const names = [...(overview.value?.all.keys() ?? [])].filter(
    (name) => states?.get(name.toLowerCase()) === "active",
  );
  if (names.length === 0) return null;
  return (
    <p class="finding with-action">
      <span>DNS is returning failing instances for these services because none are healthy:</span>
      {names.map((service) => (
        <a key={service} class="button" href={hrefOf({ name: "service", dc, service })}>
          {service}
        </a>
      ))}
    </p>
  );
}

const keyOf = (item: Item): string => item.key;
const tintKeyOf = ({ service }: Item): string =>
  service === undefined ? "" : `${service.status} ${service.passing}`;

const ORDERS: Readonly<Record<keyof typeof SORT, (a: ServiceHealth, b: ServiceHealth) => number>> =
  {
    worst: worstFirst,
    name: (a, b) => (a.name < b.name ? -1 : 1),
    size: (a, b) => b.total - a.total || (a.name < b.name ? -1 : 1),
  };

/**
 * Returns all rows in their groups. They are sorted once for each change of the catalog, not for
 * each typed letter.
 */
function sortedItems(found: Overview, sort: string): readonly Item[] {
  const order = ORDERS[sort as keyof typeof SORT] ?? worstFirst;
  const onFailingNodes = new Set(found.onFailingNodes);
  const groups = { ...found, attention: [...found.attention, ...onFailingNodes] };
  return [
    ...found.nodes.map((node) => ({
      group: "attention" as const,
      key: node.title,
      text: "",
      node,
    })),
    ...GROUPS.flatMap(([group]) =>
      groups[group].toSorted(order).map((service) => {
        const text = [service.name, ...service.tags].join("\n").toLowerCase();
        return {
          group,
          key: service.name,
          text,
          service,
          isOnFailingNode: onFailingNodes.has(service),
        };
      }),
    ),
  ];
}

/** Returns the service under which the list shows an instance. A sidecar has no row of its own. */
const ownerOf = ({ Service, Proxy }: NodeService): string => {
  const target = Proxy.DestinationServiceName ?? "";
  return overview.value?.all.has(Service) ? Service : target;
};

/**
 * Returns the test for the rows that match the filters. The rows of nodes match no filter.
 *
 * @param atAddress the services with an instance at the address in `filter`
 */
function matcher(
  { filter, status, source }: Readonly<Record<"filter" | "status" | "source", string>>,
  atAddress: ReadonlySet<string>,
): (item: Item) => boolean {
  const wanted = filter.trim().toLowerCase();
  return ({ text, service }) =>
    service !== undefined &&
    (text.includes(wanted) || atAddress.has(service.name)) &&
    (status === "" || STATE_ICONS[stateOf(service)] === status) &&
    (source === "" || service.sources.includes(source));
}

const sourcesOf = ({ all }: Overview): readonly string[] =>
  [...new Set([...all.values()].flatMap(({ sources }) => sources))].toSorted();

function Filters({ found, sort }: { readonly found: Overview; readonly sort: string }) {
  const sources = useMemo(() => sourcesOf(found), [found]);
  return (
    <div class="filters" role="search">
      <TextFilter label="Filter by name, tag or address" />
      <Choice
        name="status"
        label="State"
        options={STATES.map((state) => [STATE_ICONS[state], state])}
      />
      {sources.length > 0 && (
        <Choice name="source" label="Source" options={sources.map((each) => [each, each])} />
      )}
      <UnusedFilter />
      <select
        aria-label="Order"
        onChange={(event) => setQueryValue("sort", event.currentTarget.value, "worst")}
      >
        {Object.entries(SORT).map(([value, label]) => (
          <option key={value} value={value} selected={value === sort}>
            {label}
          </option>
        ))}
      </select>
    </div>
  );
}

interface CellsProps {
  readonly item: Item;
  readonly dc: string;
  readonly failOpen: FailOpenState | undefined;
  readonly failover: Failover | undefined;
}

function Cells({ item, dc, failOpen, failover }: CellsProps) {
  const { node, service } = item;
  if (node !== undefined) {
    return (
      <>
        <StatusIcon status={node.status} label="" />
        <span role="cell" class="name wide">
          <a href={hrefOf({ name: "node", dc, node: node.node })}>{node.title}</a>
        </span>
        <span role="cell" class="reason" title={node.services.join(", ")}>
          {effectText(node)}
        </span>
        <Since ms={node.sinceMs} />
      </>
    );
  }
  if (service === undefined) return null;

  const state = stateOf(service);
  const { name, passing, total, counts, reason, tags, sinceMs, rolloutProblem } = service;
  return (
    <>
      <StatusIcon
        status={worstOf([STATE_ICONS[state], rolloutProblem ? "warning" : "none"])}
        label=""
      />
      <span role="cell" class="name">
        <a
          href={hrefOf({ name: "service", dc, service: name })}
          aria-label={`${name}, ${state}, ${passing} of ${total} healthy`}
        >
          {name}
        </a>
        {failOpen !== undefined && (
          <small class={`fail-open ${failOpen}`}>
            {failOpen === "active" ? "failing open" : "fail-open is on"}
          </small>
        )}
      </span>
      <span role="cell">
        <InstanceStrip counts={counts} />
      </span>
      <span role="cell" class="number">
        {passing} of {total} healthy
      </span>
      <span role="cell" class="reason" title={reason}>
        {failover?.state === "failed-over" && (
          <b class="accent">Failed over to {failover.answering} · </b>
        )}
        {reason || tags.map((tag) => <Tag key={tag} tag={tag} />)}
      </span>
      <Since ms={state === "restarting" ? 0 : sinceMs} />
    </>
  );
}

function Tag({ tag }: { readonly tag: string }) {
  return (
    <button type="button" class="tag" onClick={() => setQueryValue("filter", tag)}>
      {tag}
    </button>
  );
}

function NoMatch({ filter }: { readonly filter: string }) {
  const clear = (): void => {
    for (const name of ["filter", "status", "source", "unused"]) setQueryValue(name, "");
  };
  return (
    <Empty title={filter === "" ? "No matching services." : `No services match "${filter}".`}>
      <button type="button" onClick={clear}>
        Clear
      </button>
      {filter !== "" && (
        <a
          class="button"
          href={hrefOf({ name: "lookup", dc: datacenter.value, service: filter.trim() })}
        >
          Diagnose
        </a>
      )}
    </Empty>
  );
}

/** Returns the problems as text for a chat. */
function textOf({ nodes, attention }: Overview, title: string, dc: string): string {
  return [
    `${title} in ${dc}`,
    ...nodes.map((node) => `- ${node.title}. ${effectText(node)}`),
    ...attention.map(
      ({ name, passing, total, reason }) =>
        `- ${name}: ${passing} of ${total} healthy${reason === "" ? "" : `, ${reason}`}`,
    ),
    urlOf(hrefOf({ name: "services", dc })),
  ].join("\n");
}
