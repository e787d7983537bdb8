/** The instances of an upstream, and the entries of the HTTP API that describe them. */
import {
  foldCase,
  isMaintenance,
  SERF_HEALTH,
  type CheckServiceNode,
  type HealthCheck,
} from "../model/index.ts";
import { hostPort } from "../platform/index.ts";
import { runCheckId } from "../status/index.ts";
import type { Target } from "./balancer.ts";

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

/** What an entry of the HTTP API says about its instance. */
export interface Entry {
  readonly instance: Instance;
  /** The result of `keyOf`. */
  readonly key: string;
  /** The worst status of its checks. */
  readonly status: "passing" | "warning" | "critical";
  /** The state of the agent on its node. External nodes have none. */
  readonly agent: "alive" | "failed" | "none";
  /** Whether it is in maintenance, or a check of the instance itself has failed. */
  readonly isRuledOut: boolean;
  /** Whether it runs under `rollcall run`, which registers it again for as long as it runs. */
  readonly hasWrapper: boolean;
}

export function toEntry({ Node, Service, Checks }: CheckServiceNode): Entry {
  const checks = Checks ?? [];
  const has = (status: string): boolean => checks.some(({ Status }) => Status === status);
  const instance = {
    address: { host: Service.Address || Node.Address, port: Service.Port },
    weight: Math.max(1, has("warning") ? Service.Weights.Warning : Service.Weights.Passing),
    service: Service.Service,
    datacenter: Node.Datacenter,
    peer: Service.PeerName,
    node: Node.Node,
    id: Service.ID,
    tags: (Service.Tags ?? []).toSorted(),
    isBackup: false,
  };
  const isPassing = checks.every(({ Status }) => Status === "passing");
  const serf = checks.find(({ CheckID }) => CheckID === SERF_HEALTH);
  return {
    instance,
    key: keyOf(instance),
    status: isPassing ? "passing" : has("critical") ? "critical" : "warning",
    agent: serf === undefined ? "none" : serf.Status === "critical" ? "failed" : "alive",
    isRuledOut: checks.some(rulesOut),
    hasWrapper: checks.some(({ CheckID }) => CheckID === runCheckId(Service.ID)),
  };
}

/** Identifies an instance. One that is registered again at another address is a new instance. */
export const keyOf = ({ node, id, address }: Instance): string =>
  JSON.stringify([node, id, hostPort(address)]);

/** Whether an instance has the tag, in any case, as in DNS. Each instance has the tag "". */
export const hasTag = ({ tags }: Instance, tag: string): boolean =>
  tag === "" || tags.some((own) => foldCase(own) === foldCase(tag));

/** Returns the parameters that select the catalog with this instance. */
export const scopeOf = ({ peer, datacenter }: Instance): { dc: string } | { peer: string } =>
  peer === "" ? { dc: datacenter } : { peer };

/**
 * The types of checks whose failure always has an output. After its agent has restarted, such a
 * check is critical without an output until it has run.
 */
const PROBES: ReadonlySet<string> = new Set(["http", "tcp", "udp", "grpc", "h2ping"]);

function rulesOut(check: HealthCheck): boolean {
  const { ServiceID, Status, Type, Output } = check;
  const hasResult = Output !== "" || !PROBES.has(Type);
  return isMaintenance(check) || (ServiceID !== "" && Status === "critical" && hasResult);
}
