/**
 * The parts of a server that peering uses, and the addresses at which peers and mesh gateways are
 * reached.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import {
  CONSUL_SERVICE,
  instanceAddress,
  type CheckServiceNode,
  type Command,
  type Peering,
} from "../../model/index.ts";
import { hostPort, type Logger, type Platform } from "../../platform/index.ts";
import { InstanceJoin, localMeshGateways } from "../endpoints/index.ts";
import type { ReadView, Store } from "../state/index.ts";

export interface PeeringServer {
  readonly platform: Pick<Platform, "clock" | "random" | "scheduler" | "network">;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  readonly config: Pick<RuntimeConfig, "datacenter" | "locality">;
  readonly store: Store;
  /**
   * Proposes a command within the storage quota.
   *
   * @throws {RollcallError} also if the store refuses it
   */
  readonly apply: (command: Command) => Promise<void>;
}

/** Describes this cluster to a peer. */
export function ownRemote({ config }: PeeringServer): NonNullable<Peering["Remote"]> {
  const { region: Region, zone: Zone } = config.locality;
  const Locality = Region === "" && Zone === "" ? undefined : { Region, Zone };
  return { Partition: "default", Datacenter: config.datacenter, Locality };
}

export function instancesOf(view: ReadView, service: string): readonly CheckServiceNode[] {
  const join = new InstanceJoin(view);
  return view.instances(service).flatMap((record) => join.get(record) ?? []);
}

export const peersThroughGateways = ({ configEntries }: ReadView): boolean =>
  configEntries.find("mesh", "mesh")?.Peering?.PeerThroughMeshGateways === true;

function addressOf({ Node, Service }: CheckServiceNode, isRemote: boolean): string {
  const { Address: host, Port } = instanceAddress(Node, Service, isRemote);
  return hostPort({ host, port: Port || Service.Port });
}

/** Returns the addresses that a peer dials: those of the mesh gateways, or else of the servers. */
export function ownAddresses(view: ReadView): readonly string[] {
  if (peersThroughGateways(view)) return localMeshGateways(view).map((one) => addressOf(one, true));
  return instancesOf(view, CONSUL_SERVICE).flatMap(({ Service, ...server }) => {
    const Port = Number(Service.Meta?.["grpc_tls_port"]);
    return Port > 0 ? [addressOf({ ...server, Service: { ...Service, Port } }, true)] : [];
  });
}

/** Returns the addresses of the local mesh gateways that lead to the servers of peers. */
export const gatewaysToDial = (view: ReadView): readonly string[] =>
  peersThroughGateways(view) ? localMeshGateways(view).map((one) => addressOf(one, false)) : [];
