/** The instances of an upstream, and the entries of the HTTP API that describe them. */
import { foldCase, isMaintenance, SERF_HEALTH, type CheckServiceNode } from "../model/index.ts";
import { hostPort } from "../platform/index.ts";
import type { Target } from "./balancer.ts";

export type Entry = CheckServiceNode;

export interface Instance extends Target {
  /** The service that was looked up. In the mesh, the instance is a sidecar of that service. */
  readonly service: string;
  readonly datacenter: string;
  /** The peer from which the instance was imported, or "". */
  readonly peer: string;
  readonly node: string;
  readonly id: string;
  readonly tags: readonly string[];
}

export function toInstance({ Node, Service, Checks }: Entry, service: string): Instance {
  const isWarning = Checks?.some(({ Status }) => Status === "warning") === true;
  return {
    address: { host: Service.Address || Node.Address, port: Service.Port },
    weight: Math.max(1, isWarning ? Service.Weights.Warning : Service.Weights.Passing),
    service,
    datacenter: Node.Datacenter,
    peer: Service.PeerName,
    node: Node.Node,
    id: Service.ID,
    tags: (Service.Tags ?? []).toSorted(),
  };
}

/** Identifies an instance. One that is registered again at another address is a new instance. */
export const keyOf = ({ node, id, address }: Instance): string =>
  JSON.stringify([node, id, hostPort(address)]);

/** Whether an entry has the tag, in any case, as in DNS. Each entry has the tag "". */
export const hasTag = ({ Service }: Entry, tag: string): boolean =>
  tag === "" || Service.Tags?.some((own) => foldCase(own) === foldCase(tag)) === true;

export const isPassing = ({ Checks }: Entry): boolean =>
  (Checks ?? []).every(({ Status }) => Status === "passing");

export const isCritical = ({ Checks }: Entry): boolean =>
  Checks?.some(({ Status }) => Status === "critical") === true;

/** Whether an agent runs on the entry's node. External nodes have none. */
export const hasAgent = ({ Checks }: Entry): boolean =>
  Checks?.some(({ CheckID }) => CheckID === SERF_HEALTH) === true;

/**
 * The types of checks whose failure always has an output. After its agent has restarted, such a
 * check is critical without an output until it has run.
 */
const PROBES: ReadonlySet<string> = new Set(["http", "tcp", "udp", "grpc", "h2ping"]);

/** Whether an entry is in maintenance, or a check of the instance itself has failed. */
export const isRuledOut = ({ Checks }: Entry): boolean =>
  (Checks ?? []).some((check) => {
    const { ServiceID, Status, Type, Output } = check;
    const hasResult = Output !== "" || !PROBES.has(Type);
    return isMaintenance(check) || (ServiceID !== "" && Status === "critical" && hasResult);
  });
