/** Why do clients not find an instance? Also the page of names that no service has. */
import type { ExplainedInstances } from "@rollcall/client";
import { useEffect, useState } from "preact/hooks";
import { agentSettings } from "../api/agent-settings.ts";
import { datacenters, faults, faultsNote, loadDatacenters, overview } from "../api/catalog.ts";
import { columnWidths } from "../components/column-widths.ts";
import { client } from "../api/connection.ts";
import { useLive, withoutIndex } from "../api/live-query.ts";
import { hrefOf, open, queryValue, setQueryValue, urlOf } from "../app/location.ts";
import {
  ASK_AS,
  criticalChecks,
  lookupBasis,
  lookupCommand,
  lookupResult,
  lookupText,
  lookupTitle,
  tagFinding,
  type AskAs,
  type LookupRequest,
  type LookupResult,
} from "./lookup.ts";
import {
  instanceTexts,
  NO_FAULTS,
  sidecarText,
  similarNames,
  STATUS_WORDS,
  unsyncedTexts,
  type Instance,
} from "../../../src/status/index.ts";
import { CopyButton } from "../components/copy-button.tsx";
import { FailOpenNotice } from "./fail-open-notice.tsx";
import { countText, matchesFilter, TextFilter } from "../components/filters.tsx";
import { Basis, Findings } from "../components/findings.tsx";
import { Headings } from "../components/rows.tsx";
import { Command, Failure, Loading, PartialNote } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { isAllowed } from "../api/permission.ts";
import { inDatacenter, type Page } from "../app/routes.ts";
import { useSidecars } from "../mesh/sidecars.ts";

export function LookupPage({ page }: { readonly page: Extract<Page, { name: "lookup" }> }) {
  const as = queryValue("as", "passing") as AskAs;
  const request: LookupRequest = {
    service: page.service,
    as: Object.hasOwn(ASK_AS, as) ? as : "passing",
    tag: queryValue("tag"),
    near: queryValue("near"),
    dc: page.dc,
  };
  const { value, error, isPartial } = useLive(JSON.stringify(request), async (options) => {
    const { service: path, tag, near } = request;
    const answer = await client.peek().call("GET /v1/health/service/:service", {
      ...options,
      path,
      explain: request.as === "dns" ? "dns" : "1",
      ...(request.as === "passing" ? { passing: true } : {}),
      ...(tag === "" ? {} : { tag: [tag] }),
      ...(near === "" ? {} : { near }),
    });
    const all = await client.peek().health.service(path, withoutIndex(options));
    return { ...answer, value: lookupResult(answer.value as ExplainedInstances, all) };
  });

  if (value === undefined) {
    const { service } = page;
    if (error === undefined) return <Loading title={service} />;
    return (
      <Failure
        title={`${service} cannot be looked up`}
        error={error}
        needs={`\`service:read\` on \`${service}\``}
      />
    );
  }

  return (
    <>
      <nav class="crumbs" aria-label="Path">
        <a href={hrefOf({ name: "services", dc: page.dc })}>Services</a>
        {value.returned.length + value.excluded.length > 0 && (
          <a href={hrefOf({ name: "service", dc: page.dc, service: page.service })}>
            {page.service}
          </a>
        )}
      </nav>
      {value.returned.length + value.excluded.length === 0 ? (
        <Unknown request={request} />
      ) : (
        <Result request={request} result={value} page={page} isPartial={isPartial} />
      )}
    </>
  );
}

interface ResultProps {
  readonly request: LookupRequest;
  readonly result: LookupResult;
  readonly page: Page;
}

function Result({
  request,
  result,
  page,
  isPartial,
}: ResultProps & { readonly isPartial: boolean }) {
  const { returned, excluded } = result;
  const finding = tagFinding(request.tag, result);
  const sidecars = useSidecars(request.service, request.dc) ?? [];
  const failing = sidecars.filter(({ status }) => status === "critical");
  const sidecarFinding = sidecarText(request.service, sidecars);
  const nodes = [...returned, ...excluded.map(({ instance }) => instance)].map(({ node }) => node);
  const unsynced = unsyncedTexts(faults.value ?? NO_FAULTS, nodes);
  const text = (): string => lookupText(request, result, urlOf(location.href));

  return (
    <>
      <div class="heading">
        <h1>{lookupTitle(request.service, result)}</h1>
        <CopyButton label="Copy as text" what="Result" text={text} />
      </div>
      <PartialNote isPartial={isPartial} />
      <Basis texts={[lookupBasis(request), faultsNote.value]} />
      <Findings texts={[...unsynced, finding, sidecarFinding]} />
      <FailOpenNotice
        service={request.service}
        dc={request.dc}
        instances={[...returned, ...excluded.map(({ instance }) => instance)]}
      />
      <Questions request={request} result={result} page={page} />
      <div class="filters" role="search">
        <TextFilter label="Filter by ID, node, address or reason" />
      </div>
      <InstanceList title="Not returned" rows={excluded} />
      <InstanceList
        title="Not used by the service mesh"
        rows={failing.map((instance) => ({ instance, reasons: criticalChecks(instance) }))}
      />
      <InstanceList
        title="Returned"
        rows={returned.map((instance) => ({ instance, reasons: [] }))}
      />
      <section>
        <h2>The same request</h2>
        <Command text={lookupCommand(request, location.origin + agentSettings.apiPath)} />
      </section>
    </>
  );
}

interface InstanceRow {
  readonly instance: Instance;
  readonly reasons: readonly string[];
}

function InstanceList({
  title,
  rows,
}: {
  readonly title: string;
  readonly rows: readonly InstanceRow[];
}) {
  if (rows.length === 0) return null;

  const shown = rows.filter(({ instance, reasons }) =>
    matchesFilter(...instanceTexts(instance), ...reasons),
  );
  const widths = columnWidths(rows, {
    name: ({ instance }) => instance.id,
    address: ({ instance }) => `${instance.address} on ${instance.node}`,
  });

  return (
    <section>
      <h2>
        {title} <small>{countText(shown, rows)}</small>
      </h2>
      <div
        class="rows lookup"
        role="table"
        aria-label={title}
        hidden={shown.length === 0}
        style={widths}
      >
        <Headings
          columns={[
            "",
            "Instance",
            "Address",
            shown.some(({ reasons }) => reasons.length > 0) ? "Reason" : "",
          ]}
        />
        {shown.map((row) => (
          <InstanceCells key={row.instance.key} {...row} />
        ))}
      </div>
    </section>
  );
}

function InstanceCells({ instance, reasons }: InstanceRow) {
  const { id, node, address, status, record } = instance;
  const dc = record.Node.Datacenter;
  const href = hrefOf({
    name: "service",
    dc,
    service: record.Service.Service,
    instance: { node, id },
  });
  return (
    <div class="row" role="row">
      <StatusIcon status={status} label="" />
      <span role="cell" class="name">
        <a href={href} aria-label={`${id}, ${STATUS_WORDS[status]}`}>
          {id}
        </a>
      </span>
      <span role="cell" class="address">
        {address} on {node}
      </span>
      <span role="cell" class="reason">
        {reasons.map((reason) => (
          <span key={reason}>{reason}</span>
        ))}
      </span>
    </div>
  );
}

function Questions({ request, result, page }: ResultProps) {
  const instances = [...result.returned, ...result.excluded.map(({ instance }) => instance)];
  const tags = instances.flatMap(({ record }) => record.Service.Tags ?? []);
  return (
    <div class="filters questions">
      <Question
        label="Ask as"
        value={request.as}
        options={Object.entries(ASK_AS)}
        choose={(value) => setQueryValue("as", value, "passing")}
      />
      <Question
        label="Tag"
        value={request.tag}
        options={withAny("any", [...tags, request.tag])}
        choose={(value) => setQueryValue("tag", value)}
      />
      <Question
        label="Nearest to"
        value={request.near}
        options={withAny("any node", [...instances.map(({ node }) => node), request.near])}
        choose={(value) => setQueryValue("near", value)}
      />
      <Question
        label="Datacenter"
        value={request.dc}
        options={[...new Set([request.dc, ...datacenters.value])].map((dc) => [dc, dc])}
        choose={(dc) => open(hrefOf(inDatacenter(page, dc)))}
      />
    </div>
  );
}

type Options = readonly (readonly [value: string, text: string])[];

const withAny = (any: string, values: readonly string[]): Options => [
  ["", any],
  ...[...new Set(values)]
    .filter((value) => value !== "")
    .toSorted()
    .map((value) => [value, value] as const),
];

interface QuestionProps {
  readonly label: string;
  readonly value: string;
  readonly options: Options;
  readonly choose: (value: string) => void;
}

function Question({ label, value, options, choose }: QuestionProps) {
  return (
    <label>
      {label}
      <select onChange={(event) => choose(event.currentTarget.value)}>
        {options.map(([option, text]) => (
          <option key={option} value={option} selected={option === value}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

/**
 * Shows the page of a name without instances: a typing error, a service of another datacenter, or
 * one that the token may not see.
 */
function Unknown({ request: { service, dc } }: { readonly request: LookupRequest }) {
  const names = [...(overview.value?.all.keys() ?? [])];
  const similar = similarNames(service, names);
  const { elsewhere, mayRead } = useElsewhere(service, dc);

  return (
    <section class="notice">
      <h1>
        No service "{service}" in {dc}
      </h1>
      {!mayRead && (
        <p class="finding">
          Your token has no <code>service:read</code> on <code>{service}</code>. The service may
          exist, but you cannot see it.
        </p>
      )}
      {elsewhere.length > 0 && (
        <p>
          It exists in{" "}
          {elsewhere.map((other) => (
            <a key={other} class="button" href={hrefOf({ name: "service", dc: other, service })}>
              {other}
            </a>
          ))}
        </p>
      )}
      {similar.length > 0 && (
        <p>
          Similar names:{" "}
          {similar.map((name) => (
            <a key={name} class="button" href={hrefOf({ name: "service", dc, service: name })}>
              {name}
            </a>
          ))}
        </p>
      )}
      {mayRead && elsewhere.length + similar.length === 0 && (
        <p>
          No service has a similar name. Either it was never registered, its agent has deregistered
          it, or your token may not read its nodes. On the machine of the service, this lists what
          its agent has registered:
        </p>
      )}
      {mayRead && elsewhere.length + similar.length === 0 && (
        <Command text="curl localhost:8500/v1/agent/services" />
      )}
    </section>
  );
}

/** The largest number of other datacenters that are searched, each with a request of its own. */
const DATACENTERS_MAX = 10;

function useElsewhere(
  service: string,
  dc: string,
): { readonly elsewhere: readonly string[]; readonly mayRead: boolean } {
  const [elsewhere, setElsewhere] = useState<readonly string[]>([]);
  const [mayRead, setMayRead] = useState(true);
  useEffect(() => {
    const stopped = new AbortController();
    const { signal } = stopped;
    const api = client.peek();
    const search = async (): Promise<void> => {
      await loadDatacenters();
      const others = datacenters.value.filter((other) => other !== dc).slice(0, DATACENTERS_MAX);
      for (const other of others) {
        // A datacenter that cannot be reached is no answer, and no reason to stop.
        const found = await api.catalog.service(service, { dc: other, signal }).catch(() => []);
        if (signal.aborted) return;
        if (found.length > 0) setElsewhere((known) => [...known, other]);
      }
    };
    void search();
    const read = { Resource: "service", Segment: service, Access: "read" };
    void isAllowed(read, signal).then(setMayRead);
    return () => {
      stopped.abort();
      setElsewhere([]);
    };
  }, [service, dc]);
  return { elsewhere, mayRead };
}
