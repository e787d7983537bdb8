/** The groups of endpoints. Each is a page of docs/api/. */
import type { Route } from "../../src/http/route.ts";

export interface ApiGroup {
  /** The name of the page, without `.md`. */
  readonly page: string;
  readonly title: string;
  /** The first paragraph of the page. */
  readonly intro: string;
  /**
   * The group has the routes with these tags, except those that the `paths` of another group match.
   */
  readonly tags?: readonly string[];
  readonly paths?: RegExp;
}

/** A record that several groups use directly is described on the page of the first. */
export const API_GROUPS: readonly ApiGroup[] = [
  {
    page: "catalog",
    title: "Catalog",
    tags: ["Catalog"],
    intro:
      "The catalog is the servers' registry of all nodes and service instances in a datacenter. These endpoints return instances regardless of health; to find only healthy ones, use the [health endpoints](health.md). You normally register a service with [its local agent](agent-services.md). Write directly to the catalog only for machines that don't run an agent.",
  },
  {
    page: "health",
    title: "Health",
    tags: ["Health"],
    intro:
      "These endpoints return service instances along with their health check results. To find a service's healthy instances, request `/v1/health/service/NAME?passing`.",
  },
  {
    page: "agent-services",
    title: "Agent services",
    tags: ["Agent: services", "Agent: health"],
    intro:
      "These endpoints register and list services on the agent that receives the request. The agent runs their health checks and keeps the [catalog](catalog.md) up to date.",
  },
  {
    page: "agent-checks",
    title: "Agent checks",
    tags: ["Agent: checks"],
    intro:
      "A health check monitors a service instance or node and reports it as passing, warning or critical. Use these endpoints to register checks with the local agent and to update TTL checks from your app.",
  },
  {
    page: "agent",
    title: "Agent",
    tags: ["Agent"],
    intro:
      "An agent is the Rollcall process that runs on each machine. Use these endpoints to control the local agent and to inspect its configuration, member list, logs and metrics.",
  },
  {
    page: "kv",
    title: "Key/value store",
    tags: ["KV Store"],
    intro:
      "The key/value store holds small values, such as settings, under keys like `app/config/port`. Combined with a [session](sessions.md), a key can also act as a lock.",
  },
  {
    page: "transactions",
    title: "Transactions",
    tags: ["Transactions"],
    intro:
      "A transaction applies multiple key/value and catalog operations atomically: either they all succeed or nothing changes.",
  },
  {
    page: "sessions",
    title: "Sessions",
    tags: ["Sessions"],
    intro:
      "A session represents a running client and holds its locks on [keys](kv.md). If the client stops renewing the session or one of its health checks fails, the session is invalidated and its locks are released.",
  },
  {
    page: "prepared-queries",
    title: "Prepared queries",
    tags: ["Prepared Queries"],
    intro:
      "A prepared query is a stored service lookup that can filter instances and fail over to other datacenters. Clients run it by name over HTTP or DNS.",
  },
  {
    page: "watch",
    title: "Change streams",
    tags: ["Watch"],
    intro:
      "These endpoints stream service and key changes as server-sent events over a long-lived connection. They aren't available in Consul.",
  },
  {
    page: "events",
    title: "User events",
    tags: ["Events"],
    intro:
      "A user event is a small message broadcast to a datacenter's agents over gossip, for example to trigger a deployment. Delivery isn't guaranteed, and agents keep only recent events.",
  },
  {
    page: "acl",
    title: "Access control",
    tags: ["ACL"],
    intro:
      "When access control lists (ACLs) are enabled, every request needs a token. A token gets its permissions from policies, which contain rules, and from roles, which group policies. An auth method issues tokens to clients that prove their identity in another way.",
  },
  {
    page: "config-entries",
    title: "Config entries",
    paths: /^\/v1\/config\b/,
    intro:
      "A config entry holds cluster-wide settings, mostly for the service mesh, and is identified by its `Kind` and `Name`. Each kind has its own fields, listed under [Records](#records).",
  },
  {
    page: "intentions",
    title: "Intentions",
    paths: /^\/v1\/(connect\/intentions|agent\/connect\/authorize)/,
    intro:
      "An intention allows or denies connections from one mesh service to another. These endpoints manage individual intentions, which the servers store in [`service-intentions` config entries](config-entries.md#service-intentions).",
  },
  {
    page: "mesh",
    title: "Service mesh",
    tags: ["Service mesh"],
    intro:
      "The service mesh encrypts and authorizes connections between services with mTLS. Use these endpoints to manage its certificates, inspect request routing and troubleshoot failed connections. To configure the mesh, use [config entries](config-entries.md) and [intentions](intentions.md).",
  },
  {
    page: "peering",
    title: "Cluster peering",
    tags: ["Cluster peering"],
    intro:
      "A peering connects two independent clusters so they can export services to each other. One cluster generates a token, and the other uses it to establish the peering.",
  },
  {
    page: "operator",
    title: "Operating the servers",
    tags: ["Operator", "Status", "Keyring", "Snapshot"],
    intro:
      "Use these endpoints to find the leader, check server health, manage Raft peers, rotate gossip encryption keys, and save or restore snapshots.",
  },
  {
    page: "history",
    title: "History",
    tags: ["History"],
    intro:
      "The servers record changes to services, checks, keys and settings, including when each change happened and which token made it. These endpoints read and purge that history. They aren't available in Consul.",
  },
  {
    page: "usage",
    title: "Service, key and token usage",
    tags: ["Usage"],
    intro:
      "These endpoints report which clients have recently used a service, key, token or policy, so you can see what depends on it before you change or remove it. They aren't available in Consul.",
  },
  {
    page: "coordinates",
    title: "Network coordinates",
    tags: ["Coordinates"],
    intro:
      "Each agent computes a coordinate from its round-trip times to other agents. The distance between two coordinates estimates the round-trip time between their nodes, and the `near` parameter sorts results by that estimate.",
  },
  {
    page: "web-ui",
    title: "Web UI endpoints",
    tags: ["Web interface"],
    intro:
      "The web UI uses these endpoints to show cluster summaries. Other clients should prefer the [catalog](catalog.md) and [health](health.md) endpoints.",
  },
];

export function groupOf({ path, tag }: Route): ApiGroup {
  const group =
    API_GROUPS.find(({ paths }) => paths?.test(path)) ??
    API_GROUPS.find(({ tags }) => tags?.includes(tag));
  if (group === undefined) throw new Error(`add the tag "${tag}" to scripts/codegen/api-groups.ts`);
  return group;
}
