/**
 * Reads the health of all services, or of the instances of one service, by the rules of the web UI.
 */
import type { CheckServiceNode } from "@rollcall/client";
import { Api } from "../../api/index.ts";
import { refused } from "../../errors/index.ts";
import {
  byExplanation,
  compareInstances,
  FAULTS_FILTER,
  faultsForService,
  instanceOf,
  memberFaultsOf,
  overviewOf,
  ownChecks,
  reasonOf,
  runMetadataOf,
  statusOfCheck,
  withSidecars,
  worstFirst,
  type Instance,
  type MemberFaults,
  type Status,
} from "../../status/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import type { QueryAnswer } from "./query-answers.ts";
import { RolloutReader } from "../kv/rollout-reader.ts";
import { readRollouts, type RolloutRow } from "./read-rollouts.ts";

interface Verdict {
  readonly Status: Status;
  /** The cause of the status in one line, or "" if all checks pass. */
  readonly Reason: string;
}
type ServiceRow = Verdict & Readonly<{ Name: string; Passing: number; Total: number }>;
type InstanceRow = Verdict &
  Readonly<{ ID: string; Node: string; Address: string; SettingsVersion?: string }>;

/** The result of the command, as `-format=json` prints it. The worst rows are first. */
export type HealthReport = Readonly<
  { FilteredByACLs: boolean; Queries?: readonly QueryAnswer[] } & (
    | { Services: readonly ServiceRow[] }
    | { Service: string; Instances: readonly InstanceRow[]; Rollouts?: readonly RolloutRow[] }
  )
>;

export interface HealthRequest {
  readonly api: ApiClient;
  /** The name of the service, or undefined for all services. */
  readonly service: string | undefined;
  /** The datacenter, or "" for that of the agent. */
  readonly datacenter: string;
  /** The parameters of a blocking query, if the request is to wait for a change. */
  readonly blocking: Readonly<{ index?: number; wait?: string }>;
  readonly signal: AbortSignal;
}
export type HealthResult = Readonly<{ report: HealthReport; index: bigint }>;

/**
 * Reads the health of all services, or of the instances of the requested service.
 *
 * @throws {RollcallError} if a request fails
 */
export function readHealth(request: HealthRequest): Promise<HealthResult> {
  const { service } = request;
  return service === undefined ? readServices(request) : readInstances(request, service);
}

async function readServices(request: HealthRequest): Promise<HealthResult> {
  const summary = await apiOf(request).request("GET /v1/internal/ui/summary", {
    query: request.blocking,
  });
  const catalog = summary.json();
  const faults = await readFaults(request);
  const services = await readServicesOn(request, [...faults.unsynced.keys()]);

  const { all } = overviewOf(catalog, { ...faults, services });
  const Services = [...all.values()].toSorted(worstFirst).map((health) => ({
    Name: health.name,
    Status: health.status,
    Passing: health.passing,
    Total: health.total,
    Reason: health.reason,
  }));
  return { report: { Services, FilteredByACLs: summary.isPartial }, index: summary.index };
}

/** Returns the names of the services on each of these nodes. */
async function readServicesOn(request: HealthRequest, nodes: readonly string[]) {
  const services = new Map(nodes.map((node) => [node, [] as string[]]));
  if (nodes.length === 0) return services;

  const listed = await apiOf(request).call("GET /v1/internal/ui/services");
  for (const { Name, Nodes } of (listed ?? []).filter(({ PeerName }) => !PeerName)) {
    for (const node of Nodes ?? []) services.get(node)?.push(Name);
  }
  return services;
}

async function readInstances(request: HealthRequest, Service: string): Promise<HealthResult> {
  const [api, path, query] = [apiOf(request), Service, request.blocking];
  const own = await api.request("GET /v1/health/service/:service", { path, query });
  const records = own.json() ?? [];
  // Without the permission for a service, its instances are hidden, but this request would fail.
  const inMesh =
    records.length === 0 ? own : await api.request("GET /v1/health/connect/:service", { path });
  const owner = records[0]?.Service.Proxy?.DestinationServiceName || Service;
  const faults = faultsForService(await readFaults(request), owner);

  const proxies = (inMesh.json() ?? [])
    .filter((record) => record.Service.Kind === "connect-proxy")
    .map(instanceOf);
  const instances = withSidecars(records.map(instanceOf), proxies);
  const attached = new Set(instances.flatMap(({ sidecars }) => sidecars ?? []));
  // A proxy without an instance on its node has a row of its own.
  const Instances = [...instances, ...proxies.filter((proxy) => !attached.has(proxy))]
    .map((instance) => ({ ...instance, ...verdictOf(instance, faults) }))
    .toSorted(compareInstances)
    .map(({ id, status, node, address, reason, record }) => {
      const row = { ID: id, Status: status, Node: node, Address: address, Reason: reason };
      const SettingsVersion = runMetadataOf(record.Service.Meta).version;
      return SettingsVersion ? { ...row, SettingsVersion } : row;
    });
  const report = { Service, Instances, FilteredByACLs: own.isPartial };

  const reader = new RolloutReader(request.api, { signal: request.signal, consistent: false });
  const Rollouts = await readRollouts(reader, records);
  return { report: Rollouts.length === 0 ? report : { ...report, Rollouts }, index: own.index };
}

function verdictOf(instance: Instance, faults: MemberFaults): { status: Status; reason: string } {
  const { status, node, record, sidecars = [] } = instance;
  if (status === "passing" || status === "none") {
    const fault = faults.unsynced.get(node);
    if (fault === undefined) return { status, reason: "" };
    return { status: "warning", reason: `Node ${node} cannot update the catalog: ${fault}` };
  }

  const reasonsIn = (checks: CheckServiceNode["Checks"]): string[] =>
    byExplanation(checks ?? [])
      .filter((check) => statusOfCheck(check) === status)
      .map((check) => reasonOf({ ...check, Output: check.Output || check.Notes }));
  const ofSidecars = reasonsIn(sidecars.flatMap(ownChecks)).map((text) => `Sidecar: ${text}`);
  const { crashes = [] } = status === "warning" ? runMetadataOf(record.Service.Meta) : {};
  return { status, reason: [crashes, reasonsIn(record.Checks), ofSidecars].flat().join("; ") };
}

/**
 * Returns the faults that agents report through gossip, which are unknown for other datacenters.
 */
async function readFaults(request: HealthRequest): Promise<MemberFaults> {
  const { datacenter } = request;
  const query = { filter: FAULTS_FILTER };
  const response = await apiOf(request).request("GET /v1/agent/members", { query });
  return memberFaultsOf(
    (response.json() ?? []).filter(({ Tags }) => datacenter === "" || Tags?.["dc"] === datacenter),
  );
}

/** Returns a client with the request's signal, which accepts only a Rollcall agent's responses. */
const apiOf = ({ api, signal }: HealthRequest): Api =>
  new Api(async (request) => {
    const response = await api.send({ ...request, signal });
    const isJson = response.headers.get("content-type")?.startsWith("application/json") === true;
    if (response.status !== 404 && (response.status !== 200 || isJson)) return response;
    throw refused(`The agent does not serve ${request.path}. Point -http-addr at a Rollcall agent`);
  });
