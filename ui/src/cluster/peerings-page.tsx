/**
 * The peerings with other clusters, and one peering with the services that it imports and exports.
 */
import type { Peering, ServiceSummary } from "@rollcall/client";
import { agentSettings } from "../agent-settings.ts";
import { parseTimeMs, wallMs } from "../browser.ts";
import { columnWidths } from "../components/column-widths.ts";
import { useAction } from "../api/action.ts";
import { done, refused } from "../api/result.ts";
import { client } from "../api/connection.ts";
import { polled, useLive } from "../api/live-query.ts";
import { hrefOf, open } from "../navigation/location.ts";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { Fields } from "../components/fields.tsx";
import { countText, matchesFilter, needsFilter, TextFilter } from "../components/filters.tsx";
import { LocalFirstStep } from "../components/first-step.tsx";
import { PeeringButton } from "./peering-dialog.tsx";
import { Rows } from "../components/rows.tsx";
import { CardFailure, Empty, Notice, PartialNote, StaleNote } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { useAllowed } from "../api/permission.ts";
import type { Page } from "../navigation/routes.ts";
import { compareStatus, STATUS_WORDS, type Status } from "../../../src/status/index.ts";
import { duration } from "../components/time.ts";
import { Card } from "../components/card.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { ClusterTabs } from "./cluster-tabs.tsx";
import "./peerings.css";

const PURPOSE = "Peerings share selected services with independent clusters.";

const STATES: Readonly<Record<string, readonly [Status, meaning: string]>> = {
  ACTIVE: ["passing", "The leaders of both clusters are connected."],
  PENDING: ["none", "The peer has not connected yet. It needs this cluster's peering token."],
  ESTABLISHING: ["none", "This cluster is connecting to the peer."],
  FAILING: [
    "critical",
    "There is no connection, so imported instances keep their last known status. Check the leader's log for the cause.",
  ],
  TERMINATED: ["warning", "The peer has deleted the peering. Delete it here too."],
  DELETING: ["none", "The servers are deleting the imported services."],
};
const stateOf = ({ State }: Peering) => STATES[State] ?? (["none", ""] as const);
const wordOf = ({ State }: Peering): string => (State in STATES ? State.toLowerCase() : "unknown");

interface PeeringProps {
  readonly dc: string;
  readonly isWritable: boolean;
}

export function PeeringsPage({
  page: { dc, peer },
}: {
  readonly page: Extract<Page, { name: "peerings" }>;
}) {
  // A change of the state does not end a blocking query.
  const { value, error } = useLive(
    dc,
    polled((options) => client.peek().call("GET /v1/peerings", options)),
  );
  const common = {
    dc,
    isWritable: useAllowed("peering", "", "write"),
  };

  if (value === undefined) {
    return (
      <>
        <PageHeader status="none" title="Peerings" detail={PURPOSE} />
        <ClusterTabs />
        {error !== undefined && (
          <div class="card">
            <CardFailure error={error} needs="`peering:read`" />
          </div>
        )}
      </>
    );
  }
  const peering = value?.find(({ Name }) => Name === peer);
  // Consul's UI has its form at `create`.
  if (peering === undefined && (peer === "" || peer === "create")) {
    return (
      <>
        <StaleNote error={error} />
        <List {...common} peerings={value ?? []} />
      </>
    );
  }

  if (peering === undefined) {
    return (
      <Notice
        title={`No peering "${peer}" in ${dc}`}
        text="It was deleted, or the link is wrong."
      />
    );
  }
  return (
    <>
      <StaleNote error={error} />
      <Details {...common} peering={peering} />
    </>
  );
}

function titleOf(peerings: readonly Peering[]): string {
  const [only] = peerings;
  if (only === undefined) return "No peerings yet";
  if (peerings.length === 1) return `The only peering is ${wordOf(only)}`;
  const count = peerings.filter(({ State }) => State !== "ACTIVE").length;
  if (count === 0) return `All ${peerings.length} peerings are active`;
  return `${count} of ${peerings.length} peerings ${count === 1 ? "is" : "are"} not active`;
}

function List({
  dc,
  isWritable,
  peerings,
}: PeeringProps & { readonly peerings: readonly Peering[] }) {
  const shown = peerings
    .filter(({ Name }) => matchesFilter(Name))
    .toSorted((a, b) => compareStatus(stateOf(a)[0], stateOf(b)[0]));

  return (
    <>
      <PageHeader
        title={titleOf(peerings)}
        detail={PURPOSE}
        status={peerings.map((one) => stateOf(one)[0]).toSorted(compareStatus)[0] ?? "none"}
      >
        {isWritable && <PeeringButton step="generate" />}
        {isWritable && <PeeringButton step="establish" />}
      </PageHeader>
      <ClusterTabs />
      {needsFilter(peerings.length) && (
        <div class="filters">
          <TextFilter label="Filter by name" />
        </div>
      )}
      {peerings.length === 0 ? (
        <FirstPeering />
      ) : shown.length === 0 ? (
        <p class="empty">No matching peerings.</p>
      ) : (
        <Rows
          label="Peerings"
          columns={["", "Peer", "State", "Details"]}
          items={shown}
          keyOf={({ Name }) => Name}
          stateOf={({ State }) => State}
          class="peer-list"
          widths={columnWidths(peerings, { name: ({ Name }) => Name })}
        >
          {(peering) => {
            const [status, meaning] = stateOf(peering);
            const { ImportedServices, ExportedServices } = peering.StreamStatus;
            return (
              <>
                <StatusIcon status={status} label="" />
                <span role="cell" class="name">
                  <a href={hrefOf({ name: "peerings", dc, peer: peering.Name })}>{peering.Name}</a>
                </span>
                <span role="cell">{wordOf(peering)}</span>
                <span role="cell" class="reason">
                  {status === "passing"
                    ? `Services: ${ImportedServices?.length ?? 0} imported, ${ExportedServices?.length ?? 0} exported`
                    : meaning}
                </span>
              </>
            );
          }}
        </Rows>
      )}
    </>
  );
}

function FirstPeering() {
  return (
    <LocalFirstStep
      title="Connect another cluster"
      text="Generate a token in one cluster, then use it to establish the peering from the other. This command generates the token."
      command="peering generate-token"
      words={["-name=other-cluster"]}
      needs="peering:write"
      guide="docs/datacenters/peering.md"
    />
  );
}

const agoText = (time: string | null): string =>
  time ? `${duration(Math.max(0, wallMs() - parseTimeMs(time)))} ago` : "";

function Details({ dc, isWritable, peering }: PeeringProps & { readonly peering: Peering }) {
  const { Name, Remote, StreamStatus, Meta } = peering;
  const addresses = peering.PeerServerAddresses ?? [];
  const isDialer = addresses.length > 0;
  const lists = [useServices(dc, Name, "Imported"), useServices(dc, Name, "Exported")];
  const serviceCount = lists.flatMap(({ value }) => value ?? []).length;

  const remove = useAction("delete-peering", {
    target: Name,
    job: `delete the peering with ${Name}`,
    async run(api) {
      if ((await api.peering.get(Name))?.ID !== peering.ID) return refused("it no longer exists");
      await api.peering.delete(Name);
      return done(`Deleted the peering with ${Name}`);
    },
    onDone: () => open(hrefOf({ name: "peerings", dc, peer: "" })),
  });

  return (
    <>
      <PageHeader
        title={`The peering with ${Name} is ${wordOf(peering)}`}
        status={stateOf(peering)[0]}
        detail={stateOf(peering)[1]}
      >
        <a
          class="button"
          href={hrefOf({ name: "config-entry", dc, kind: "exported-services", entry: "default" })}
        >
          Edit exports
        </a>
        {isWritable && (
          <PeeringButton step={isDialer ? "establish" : "generate"} existing={peering} />
        )}
        {isWritable && (
          <ConfirmButton action={remove} verb="Delete" object={Name} asksName>
            <p>
              Both clusters delete the services they imported from each other. This cannot be
              undone.
            </p>
          </ConfirmButton>
        )}
      </PageHeader>
      {needsFilter(serviceCount) && (
        <div class="filters" role="search">
          <TextFilter label="Filter services" />
        </div>
      )}
      <div class="with-aside">
        <div class="stack">
          {lists.map((list) => (
            <Services key={list.direction} {...list} />
          ))}
        </div>
        <div class="panel stack">
          <Fields
            title="Connection"
            fields={[
              ["Direction", isDialer ? `${dc} dials ${Name}` : `${Name} dials ${dc}`],
              ["Addresses", addresses.join(", ")],
              ["Peer datacenter", Remote.Datacenter],
              ["Last heartbeat", agoText(StreamStatus.LastHeartbeat)],
              ["Last received", agoText(StreamStatus.LastReceive)],
              ["Last sent", agoText(StreamStatus.LastSend)],
            ]}
          />
          <Fields title="Metadata" fields={Object.entries(Meta ?? {})} />
        </div>
      </div>
    </>
  );
}

const statusOf = (service: ServiceSummary): Status =>
  service.ChecksCritical > 0
    ? "critical"
    : service.ChecksWarning > 0
      ? "warning"
      : service.ChecksPassing > 0
        ? "passing"
        : "none";

function useServices(dc: string, peer: string, direction: "Imported" | "Exported") {
  const endpoint =
    direction === "Imported"
      ? "GET /v1/internal/ui/services"
      : "GET /v1/internal/ui/exported-services";
  const live = useLive(
    `${dc} ${peer}`,
    polled((options) => client.peek().call(endpoint, { ...options, peer })),
  );
  return { ...live, dc, peer, direction };
}

function Services({
  dc,
  peer,
  direction,
  value,
  error,
  isPartial,
}: ReturnType<typeof useServices>) {
  const isImported = direction === "Imported";
  const services = (value ?? []).filter(({ Kind }) => Kind !== "connect-proxy");
  const shown = services.filter(({ Name }) => matchesFilter(Name));
  const label = `${direction} services`;

  return (
    <Card title={label} note={value === undefined ? undefined : countText(shown, services)}>
      {isPartial && (
        <div class="pad">
          <PartialNote isPartial />
        </div>
      )}
      {error !== undefined && <CardFailure error={error} needs="`service:read`" />}
      {value !== undefined && services.length === 0 && !isPartial && (
        <Empty
          title={
            isImported
              ? `${dc} has imported no services from ${peer}`
              : `${dc} exports no services to ${peer}`
          }
        />
      )}
      {shown.length > 0 && (
        <Rows
          label={label}
          columns={isImported ? ["", "Service", "Health", "DNS name"] : ["", "Service"]}
          items={shown}
          keyOf={({ Name }) => Name}
          class="peer-list"
          widths={columnWidths(services, { name: ({ Name }) => Name })}
        >
          {(service) =>
            isImported ? (
              <ImportedCells service={service} peer={peer} />
            ) : (
              <span role="cell" class="name">
                <a href={hrefOf({ name: "service", dc, service: service.Name })}>{service.Name}</a>
              </span>
            )
          }
        </Rows>
      )}
    </Card>
  );
}

function ImportedCells({
  service,
  peer,
}: {
  readonly service: ServiceSummary;
  readonly peer: string;
}) {
  const { Name, InstanceCount } = service;
  const status = statusOf(service);
  return (
    <>
      <StatusIcon status={status} label="" />
      <span role="cell" class="name">
        {Name}
      </span>
      <span role="cell">{`${InstanceCount} ${InstanceCount === 1 ? "instance" : "instances"}, ${STATUS_WORDS[status]}`}</span>
      <span
        role="cell"
        class="reason"
      >{`${Name}.service.${peer}.peer.${agentSettings.dnsDomain}`}</span>
    </>
  );
}
