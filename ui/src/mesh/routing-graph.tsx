/** A service's discovery chain, with the health of each target. */
import {
  type CheckServiceNode,
  type CompiledDiscoveryChain,
  type DiscoveryTarget,
} from "@rollcall/client";
import { describeError, reasonOf } from "../api/errors.ts";
import { client } from "../api/connection.ts";
import { polled, useLive, type ReadOptions } from "../api/live-query.ts";
import { hrefOf } from "../navigation/location.ts";
import { isAllowed } from "../api/permission.ts";
import {
  routingOf,
  targetHealth,
  targetName,
  type ResolverCard,
  type RouteCard,
  type TargetHealth,
} from "./routing.ts";
import { manualHref } from "../components/first-step.tsx";
import { Graph, type GraphColumn, type GraphEdge } from "../components/graph.tsx";
import { InstanceStrip, StatusIcon } from "../components/status-icon.tsx";
import "./routing-graph.css";

/** The health of each target, by its ID. A text in its place tells why the health is not known. */
type Healths = ReadonlyMap<string | undefined, TargetHealth | string>;

export function RoutingGraph({ service, dc }: { readonly service: string; readonly dc: string }) {
  const { value, error } = useLive(
    `routing ${dc} ${service}`,
    polled(async (options) => {
      const answer = await client
        .peek()
        .call("GET /v1/discovery-chain/:service", { ...options, path: service });
      const chain = answer.value.Chain;
      const reading = Object.values(chain.Targets ?? {}).map(
        async (target) => [target.ID, await readHealth(target, options)] as const,
      );
      return { ...answer, value: { chain, healths: new Map(await Promise.all(reading)) } };
    }),
  );
  if (value !== undefined) return <Chain {...value} />;
  if (error === undefined) return null;
  const isDisabled = reasonOf(error) === "mesh-disabled";
  return (
    <p class="finding">
      {isDisabled
        ? "The service mesh is disabled, so no service has routes."
        : `Can't load routes: ${describeError(error)}`}
    </p>
  );
}

/**
 * Reads the instances that proxies connect to. Of a peer, and behind a terminating gateway, those
 * of the service itself decide.
 */
async function readHealth(
  target: DiscoveryTarget,
  options: ReadOptions,
): Promise<TargetHealth | string> {
  const { Service: path = "", Datacenter, Peer, Subset, External } = target;
  let isPartial = false;
  const read = async (kind: "connect" | "service", filter = Subset.Filter ?? "") => {
    const place = Peer ? { peer: Peer } : Datacenter ? { dc: Datacenter } : {};
    const request = { ...options, ...place, path, ...(filter === "" ? {} : { filter }) };
    const answer = await client.peek().call(`GET /v1/health/${kind}/:service`, request);
    isPartial ||= answer.isPartial;
    return (answer.value ?? []) as readonly CheckServiceNode[];
  };
  try {
    const proxies = Peer || External ? undefined : await read("connect", "");
    const isSeen =
      proxies?.some(({ Service }) => Service.Kind !== "terminating-gateway") === true ||
      proxies?.length === 0;
    const instances = !isSeen
      ? await read("service")
      : Subset.Filter
        ? await read("connect")
        : (proxies ?? []);
    const none = proxies?.length === 0 ? "No instances in the mesh" : "No instances";
    const health = targetHealth(target, instances, none);
    const isHidden =
      instances.length === 0 &&
      !Peer &&
      !(await isAllowed({ Resource: "service", Segment: path, Access: "read" }));
    return isHidden || (isPartial && health.status === "critical")
      ? "Your token can't read all instances"
      : health;
  } catch (error) {
    return `Health unknown: ${describeError(error)}`;
  }
}

function Chain({
  chain,
  healths,
}: {
  readonly chain: CompiledDiscoveryChain;
  readonly healths: Healths;
}) {
  const { Datacenter: dc, Protocol = "tcp" } = chain;
  const { routes, splits, resolvers } = routingOf(chain);
  const isDown = ({ ID }: DiscoveryTarget): boolean => {
    const health = healths.get(ID);
    return typeof health === "object" && health.status === "critical";
  };
  /**
   * The position of the target that receives the requests, among the first and those of failover;
   * -1: none.
   */
  const usedOf = ({ target, failover }: ResolverCard): number =>
    [target, ...failover].findIndex((one) => !isDown(one));

  const card = (id: string, target: DiscoveryTarget, note: string, isFailing: boolean) => ({
    id,
    class: isFailing ? "failing" : "",
    content: <Target target={target} dc={dc} health={healths.get(target.ID) ?? ""} note={note} />,
  });
  const hasSplits = splits.some(({ of }) => of !== "");
  const failovers = resolvers.flatMap((resolver) =>
    resolver.failover.map((target, at) => {
      const isUsed = usedOf(resolver) === at + 1;
      const note = `Failover ${at + 1} for ${targetName(resolver.target, dc)}${isUsed ? ": in use" : ""}`;
      const id = `failover ${at} ${resolver.id}`;
      return {
        node: card(id, target, note, false),
        edge: { from: resolver.id, to: id, kind: isUsed ? "plain" : "dashed" } as const,
      };
    }),
  );

  const columns: readonly GraphColumn[] = [
    {
      title: "Routes",
      nodes: routes.map((route) => ({ id: route.id, content: <Route {...route} /> })),
    },
    {
      title: "Splits",
      nodes: (hasSplits ? splits : []).map(({ id, of, percent, resolver }) => ({
        id,
        content: (
          <>
            <p>
              <strong>{percent}%</strong> to {targetName(resolver.target, dc)}
            </p>
            <p class="detail">{of === "" ? "Not split" : `Split for ${of}`}</p>
          </>
        ),
      })),
    },
    {
      title: "Targets",
      nodes: resolvers.map((one) => card(one.id, one.target, "", usedOf(one) < 0)),
    },
    { title: "Failover", nodes: failovers.map(({ node }) => node) },
  ];

  // Without a splitter, lines lead from the routes to their targets.
  const ends = new Map(splits.map(({ id, resolver }) => [id, hasSplits ? id : resolver.id]));
  const edges: readonly GraphEdge[] = [
    ...routes.flatMap((route) =>
      route.splits.map((id) => ({ from: route.id, to: ends.get(id) ?? "" })),
    ),
    ...(hasSplits ? splits : []).map(({ id, percent, resolver }): GraphEdge => ({
      from: id,
      to: resolver.id,
      weight: percent / 100,
      kind: percent === 0 ? "dashed" : "plain",
    })),
    ...failovers.map(({ edge }) => edge),
  ];

  const isUsed = ({ id }: ResolverCard): boolean =>
    splits.some((one) => one.resolver.id === id && one.percent > 0);
  const failing = resolvers.filter((one) => usedOf(one) < 0 && isUsed(one));
  const hasEntries =
    routes.length + splits.length > 2 ||
    Object.values(chain.Nodes ?? {}).some((one) => !one.Resolver?.Default);

  return (
    <>
      {hasEntries && failing.length > 0 && (
        <p class="finding">
          Requests are failing because there is no healthy instance of{" "}
          {failing.map(({ target }) => targetName(target, dc)).join("; ")}.
        </p>
      )}
      <p class="detail">
        Protocol {Protocol}. {routes.length > 1 && "The first matching route applies."}
        {!hasEntries &&
          "No service-router, service-splitter or service-resolver affects routing to this service."}
      </p>
      {!hasEntries && (
        <p class="detail">
          Routes apply only to connections through the service mesh, not to DNS or HTTP lookups.{" "}
          <a class="guide" href={manualHref("docs/mesh/routing.md")} target="_blank">
            Read the guide
          </a>
        </p>
      )}
      <Graph
        label={`Routing for ${chain.ServiceName}`}
        columns={columns.filter(({ nodes }) => nodes.length > 0)}
        edges={edges}
      />
    </>
  );
}

function Route({ matches, settings, to }: RouteCard) {
  return (
    <>
      {matches.map((text) => (
        <p key={text}>
          <strong>{text}</strong>
        </p>
      ))}
      <p class="detail">{[`To ${to}`, ...settings].join(" · ")}</p>
    </>
  );
}

interface TargetProps {
  readonly target: DiscoveryTarget;
  readonly dc: string;
  readonly health: TargetHealth | string;
  readonly note: string;
}

function Target({ target, dc, health, note }: TargetProps) {
  const { Service: service = "", Datacenter, Peer, Subset, MeshGateway } = target;
  const name = targetName(target, dc);
  const isKnown = typeof health === "object";
  const hasGateway =
    (Peer || Datacenter !== dc) && ["local", "remote"].includes(MeshGateway.Mode ?? "");
  return (
    <>
      <p class="title">
        <StatusIcon status={isKnown ? health.status : "none"} label="" />
        <strong>
          {Peer ? (
            name
          ) : (
            <a href={hrefOf({ name: "service", dc: Datacenter || dc, service })}>{name}</a>
          )}
        </strong>
      </p>
      <p class="health">
        {isKnown ? health.text : health}
        {isKnown && <InstanceStrip counts={health.counts} />}
      </p>
      {Subset.Filter && <code class="detail">{Subset.Filter}</code>}
      {Subset.OnlyPassing && <p class="detail">Only passing instances</p>}
      {hasGateway && <p class="detail">Through the {MeshGateway.Mode} mesh gateway</p>}
      {note !== "" && <p class="detail">{note}</p>}
    </>
  );
}
