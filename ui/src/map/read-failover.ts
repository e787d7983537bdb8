/**
 * Reads where the lookups of services go now. The UI's client marks its requests as visits, so
 * running a query here does not make the UI a caller.
 *
 * Requests that can reach another datacenter run one at a time, because each would occupy one of
 * the browser's six connections while that datacenter does not respond.
 */
import {
  NoAnswerError,
  type CallOptions,
  type CheckServiceNode,
  type Client,
  type PreparedQueryExecuteResponse,
} from "@rollcall/client";
import { instanceOf, type Instance } from "../../../src/status/index.ts";
import { catalog, datacenters, overview } from "../api/catalog.ts";
import { datacenter } from "../api/connection.ts";
import { isAllowed } from "../api/permission.ts";
import { token } from "../api/token.ts";
import { usePolled } from "../api/use-polled.ts";
import { describeError } from "../api/errors.ts";
import { planFailover, type Failover, type FailoverAnswer, type FailoverPlan } from "./failover.ts";

const POLL_MS = 10_000;
/** The pace for many queries, which keeps an idle tab cheap. A health change is read at once. */
const SLOW_POLL_MS = 60_000;
const FEW_SERVICES = 8;
const REMOTE_MAX_MS = 3000;
const UNKNOWN: FailoverAnswer = { state: "unknown", answering: "", answerCount: 0 };

export interface Failovers {
  readonly byService: ReadonlyMap<string, Failover>;
  /** Whether it is not yet known which services have a failover. */
  readonly isLoading: boolean;
  /** A sentence that says why a failover may be missing, or "". */
  readonly doubt: string;
}

export function useFailover(service: string) {
  const { byService, ...rest } = useFailovers([service]);
  return { value: byService.get(service), ...rest };
}

export function useFailovers(services: readonly string[]): Failovers {
  const list = usePolled(readQueries, { everyMs: POLL_MS });
  const others = datacenters.value.filter((name) => name !== datacenter.value);
  const plans = services.flatMap(
    (service) => planFailover(service, list.value?.queries ?? [], others) ?? [],
  );

  const pace = {
    everyMs: plans.length > FEW_SERVICES ? SLOW_POLL_MS : POLL_MS,
    reloadKey: JSON.stringify(
      plans.map((plan) => [plan, others.length, overview.value?.all.get(plan.service)?.counts]),
    ),
  };
  const answers = usePolled((api, options) => readAnswers(api, plans, options), pace).value;
  const remote = usePolled((api, options) => readTargets(api, plans, options), pace).value;

  const byService = new Map<string, Failover>();
  for (const plan of plans) {
    const answer = answers?.get(plan.name) ?? UNKNOWN;
    const targets = plan.targets.map((target) => ({
      ...target,
      instances: remote?.get(`${target.name}/${plan.service}`),
    }));
    if (answer !== "unrelated") byService.set(plan.service, { ...plan, ...answer, targets });
  }

  const failure = list.error && `Failover is unknown: ${describeError(list.error)}`;
  const doubt = failure ?? list.value?.doubt ?? "";
  return { byService, isLoading: list.value === undefined && doubt === "", doubt };
}

async function readQueries(api: Client, options: CallOptions) {
  const { value, isPartial } = await api.call("GET /v1/query", options);
  // An agent does not tell an anonymous caller that a list is filtered.
  const access = { Resource: "query", Segment: "", Access: "read" };
  const isHidden = isPartial || (token.peek() === "" && !(await isAllowed(access)));
  const doubt = isHidden
    ? "Your token cannot read all prepared queries, so a failover may be hidden."
    : "";
  return { queries: value ?? [], doubt };
}

async function readAnswers(api: Client, plans: readonly FailoverPlan[], options: CallOptions) {
  const answers = new Map<string, FailoverAnswer | "unrelated">();
  for (const plan of plans) {
    const limited = { ...options, timeoutMs: REMOTE_MAX_MS };
    answers.set(plan.name, await readAnswer(api, plan, limited).catch(() => UNKNOWN));
  }
  return answers;
}

async function readAnswer(
  api: Client,
  { name, service }: FailoverPlan,
  options: CallOptions,
): Promise<FailoverAnswer | "unrelated"> {
  const response = await api.call("GET /v1/query/:query", { ...options, path: `${name}/execute` });
  if (response.status === 404) return "unrelated";
  const { Service, Nodes, Failovers, Datacenter, PeerName } =
    response.value as PreparedQueryExecuteResponse;
  if (Service.toLowerCase() !== service.toLowerCase()) return "unrelated";

  const found = { answering: PeerName || Datacenter, answerCount: Nodes?.length ?? 0 };
  if (found.answerCount > 0 && Failovers === 0) return { ...found, state: "standby" };

  // The query skips instances that this token cannot read, although real callers may get them.
  const { value: summary, isPartial } = catalog.peek();
  if (!summary?.Nodes?.length) return UNKNOWN;
  const local = { ...options, path: service };
  if (isPartial && (await api.call("GET /v1/health/service/:service", local)).isPartial) {
    return UNKNOWN;
  }
  if (found.answerCount > 0) return { ...found, state: "failed-over" };
  return response.isPartial ? UNKNOWN : { ...UNKNOWN, state: "exhausted" };
}

/** Returns the instances that could be read, by `TARGET/SERVICE`. */
async function readTargets(api: Client, plans: readonly FailoverPlan[], options: CallOptions) {
  const found = new Map<string, readonly Instance[]>();
  const silent = new Set<string>();
  for (const { service, query, targets } of plans) {
    // A query for the mesh returns only sidecars and instances that speak its protocol themselves.
    const endpoint = query.Service.Connect
      ? "GET /v1/health/connect/:service"
      : "GET /v1/health/service/:service";
    for (const { name, isPeer } of targets.filter((one) => !silent.has(one.name))) {
      // The agent would log an error for each request to a datacenter that it does not know.
      if (!isPeer && !datacenters.peek().includes(name)) continue;
      const place = isPeer ? { peer: name } : { dc: name };
      const request = { ...options, ...place, path: service, timeoutMs: REMOTE_MAX_MS };
      try {
        const { value, isPartial } = await api.call(endpoint, request);
        const records = (value ?? []) as readonly CheckServiceNode[];
        if (!isPartial) found.set(`${name}/${service}`, records.map(instanceOf));
      } catch (error) {
        // The target is shown as unknown.
        if (error instanceof NoAnswerError) silent.add(name);
      }
    }
  }
  return found;
}
