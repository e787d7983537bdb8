/** The upstreams and downstreams on the page of a service. Shows nothing for a service outside of the mesh. */
import type { CheckServiceNode, Intention } from "@rollcall/client";
import { client } from "../connection.ts";
import { polled, useLive, type ReadOptions } from "../live-query.ts";
import { hrefOf } from "../location.ts";
import {
  decisionText,
  downstreamsOf,
  neighborKey,
  upstreamsOf,
  type Neighbor,
} from "../neighbors.ts";
import { StatusIcon } from "./status-icon.tsx";

interface MeshNeighborsProps {
  readonly service: string;
  readonly dc: string;
}
type Neighbors = Readonly<Record<"upstreams" | "downstreams", readonly Neighbor[]>>;

/** Returns none if the token may not read them. */
async function readIntentions(
  options: ReadOptions,
  by: "source" | "destination",
  name: string,
): Promise<readonly Intention[]> {
  try {
    const request = { ...options, by, name };
    const { value } = await client.peek().call("GET /v1/connect/intentions/match", request);
    return value?.[name] ?? [];
  } catch (error) {
    if ((error as { readonly status?: number }).status === 403) return [];
    throw error;
  }
}

async function read(options: ReadOptions, { service, dc }: MeshNeighborsProps) {
  const api = client.peek();
  const answer = await api.call("GET /v1/health/connect/:service", { ...options, path: service });
  const proxies = (answer.value ?? []) as readonly CheckServiceNode[];
  if (proxies.length === 0) return { ...answer, value: { upstreams: [], downstreams: [] } };
  const filter = `Service.Proxy.Upstreams.DestinationName == ${JSON.stringify(service)}`;
  // One after the other: browsers allow few connections to an agent.
  const clients = await api.call("GET /v1/internal/ui/services", { ...options, filter });
  const fromService = await readIntentions(options, "source", service);
  const toService = await readIntentions(options, "destination", service);
  const listed = proxies.flatMap(({ Service }) => Service.Proxy.Upstreams ?? []);
  // Like Consul 1.8, an agent lists only the proxies, and not their services.
  const listing = (clients.value ?? []).flatMap(
    ({ Name, ConnectedWithProxy, ProxyFor }) => ProxyFor ?? (ConnectedWithProxy ? [Name] : []),
  );
  const upstreams = upstreamsOf({ service, datacenter: dc }, listed, fromService);
  return {
    ...answer,
    value: { upstreams, downstreams: downstreamsOf(service, listing, toService) },
  };
}

export function MeshNeighbors(props: MeshNeighborsProps) {
  const { service, dc } = props;
  const { value } = useLive<Neighbors>(
    `${dc} ${service}`,
    polled((options) => read(options, props)),
  );
  return (
    <>
      <NeighborRows title="Upstreams" neighbors={value?.upstreams ?? []} dc={dc} />
      <NeighborRows title="Downstreams" neighbors={value?.downstreams ?? []} dc={dc} />
    </>
  );
}

interface NeighborRowsProps {
  readonly title: string;
  readonly neighbors: readonly Neighbor[];
  readonly dc: string;
}

function NeighborRows({ title, neighbors, dc }: NeighborRowsProps) {
  if (neighbors.length === 0) return null;
  return (
    <section>
      <h2>{title}</h2>
      <div class="rows lookup" role="table" aria-label={title}>
        {neighbors.map((one) => (
          <div key={neighborKey(one)} class="row" role="row">
            <StatusIcon status={one.intention?.Action === "deny" ? "critical" : "none"} label="" />
            <span role="cell">
              {one.isPreparedQuery ? (
                `Prepared query ${one.name}`
              ) : (
                <a href={hrefOf({ name: "service", dc: one.datacenter || dc, service: one.name })}>
                  {one.name}
                </a>
              )}
              {one.datacenter !== "" && ` in ${one.datacenter}`}
            </span>
            <span role="cell">
              {one.isRegistered ? "In a registration" : "Only in an intention"}
            </span>
            <span role="cell" class="reason">
              {decisionText(one)}
            </span>
          </div>
        ))}
      </div>
    </section>
  );
}
