/**
 * Reads what `rollcall status` needs from the HTTP API, within one deadline. Each request can fail
 * on its own.
 */
import type {
  BackupStatus,
  CatalogSummary,
  Member,
  OperatorHealthReply,
  StorageUsage,
} from "@rollcall/client";
import { messageOf } from "../../errors/index.ts";
import type { ServerReports } from "../../model/index.ts";
import { deadlineSignal } from "../../platform/index.ts";
import { ApiClient, type ApiResponse } from "../api/api-client.ts";
import { readApiConfig } from "../api/api-config.ts";
import type { CommandContext } from "../command.ts";

/** A response, or the reason why there is none. `isPartial`: the token may not see all of it. */
export type Fact<T> =
  | Readonly<{ value: T; isPartial: boolean; error?: undefined }>
  | Readonly<{ value?: undefined; isPartial?: undefined; error: string; httpStatus?: number }>;

export interface Facts {
  /** The address of the leader; "" without one. */
  readonly leader: Fact<string>;
  readonly members: Fact<readonly Member[]>;
  readonly reports: Fact<ServerReports>;
  readonly catalog: Fact<CatalogSummary>;
  readonly health: Fact<OperatorHealthReply>;
  readonly backup: Fact<BackupStatus>;
  readonly storage: Fact<StorageUsage>;
}

/**
 * The HTTP status with which autopilot's endpoint sends a complete response in which a server is
 * unhealthy.
 */
const UNHEALTHY = 429;

/**
 * Reads the facts about the cluster, as far as they arrive within `timeoutMs`.
 *
 * @throws {RollcallError} if the settings of the connection are invalid
 */
export async function readFacts(context: CommandContext, timeoutMs: number): Promise<Facts> {
  const config = await readApiConfig(context);
  using api = new ApiClient(config, context.platform, context.setAdvice);
  using deadline = deadlineSignal(context.platform.clock, timeoutMs, { countsPauses: true });
  const { signal } = deadline;
  const late = new Promise<Fact<never>>((resolve) => {
    const error = `No response within ${timeoutMs / 1000} s`;
    signal.addEventListener("abort", () => resolve({ error }));
  });

  function read<T>(path: string, query: readonly [string, string][] = []): Promise<Fact<T>> {
    const reading = api
      .send({ method: "GET", path: `/v1/${path}`, query, signal })
      .then(toFact<T>)
      .catch((error: unknown) => ({ error: messageOf(error) }));
    return Promise.race([late, reading]);
  }
  const leader = read<string>("status/leader");
  /**
   * Reads a fact only if there is a leader. Without one, the agent would delay the request for
   * seconds before it fails.
   */
  async function readFromLeader<T>(path: string): Promise<Fact<T>> {
    const { value, error } = await leader;
    return value ? read<T>(path) : { error: error ?? "Only a leader knows this" };
  }
  const members = read<readonly Member[]>("agent/members");
  const reports = read<ServerReports>("operator/reports");
  const catalog = leader.then(({ value }) =>
    read<CatalogSummary>("internal/ui/summary", value ? [] : [["stale", ""]]),
  );
  const health = readFromLeader<OperatorHealthReply>("operator/autopilot/health");
  const backup = readFromLeader<BackupStatus>("operator/backup");
  const storage = readFromLeader<StorageUsage>("operator/storage");
  // An agent does not mark a filtered list for an anonymous caller, so the report of the servers
  // decides too. We assume a filter if that report is denied, or if a working cluster that may have
  // ACLs gives none, as with Consul servers. A list without any node also shows a filter, because
  // the servers are nodes.
  const report = await reports;
  const isAnonymous = config.headers["X-Consul-Token"] === undefined;
  const isDenied = report.error !== undefined && report.httpStatus === 403;
  const mayHaveAcls = !(await members).value?.some(isServerWithoutAcls);
  const seesAll = !(isAnonymous && (isDenied || (mayHaveAcls && Boolean((await leader).value))));
  const { MayReadAllNodes = seesAll, MayReadAllServices = seesAll } = report.value ?? {};
  return {
    leader: await leader,
    members: partialIf(await members, (all) => !MayReadAllNodes || all.length === 0),
    reports: report,
    catalog: partialIf(
      await catalog,
      ({ Nodes }) => !MayReadAllNodes || !MayReadAllServices || !Nodes?.length,
    ),
    health: await health,
    backup: await backup,
    storage: await storage,
  };
}

const isServerWithoutAcls = ({ Tags }: Member): boolean =>
  Tags?.["role"] === "consul" && Tags["acls"] === "0";

const partialIf = <T>(fact: Fact<T>, isPartial: (value: T) => boolean): Fact<T> =>
  fact.error === undefined && isPartial(fact.value) ? { ...fact, isPartial: true } : fact;

function toFact<T>({ status, body, headers }: ApiResponse): Fact<T> {
  if (status === 200 || (status === UNHEALTHY && body.startsWith("{"))) {
    const isPartial = headers.get("x-consul-results-filtered-by-acls") === "true";
    return { value: JSON.parse(body) as T, isPartial };
  }
  const permission = /lacks permission '(.*?)'/.exec(body)?.[1];
  const denial = permission && `The token may not see this: it needs ${permission}`;
  const text = status === 404 ? "The agent is too old to report this" : body.trim();
  return {
    error: denial ?? (text || `The agent responded with status ${status}`),
    httpStatus: status,
  };
}
