/**
 * FederationState: the mesh gateways of all datacenters, which the leader of each one reports to
 * the primary one.
 */
import { refused } from "../../errors/index.ts";
import type { CheckServiceNode } from "../../model/index.ts";
import { federationStateCommand, indexRow, type IndexView, type ReadView } from "../state/index.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { valueOf, type Handlers } from "./handler.ts";
import { InstanceJoin } from "./instance-join.ts";

const index = (indexes: IndexView): number => indexes.index(indexRow.federationStates);

export const federationStateHandlers: Handlers<"FederationState"> = {
  "FederationState.Apply": async ({ apply }, { Op, State }) => {
    if (State.Datacenter === "") {
      throw refused("invalid request: missing federation state datacenter");
    }
    if (Op !== "upsert" && Op !== "delete") {
      throw refused(`Invalid federation state operation: ${Op}`);
    }
    return valueOf(await apply(federationStateCommand(Op, State))) === true;
  },
  "FederationState.Get": queryHandler(({ Name }) => ({
    cacheKey: cacheKeyOf("FederationState.Get", Name),
    evaluate: (view) => ({ State: view.federationState(Name) ?? null }),
    index,
  })),
  "FederationState.List": queryHandler(() => ({
    cacheKey: cacheKeyOf("FederationState.List"),
    evaluate: (view) => ({ States: view.federationStates() }),
    index,
  })),
  "FederationState.ListMeshGateways": queryHandler(() => ({
    cacheKey: cacheKeyOf("FederationState.ListMeshGateways"),
    evaluate: (view) => {
      const withGateways = view
        .federationStates()
        .flatMap(({ Datacenter, MeshGateways }) =>
          MeshGateways?.length ? [[Datacenter, MeshGateways] as const] : [],
        );
      return { DatacenterNodes: Object.fromEntries(withGateways) };
    },
    index,
  })),
};

/** Returns the mesh gateways in the catalog. */
export function localMeshGateways(view: ReadView): CheckServiceNode[] {
  const join = new InstanceJoin(view);
  return view
    .serviceNames("mesh-gateway")
    .flatMap((name) => view.instances(name))
    .flatMap((record) => (record.Service.Kind === "mesh-gateway" ? (join.get(record) ?? []) : []));
}
