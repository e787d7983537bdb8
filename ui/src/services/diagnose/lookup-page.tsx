/** Diagnose: which instances a lookup returns, and why it leaves out the others. */
import type { ExplainedInstances } from "@rollcall/client";
import { agentSettings } from "../../agent-settings.ts";
import { datacenters, faults, faultsNote } from "../../api/catalog.ts";
import { columnWidths } from "../../components/column-widths.ts";
import { client } from "../../api/connection.ts";
import { useLive, withoutIndex } from "../../api/live-query.ts";
import { hrefOf, open, queryValue, setQueryValue, urlOf } from "../../navigation/location.ts";
import {
  ASK_AS,
  criticalChecks,
  lookupBasis,
  lookupCommand,
  lookupResult,
  lookupText,
  lookupTitle,
  narrowSubject,
  tagFinding,
  usualLookup,
  type AskAs,
  type LookupRequest,
  type LookupResult,
} from "./lookup.ts";
import {
  instanceTexts,
  NO_FAULTS,
  sidecarText,
  STATUS_WORDS,
  unsyncedTexts,
  type Instance,
} from "../../../../src/status/index.ts";
import { CopyButton } from "../../components/copy-button.tsx";
import { FailOpenNotice, useFailOpenSwitch } from "../fail-open-notice.tsx";
import { countText, matchesFilter, needsFilter, TextFilter } from "../../components/filters.tsx";
import { Basis, Findings } from "../../components/findings.tsx";
import { Headings } from "../../components/rows.tsx";
import { Command, Failure, Loading, PartialNote } from "../../components/states.tsx";
import { StatusIcon } from "../../components/status-icon.tsx";
import { inDatacenter, type Page } from "../../navigation/routes.ts";
import { isSidecar, useMeshEndpoints } from "../../mesh/sidecars.ts";
import { useFailover } from "../../map/read-failover.ts";
import { dnsNameOf } from "../../components/dns-name.tsx";
import type { ServiceView } from "../service-view.ts";
import { countInstances } from "../../components/count-of.ts";
import { DnsCard } from "../summary/dns-card.tsx";
import { FailoverCard } from "../summary/failover-card.tsx";
import { UnknownService } from "../unknown-service.tsx";
import { Card } from "../../components/card.tsx";
import { PageHeader } from "../../components/page-header.tsx";
import { DiagnoseTabs } from "./diagnose-tabs.tsx";
import "./lookup-page.css";

export function LookupPage({ page }: { readonly page: Extract<Page, { name: "lookup" }> }) {
  const asked = queryValue("as");
  const as = Object.hasOwn(ASK_AS, asked) ? (asked as AskAs) : usualLookup(page.service);
  const request: LookupRequest = {
    service: page.service,
    as,
    tag: queryValue("tag"),
    near: as === "dns" ? "" : queryValue("near"),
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
    return { ...answer, value: lookupResult(answer.value as ExplainedInstances, all, tag) };
  });
  const failover = useFailover(page.service);

  // After an error, the last result may no longer be true.
  if (value === undefined || error !== undefined) {
    const { service } = page;
    if (error === undefined) return <Loading title={service} />;
    return (
      <Failure
        title={`Can't look up ${service}`}
        error={error}
        needs={`\`service:read\` on \`${service}\``}
      />
    );
  }

  if (
    value.returned.length + value.excluded.length === 0 &&
    failover.value?.state !== "failed-over"
  ) {
    return <UnknownService service={page.service} dc={page.dc} isPartial={isPartial} />;
  }
  return <Result result={value} {...{ request, page, failover, isPartial }} />;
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
  failover,
  isPartial,
}: ResultProps & Pick<ServiceView, "failover"> & { readonly isPartial: boolean }) {
  const { returned, excluded } = result;
  const { service, dc } = request;
  const instances = [...returned, ...excluded.map(({ instance }) => instance)];
  const failOpen = useFailOpenSwitch({ service, dc, instances });

  const finding = tagFinding(request.tag, result);
  const sidecars = useMeshEndpoints(service, dc)?.filter(isSidecar) ?? [];
  const failing = sidecars.filter(({ status }) => status === "critical");
  const sidecarFinding = sidecarText(request.service, sidecars);
  const nodes = instances.map(({ node }) => node);
  const unsynced = unsyncedTexts(faults.value ?? NO_FAULTS, nodes);

  const active = failover.value?.state === "failed-over" ? failover.value : undefined;
  const mayFailOver = failover.value
    ? failover.value.state !== "exhausted"
    : failover.isLoading || failover.doubt !== "";
  const subject = narrowSubject(request, result) ?? (mayFailOver ? "Direct lookups" : "Clients");
  const direct = lookupTitle(service, result, subject);
  const detail =
    active &&
    `Callers of ${dnsNameOf(active.name, "query")} get ${countInstances(active.answerCount)} from ${active.answering}.`;
  const text = (): string =>
    [detail, lookupText(request, result, urlOf(location.href), direct)].filter(Boolean).join("\n");

  return (
    <>
      <PageHeader
        title={active ? `${service} has failed over to ${active.answering}` : direct}
        detail={active ? `${detail} ${direct} in ${dc}.` : lookupBasis(request)}
      >
        <CopyButton label="Copy as text" what="Result" text={text} />
      </PageHeader>
      <DiagnoseTabs service={service} />
      <PartialNote isPartial={isPartial} />
      <Basis
        texts={[
          result.truncation,
          faultsNote.value,
          failover.value || returned.length > 0 ? "" : failover.doubt,
        ]}
      />
      <Findings texts={[...unsynced, finding, sidecarFinding]} />
      <FailOpenNotice failOpen={failOpen} isOffered={!mayFailOver} />
      {failover.value !== undefined && (
        <div class="halves">
          <FailoverCard {...{ dc, instances, failover }} />
          <DnsCard key={service} {...{ service, instances, failover }} />
        </div>
      )}

      <Questions request={request} result={result} page={page} />
      <InstanceList title="Not returned" rows={excluded} />
      <InstanceList
        title="Not used by the service mesh"
        rows={failing.map((instance) => ({ instance, reasons: criticalChecks(instance) }))}
      />
      <InstanceList
        title="Returned"
        rows={returned.map((instance) => ({ instance, reasons: [] }))}
      />
      <Card title="Command line">
        <div class="pad">
          <Command text={lookupCommand(request, location.origin + agentSettings.apiPath)} />
        </div>
      </Card>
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
    <Card title={title} note={countText(shown, rows)}>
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
    </Card>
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
        label="Lookup type"
        value={request.as}
        options={Object.entries(ASK_AS)}
        choose={(value) => setQueryValue("as", value, usualLookup(request.service))}
      />
      <Question
        label="Tag"
        value={request.tag}
        options={withAny("any", [...tags, request.tag])}
        choose={(value) => setQueryValue("tag", value)}
      />
      {request.as !== "dns" && (
        <Question
          label="Nearest to"
          value={request.near}
          options={withAny("any node", [...instances.map(({ node }) => node), request.near])}
          choose={(value) => setQueryValue("near", value)}
        />
      )}
      <Question
        label="Datacenter"
        value={request.dc}
        options={[...new Set([request.dc, ...datacenters.value])].map((dc) => [dc, dc])}
        choose={(dc) => open(hrefOf(inDatacenter(page, dc)))}
      />
      {needsFilter(instances.length) && (
        <TextFilter label="Filter by ID, node, address or reason" />
      )}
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
