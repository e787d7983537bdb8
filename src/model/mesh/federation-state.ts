/**
 * Federation states: the mesh gateways of each datacenter. The primary datacenter collects them,
 * and the others copy them, so that gateways find each other while servers can only be reached
 * through them (Consul docs: "WAN Federation via Mesh Gateways").
 */
import { RAFT_INDEXES } from "../schema/common-meanings.ts";
import { CheckServiceNode, type NodeService } from "../catalog/catalog.ts";
import { int, list, omitEmpty, struct, text, time, type Static } from "../schema/schema.ts";
import { WAN_FEDERATION_KEY } from "../catalog/metadata.ts";

export const FederationState = struct("FederationState", {
  Datacenter: text({ description: "The name of the datacenter that this record describes." }),
  MeshGateways: omitEmpty(
    list(CheckServiceNode, {
      description: "The mesh gateway instances that other datacenters use to reach this one.",
    }),
  ),
  UpdatedAt: time({ description: "When the datacenter last reported its gateways." }),
  PrimaryModifyIndex: int({
    description:
      "This record's `ModifyIndex` in the primary datacenter, which the others replicate it from.",
  }),
  ...RAFT_INDEXES,
});
export type FederationState = Static<typeof FederationState>;

export const FederationStateRequest = struct("FederationStateRequest", {
  Datacenter: text(),
  Op: text(),
  State: FederationState,
  Token: text(),
});
export type FederationStateRequest = Static<typeof FederationStateRequest>;

/** Whether an instance is a mesh gateway that also passes on the connections between servers. */
export const exposesServers = ({ Kind, Meta }: Pick<NodeService, "Kind" | "Meta">): boolean =>
  Kind === "mesh-gateway" && Meta?.[WAN_FEDERATION_KEY] === "1";

/**
 * Returns the name in the certificates of a datacenter's servers. With a node, it is the name of
 * one server, by which mesh gateways select it.
 *
 * @param domain the setting `domain`
 */
export function serverNameOf(datacenter: string, domain: string, node = ""): string {
  return `${node === "" ? "" : `${node}.`}server.${datacenter}.${domain.replace(/\.$/, "")}`;
}
