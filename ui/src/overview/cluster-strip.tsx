/** The servers, the nodes, the other datacenters and the storage, in one line each. */
import type { DatacenterMap } from "@rollcall/client";
import {
  sizeText,
  worstLevel,
  type Fact,
  type Facts,
  type Level,
} from "../../../src/status/index.ts";
import { datacenters } from "../api/catalog.ts";
import { usePolled } from "../api/use-polled.ts";
import { hrefOf } from "../navigation/location.ts";
import { clusterStatus, datacenterFacts, ownFacts, ICONS } from "../api/cluster-status.ts";
import { MoreLink } from "../components/card.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { coordinatesOf, medianMs, roundTripText } from "../nodes/round-trip.ts";
import { countOf } from "../components/count-of.ts";

type Cell = Readonly<{ level: Level; title: string; text: string }>;

const [ALIVE, FAILED] = [1, 4];
const COORDINATES_EVERY_MS = 30_000;

export function ClusterStrip({ dc }: { readonly dc: string }) {
  const others = datacenters.value.filter((name) => name !== dc);
  const { value: coordinates } = usePolled(
    async (api, options) =>
      others.length > 0 ? (await api.call("GET /v1/coordinate/datacenters", options)).value : [],
    { everyMs: COORDINATES_EVERY_MS, reloadKey: others.length },
  );
  const facts = ownFacts.value;
  const cells = [
    serversCell(dc, facts),
    nodesCell(facts),
    ...(others.length > 0 ? [datacentersCell(dc, others, coordinates ?? [])] : []),
    storageCell(facts),
  ];
  return (
    <section class="card overview-strip" aria-label="Cluster">
      {cells.map(({ level, title, text }, at) => (
        <div key={at}>
          <StatusIcon status={ICONS[level]} label={level} />
          <div>
            <b>{title}</b>
            <small>{text}</small>
          </div>
        </div>
      ))}
      <MoreLink href={hrefOf({ name: "cluster", dc })}>Cluster</MoreLink>
    </section>
  );
}

function levelOf(...names: readonly string[]): Level {
  const topics = clusterStatus.value?.topics.filter(({ Name }) => names.includes(Name));
  return topics ? worstLevel(topics) : "unknown";
}

function unknownCell(title: string, fact: Fact<unknown> | undefined): Cell {
  const isDenied = fact?.isPartial || (fact?.error !== undefined && fact.httpStatus === 403);
  return { level: "unknown", title, text: isDenied ? "Hidden from your token" : "Unknown" };
}

function serversCell(dc: string, facts: Facts | undefined): Cell {
  if (facts?.leader.value === "") {
    return { level: "critical", title: `${dc}: no leader`, text: "Writes are failing" };
  }
  if (facts?.health.value === undefined) return unknownCell("Servers", facts?.health);

  const { Servers, FailureTolerance } = facts.health.value;
  const servers = Servers ?? [];
  const healthyCount = servers.filter(({ Healthy }) => Healthy).length;
  const share = healthyCount < servers.length ? `${healthyCount} of ` : "";
  const leader = servers.find(({ Leader }) => Leader)?.Name;
  const failures = FailureTolerance === 0 ? "no failures" : countOf(FailureTolerance, "failure");
  return {
    level: levelOf("Servers"),
    title: `${dc}: ${share}${countOf(servers.length, "server")}`,
    text: `Tolerates ${failures}${leader ? ` · leader ${leader}` : ""}`,
  };
}

function nodesCell(facts: Facts | undefined): Cell {
  // An agent knows only the members of its own datacenter. The catalog has those of the others.
  const isRemote = facts?.remoteDatacenter !== undefined;
  const source = isRemote ? facts.catalog : facts?.members;
  const nodes = isRemote
    ? facts.catalog.value?.Nodes?.map((one) => [one.Status !== "unreachable", one.IsServer])
    : facts?.members.value
        ?.filter(({ Status }) => Status === ALIVE || Status === FAILED)
        .map(({ Status, Tags }) => [Status === ALIVE, Tags?.["role"] === "consul"]);
  if (!nodes?.length) return unknownCell("Nodes", source);

  const aliveCount = nodes.filter(([isAlive]) => isAlive).length;
  if (source?.isPartial) {
    return {
      level: aliveCount < nodes.length ? "warning" : "unknown",
      title: `${aliveCount.toLocaleString("en")} of ${countOf(nodes.length, "visible node")} alive`,
      text: "Others may be hidden",
    };
  }

  const serverCount = nodes.filter(([, isServer]) => isServer).length;
  const externalCount = (facts?.catalog.value?.Nodes?.length ?? 0) - nodes.length;
  const external = externalCount > 0 ? ` · ${externalCount} more without an agent` : "";
  return {
    level: aliveCount < nodes.length ? "warning" : isRemote ? "ok" : levelOf("Members"),
    title: `${aliveCount.toLocaleString("en")} of ${countOf(nodes.length, "node")} alive`,
    text: `${countOf(serverCount, "server")}, ${countOf(nodes.length - serverCount, "client")}${external}`,
  };
}

function datacentersCell(
  dc: string,
  others: readonly string[],
  coordinates: readonly DatacenterMap[],
): Cell {
  const [first = ""] = others;
  const isSingle = others.length === 1;
  const serverCount = coordinatesOf(coordinates, first).length;
  const named = serverCount > 0 ? `${first}: ${countOf(serverCount, "server")}` : first;
  const title = isSingle ? named : countOf(others.length, "other datacenter");
  const links = others.flatMap((name) => datacenterFacts.value.get(name) ?? []);
  if (links.length < others.length) return unknownCell(title, undefined);

  const level = levelOf("Datacenters", "Replication");
  const lostCount = links.filter(({ leader }) => !leader.value).length;
  if (lostCount > 0) {
    return { level, title, text: isSingle ? "Unavailable" : `${lostCount} unavailable` };
  }

  const ms = isSingle ? medianMs(coordinates, dc, first) : undefined;
  const distance = ms === undefined ? "Reachable" : `${roundTripText(ms)} away`;
  const copies = links.some(
    ({ acls, replications }) => acls.value?.Enabled || replications.value?.length,
  );
  const replication = {
    ok: copies ? " · replicating" : "",
    unknown: " · replication unknown",
    warning: " · replication lagging",
    critical: " · replication failing",
  }[levelOf("Replication")];
  return { level, title, text: distance + replication };
}

function storageCell(facts: Facts | undefined): Cell {
  const { SizeBytes = 0, QuotaBytes } = facts?.storage.value ?? {};
  if (!QuotaBytes) return unknownCell("Storage", facts?.storage);
  const text = `${sizeText(SizeBytes)} of ${sizeText(QuotaBytes)} used`;
  return { level: levelOf("Quota", "Disks"), title: "Storage", text };
}
