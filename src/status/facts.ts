/** The responses of the HTTP API from which the topics of `rollcall status` are judged. */
import type {
  ACLReplicationStatus,
  BackupStatus,
  CatalogSummary,
  KvReplicationState,
  Member,
  OperatorHealthReply,
  Peering,
  ServerReport,
  ServerReports,
  ServiceNode,
  StorageUsage,
} from "@rollcall/client";
import type { ErrorReason } from "../errors/index.ts";

/** A response, or the reason why there is none. `isPartial`: the token may not see all of it. */
export type Fact<T> =
  | (FactAccess & Readonly<{ value: T; isPartial: boolean; error?: undefined }>)
  | (FactError & FactAccess & Readonly<{ value?: undefined; isPartial?: undefined }>);

interface FactAccess {
  /** The resources of which the token may read every name, if the agent has said so. */
  readonly readsAll?: readonly string[];
  /** Whether `isPartial` is only assumed, because the agent does not tell. */
  readonly isAssumed?: boolean;
}

/** The reason why a fact could not be read. */
export interface FactError {
  /** The text for people. */
  readonly error: string;
  readonly httpStatus?: number;
  readonly reason?: ErrorReason;
  /** The permission that the token lacks, such as `operator:read`. */
  readonly missingPermission?: string;
}

export interface Facts {
  /** The datacenter that the facts describe, if the agent belongs to another datacenter. */
  readonly remoteDatacenter: string | undefined;
  readonly nowWallMs: number;
  /** The address of the leader; "" without one. */
  readonly leader: Fact<string>;
  readonly members: Fact<readonly Member[]>;
  readonly reports: Fact<ServerReports>;
  readonly catalog: Fact<CatalogSummary>;
  readonly health: Fact<OperatorHealthReply>;
  readonly backup: Fact<BackupStatus>;
  readonly storage: Fact<StorageUsage>;
  readonly peerings: Fact<readonly Peering[] | null>;
  /** All datacenters that the agent's servers know, including their own, sorted by name. */
  readonly datacenters: Fact<readonly DatacenterFacts[]>;
}

export interface DatacenterFacts {
  readonly name: string;
  readonly leader: Fact<string>;
  readonly acls: Fact<ACLReplicationStatus>;
  readonly replications: Fact<readonly KvReplicationState[] | null>;
  /** Its servers, if its leader runs Consul, which reports no replication of intentions. */
  readonly consulServers?: readonly ServiceNode[];
}

/** Whether the agent or the server does not have the endpoint, as is the case with Consul. */
export const isUnsupported = (fact: Fact<unknown>): boolean =>
  fact.error !== undefined && (fact.httpStatus === 404 || fact.reason === "method-unknown");

/** The error of a fact that was not read, and the doubt about the checks, without a leader. */
export const NEEDS_LEADER = "Without a leader, the current state is unknown";

/** Returns a name for the directory that has the data directories of `rollcall demo`. */
export const demoDirectoryName = (uuid: string): string => `rollcall-demo-${uuid.slice(-12)}`;

const DEMO_DATA_DIRECTORY = /\brollcall-demo-[\da-f]{12}[/\\]server-\d$/;

/** Whether a server's data ends with its process, as under `-dev` and in `rollcall demo`. */
export const hasTemporaryData = ({ Error, DataDir }: ServerReport): boolean =>
  Error === "" && (DataDir === "" || DEMO_DATA_DIRECTORY.test(DataDir));

/** Whether all servers run under `-dev` or in the demo. Advice for production is then omitted. */
export function isTrial({ reports }: Facts): boolean {
  const servers = reports.value?.Servers ?? [];
  // The demo crashes servers on purpose. Elsewhere, a silent server may hold lasting data.
  const isDemo = servers.some(({ DataDir }) => DEMO_DATA_DIRECTORY.test(DataDir));
  const judged = isDemo ? servers.filter(({ Error }) => Error === "") : servers;
  return judged.length > 0 && judged.every(hasTemporaryData);
}
