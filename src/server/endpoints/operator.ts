/**
 * Operator, Status and Coordinate: the Raft servers, autopilot, and the network coordinates of
 * nodes.
 */
import type { Authorizer } from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  DEFAULT_AUTOPILOT,
  SYSTEM_METADATA,
  usageOf,
  validateCoordinate,
  type ServerReport,
} from "../../model/index.ts";
import { deleteSystemMetadataCommand, indexRow, type IndexView } from "../state/index.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { valueOf, type Handlers } from "./handler.ts";

/** Removes the names of the services, tokens and policies that the caller may not read. */
function readableReport(report: ServerReport, authorizer: Authorizer): ServerReport {
  const [services, tokens] = [report.LostServices ?? [], report.ExpiringTokens ?? []];
  const readsAcls = authorizer.allows("acl", "", "read");
  return {
    ...report,
    LostServices: services.filter(({ Name }) => authorizer.allows("service", Name, "read")),
    CutPolicies: (report.CutPolicies ?? []).map((name) => (readsAcls ? name : "")),
    ExpiringTokens: readsAcls
      ? tokens
      : tokens.map((token) => ({ ...token, AccessorID: "", Description: "" })),
  };
}

export const statusHandlers: Handlers<"Status"> = {
  "Status.Leader": ({ leadership }) => leadership.leader(),
  "Status.Peers": ({ leadership }) => leadership.peers(),
  "Status.Identity": ({ replication }) => replication.identity(),
};

export const operatorHandlers: Handlers<"Operator"> = {
  "Operator.Servers": async ({ reports, store }) => {
    const servers = await reports.serverHealth();
    const view = store.view();
    return servers.map((server) => ({ ...server, Meta: view.node(server.Name)?.Meta ?? {} }));
  },
  "Operator.Usage": queryHandler(() => ({
    cacheKey: cacheKeyOf("Operator.Usage"),
    evaluate: (view) => ({ Usage: usageOf(view.nodeCount(), view.instanceGroups()) }),
    index: (indexes) => indexes.index(indexRow.nodes, indexRow.services),
  })),
  "Operator.Replications": (context) => context.replication.states(),
  /** Deletes the stored identity, so that the next reply of the source sets it again. */
  "Operator.AcceptSource": async ({ store, apply, datacenter }, { From }) => {
    const key = SYSTEM_METADATA.sourcePrefix + From.toLowerCase();
    if (store.view().systemMetadata(key) === undefined) {
      throw refused(`${datacenter} has no copy of data from ${goQuote(From)}`);
    }
    valueOf(await apply(deleteSystemMetadataCommand(key)));
  },
  "Operator.Backups": (context) => context.reports.backups(),
  "Operator.Storage": (context) => context.reports.storage(),
  "Operator.Verify": (context, { Token = "" }) => context.reports.verifyReplicas(Token),
  "Operator.NotifyTest": (context, request) => context.reports.testReceivers(request),
  "Operator.Top": (context, ...call) => context.reports.top(...call),
  "Operator.Reports": async (context, request, _signal, caller) => ({
    Servers: (await context.reports.servers(request)).map((report) =>
      caller === undefined ? report : readableReport(report, caller.authorizer),
    ),
    // Lists do not tell an anonymous caller that ACLs have hidden a part, and `rollcall status`
    // must not call such a list healthy.
    MayReadAllNodes: caller?.authorizer.allowsAll("node", "read") ?? true,
    MayReadAllServices: caller?.authorizer.allowsAll("service", "read") ?? true,
  }),
  /** A follower may return an older configuration than the leader. */
  "Operator.RaftGetConfiguration": ({ leadership }) => ({
    Servers: leadership.servers(),
    Index: leadership.serversIndex(),
  }),
  "Operator.RaftTransferLeader": async ({ leadership }, { ID }) => {
    const target = leadership.servers().find((server) => server.ID === ID);
    if (ID !== "" && target === undefined) {
      throw refused(`Could not find address for server id ${ID}`);
    }
    if (target?.ReadReplica === true) {
      throw refused(`${target.Name} is a read replica, and cannot become the leader`);
    }
    await leadership.transferTo(ID === "" ? undefined : ID);
  },
  "Operator.RaftRemovePeer": async ({ leadership }, { ID, Address }) => {
    const all = leadership.servers();
    const peer = all.find((server) => (ID === "" ? server.Address === Address : server.ID === ID));
    if (peer === undefined) {
      const what = ID === "" ? `address "${Address}"` : `id "${ID}"`;
      throw refused(`${what} was not found in the Raft configuration`);
    }
    if (all.every((server) => server.ID === peer.ID || !server.Voter)) {
      throw refused("Need at least one voter in configuration: {[]}");
    }
    await leadership.removePeer(peer.ID);
  },
  "Operator.AutopilotGetConfiguration": ({ store }) =>
    store.view().autopilot() ?? DEFAULT_AUTOPILOT,
  "Operator.AutopilotSetConfiguration": async (context, { Config, CAS }) => {
    const body = { Datacenter: context.datacenter, Config, CAS };
    return valueOf(await context.apply({ type: "Autopilot", body })) === true;
  },
};

const COORDINATE_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.coordinates),
};

export const coordinateHandlers: Handlers<"Coordinate"> = {
  "Coordinate.Update": ({ coordinates }, { Node, Segment, Coord }) => {
    const fault = validateCoordinate(Coord);
    if (fault !== undefined) throw refused(fault);
    coordinates.update({ Node, Segment, Coord });
  },
  "Coordinate.ListNodes": queryHandler(() => ({
    cacheKey: cacheKeyOf("Coordinate.ListNodes"),
    evaluate: (view) => ({ Coordinates: view.coordinates() }),
    ...COORDINATE_RESULT,
  })),
  "Coordinate.Node": queryHandler(({ Node }) => ({
    cacheKey: cacheKeyOf("Coordinate.Node", Node),
    evaluate: (view) => ({ Coordinates: view.coordinatesOfNode(Node) }),
    ...COORDINATE_RESULT,
  })),
};
