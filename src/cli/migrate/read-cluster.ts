/**
 * Reads the agents of a datacenter and the state of its servers, with requests that both Consul and
 * Rollcall answer.
 */
import { requestOf } from "../../api/index.ts";
import { reasonOf, refused, type RollcallError } from "../../errors/index.ts";
import {
  bool,
  isAtLeast,
  jsonDecoder,
  list,
  ROLLCALL_TAG,
  struct,
  text,
} from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure } from "../base/command.ts";

export interface ClusterAgent {
  readonly name: string;
  readonly isServer: boolean;
  readonly isAlive: boolean;
  readonly isRollcall: boolean;
  /** The version of Consul that it reports, such as `1.16.4`. */
  readonly version: string;
  readonly tags: Readonly<Record<string, string>>;
}

export interface ClusterServer {
  readonly name: string;
  /** The server as a member of the gossip pool. Undefined if only the Raft configuration has it. */
  readonly agent: ClusterAgent | undefined;
  readonly role: "leader" | "follower" | "nonvoter" | "replica" | "joining";
  /**
   * Whether the server is alive, in contact with the leader, and caught up, as Autopilot defines
   * it.
   */
  readonly isHealthy: boolean;
}

export interface Cluster {
  readonly datacenter: string;
  readonly otherDatacenters: readonly string[];
  /** The agents that are alive or have failed, sorted by name. */
  readonly agents: readonly ClusterAgent[];
  readonly servers: readonly ClusterServer[];
  /**
   * The feature gates of Consul 2.1 that are enabled. Undefined if the agent that was asked does
   * not know them.
   */
  readonly enabledGates: readonly string[] | undefined;
}

/** The feature gates as Consul 2.1 lists them. Our route lacks these fields. */
const GATE = { Name: text(), DesiredEnabled: bool(), EffectiveEnabled: bool() };
const decodeGates = jsonDecoder(list(struct("FeatureGate", GATE)), { unknown: "ignore" });

/** Serf's number for the status `alive`. */
const ALIVE = 1;
const FAILED = 4;
/** The status of `/v1/operator/autopilot/health` while a server is unhealthy. */
const UNHEALTHY = 429;

/**
 * Downloads a snapshot of the servers' state.
 *
 * @throws {RollcallError} that names the permission, if the token lacks it
 * @throws {Failure} with the exit code 2 between a change of the servers and the next write, when
 *   Consul takes no snapshot
 */
export async function downloadSnapshot(api: ApiClient): Promise<Uint8Array> {
  try {
    return await api.fetchBytes(requestOf("GET /v1/snapshot"));
  } catch (error) {
    if (reasonOf(error) === "snapshot-not-ready") {
      throw new Failure(
        "The set of servers just changed. Do not stop a server now. Rerun this check in a few seconds, or after any write.",
        2,
      );
    }
    throw reasonOf(error) === "permission-denied"
      ? missingPermission('acl = "write"', "download a snapshot")
      : error;
  }
}

/**
 * Reads the facts about the running agents of the datacenter.
 *
 * @param aliveNodes the agents that the catalog lists as alive. The list of members omits those
 *   that the token may not read, without an error.
 * @throws {RollcallError} that names the permission, if the token lacks it
 */
export async function readCluster(api: ApiClient, aliveNodes: readonly string[]): Promise<Cluster> {
  const autopilot = await api.request("GET /v1/operator/autopilot/health");
  if (autopilot.reason === "permission-denied") {
    throw missingPermission('operator = "read"', "read the servers' state");
  }
  // A rate limit has the same status, but a text as its body.
  const health = autopilot.value(autopilot.body.startsWith("{") ? UNHEALTHY : 200).Servers ?? [];
  const peers = (await api.call("GET /v1/operator/raft/configuration")).Servers ?? [];
  const members = (await api.call("GET /v1/agent/members")) ?? [];

  const names = new Set(members.map(({ Name }) => Name));
  const hidden = aliveNodes.find((name) => !names.has(name));
  const hasAcls = members.every(({ Tags }) => Tags?.["acls"] !== "0");
  if (hidden !== undefined && hasAcls) {
    throw refused(
      `agent ${hidden} is in the catalog but not in the member list. Rejoin it to the cluster. If it's already a member, the token needs node_prefix "" { policy = "read" } to list it`,
    );
  }

  const agents = members
    .filter(({ Status }) => Status === ALIVE || Status === FAILED)
    .map(({ Name, Status, Tags }) => agentOf(Name, Status === ALIVE, Tags ?? {}))
    .toSorted(byName);

  const inRaft = peers.map(({ ID, Address, Leader, Voter }): ClusterServer => {
    const agent = agents.find(({ isServer, tags }) => isServer && tags["id"] === ID);
    const isHealthy = agent?.isAlive === true && health.some((one) => one.ID === ID && one.Healthy);
    const nonvoter = agent?.isRollcall === true && isReadReplica(agent) ? "replica" : "nonvoter";
    const follower = Voter ? "follower" : nonvoter;
    return { name: agent?.name ?? Address, agent, role: Leader ? "leader" : follower, isHealthy };
  });
  const joining = agents
    .filter(
      (agent) => agent.isServer && agent.isAlive && !inRaft.some((one) => one.agent === agent),
    )
    .map((agent): ClusterServer => ({
      name: agent.name,
      agent,
      role: "joining",
      isHealthy: false,
    }));

  const datacenter = agents[0]?.tags["dc"] ?? "";
  const datacenters = (await api.call("GET /v1/catalog/datacenters")) ?? [];
  const hasGates = agents.some(({ isServer, version }) => isServer && isAtLeast(version, "2.1.0"));
  return {
    enabledGates: hasGates ? await readEnabledGates(api) : [],
    datacenter,
    otherDatacenters: datacenters.filter((name) => name !== datacenter),
    agents,
    servers: [...inRaft, ...joining].toSorted(byName),
  };
}

/**
 * Reads which feature gates of Consul are enabled. Consul 2.1 lists its disabled gates too.
 * Rollcall lists none, and earlier versions lack the endpoint.
 */
async function readEnabledGates(api: ApiClient): Promise<Cluster["enabledGates"]> {
  const response = await api.request("GET /v1/operator/features");
  const gates = response.status === 404 ? [] : (decodeGates(response.text()) ?? []);
  if (gates.length === 0) return undefined;
  return gates.flatMap((one) => (one.DesiredEnabled || one.EffectiveEnabled ? one.Name : []));
}

export const isReadReplica = ({ tags }: ClusterAgent): boolean =>
  "nonvoter" in tags || "read_replica" in tags;

/** Returns the version number in a build tag: `1.16.4` for `1.16.4+ent:abc`. */
export const versionIn = (build: string): string => /^[\d.]*/.exec(build)?.[0] ?? "";

function agentOf(name: string, isAlive: boolean, tags: ClusterAgent["tags"]): ClusterAgent {
  const version = versionIn(tags["build"] ?? "");
  const isRollcall = ROLLCALL_TAG in tags;
  return { name, isServer: tags["role"] === "consul", isAlive, isRollcall, version, tags };
}

const byName = (a: { readonly name: string }, b: { readonly name: string }): number =>
  a.name < b.name ? -1 : 1;

export const missingPermission = (rule: string, purpose: string): RollcallError =>
  refused(`the token needs ${rule} to ${purpose}. Pass a management token with -token`);
