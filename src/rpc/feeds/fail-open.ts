/**
 * Fail open: a service without a healthy instance returns its failing ones, so that a wrong check
 * cannot remove all of them. The model is Amazon Route 53. Agents apply the rule, so it works with
 * the servers of Consul. client/src/resolve.ts has the same rule.
 */
import {
  FAIL_OPEN,
  isMaintenance,
  isNodeFailure,
  oncePer,
  type CheckServiceNode,
} from "../../model/index.ts";
import { RepeatLimit, type Clock, type Logger, type Meter } from "../../platform/index.ts";
import { filterByStatus, type HealthServiceQuery, type Instances } from "../methods/health.ts";
import { DEFAULT_QUERY, type Answer } from "../methods/query.ts";
import type { Delegate, Methods } from "../methods/table.ts";

type Status = HealthServiceQuery["Status"];
export type FailOpenRead = <M extends "Health.ServiceNodes" | "ConfigEntry.Get">(
  method: M,
  args: Methods[M]["args"],
) => Promise<Methods[M]["reply"]>;

/**
 * Returns the instances on live nodes, or else those whose only failing check is `serfHealth`.
 * Never returns one in maintenance mode.
 */
function selectFailing(all: readonly CheckServiceNode[], status: Status): CheckServiceNode[] {
  const candidates = all.filter(({ Checks }) => !Checks?.some(isMaintenance));
  const onLiveNodes = candidates.filter(({ Checks }) => !Checks?.some(isNodeFailure));
  if (onLiveNodes.length > 0) return onLiveNodes;
  return candidates.filter((instance) => {
    const Checks = (instance.Checks ?? []).filter((check) => !isNodeFailure(check));
    return filterByStatus([{ ...instance, Checks }], status).Nodes.length > 0;
  });
}

/**
 * Returns the function that builds the result of a service that fails open. Equal inputs give the
 * same object, which the caches of replies need.
 */
const resultsFor = (status: Status) =>
  oncePer((strict: Instances) =>
    oncePer((all: Instances): Instances => {
      // An instance can recover between the two reads, so look for healthy ones again.
      const healthy = filterByStatus(all.Nodes, status).Nodes;
      const Nodes = healthy.length > 0 ? healthy : selectFailing(all.Nodes, status);
      const returned = new Set(Nodes.map(({ Node, Service }) => `${Node.Node}\0${Service.ID}`));
      const Excluded = strict.Excluded.filter(
        ({ Node, ServiceID }) => !returned.has(`${Node}\0${ServiceID}`),
      );
      return { Nodes, Excluded, FailOpen: healthy.length === 0 && Nodes.length > 0 };
    }),
  );
const RESULTS = { passing: resultsFor("passing"), "not-critical": resultsFor("not-critical") };

const withAnyStatus = oncePer((args: HealthServiceQuery): HealthServiceQuery => ({
  ...args,
  Status: "any",
  MinQueryIndex: 0,
}));

/** Reports whether a result is empty, and would have an instance but for its failing checks. */
export const mayFailOpen = ({ Nodes, Excluded }: Instances): boolean =>
  Nodes.length === 0 &&
  Excluded.some(({ Reasons }) => Reasons.every(({ Kind }) => Kind === "check"));

/**
 * Applies the rule to `strict`, the reply to `args`. Reads nothing if it has an instance, or if the
 * service belongs to a peer. The index of the result also covers the config entry.
 */
export async function failOpen(
  read: FailOpenRead,
  args: HealthServiceQuery,
  strict: Answer<Instances>,
): Promise<Answer<Instances>> {
  const { Status, PeerName, Datacenter, Token, Consistency, MaxStaleMs } = args;
  if (Status === "any" || PeerName || !mayFailOpen(strict.value)) return strict;
  const { value: all } = await read("Health.ServiceNodes", withAnyStatus(args));
  // Use the service name as the catalog spells it. The name in the query can differ in upper and
  // lower case, and the token may not be allowed to read that spelling.
  const Name = all.Nodes[0]?.Service.Service;
  if (Name === undefined) return strict;
  const options = { ...DEFAULT_QUERY, Datacenter, Token, Consistency, MaxStaleMs };
  const entry = await read("ConfigEntry.Get", { ...options, Kind: "service-defaults", Name });
  const isEnabled = entry.value.Entry?.Meta?.[FAIL_OPEN] === "true";
  return {
    value: isEnabled ? RESULTS[Status](strict.value)(all) : strict.value,
    meta: { ...strict.meta, Index: Math.max(strict.meta.Index, entry.meta.Index) },
  };
}

/**
 * Counts a result that has failed open, and logs it once a minute for each service. Ignores other
 * results.
 */
export type ReportFailOpen = (result: Instances) => void;

export function createFailOpenReporter(clock: Clock, meter: Meter, logger: Logger): ReportFailOpen {
  const repeats = new RepeatLimit(clock);
  return ({ FailOpen, Nodes }) => {
    if (FailOpen !== true) return;
    const service = Nodes[0]?.Service.Service ?? "";
    meter.count("discovery.fail_open", 1, [["service", service]]);
    const omitted = repeats.admit(service);
    if (omitted === undefined) return;
    const message =
      "Service is failing open: no instance is healthy, so lookups return failing ones";
    logger.warn(message, { service, instances: Nodes.length, ...omitted });
  };
}

/**
 * Applies the rule to the lookups of DNS. If its reads fail, the strict result remains: most
 * services do not use the rule.
 */
export function withFailOpen(delegate: Delegate, report: ReportFailOpen): Delegate {
  const read: FailOpenRead = (method, args) => delegate.call(method, args);
  const apply = (args: HealthServiceQuery, strict: Answer<Instances>) =>
    failOpen(read, args, strict).then(
      (reply) => (report(reply.value), reply),
      () => strict,
    );
  return {
    call(method, args, options) {
      if (method !== "Health.ServiceNodes") return delegate.call(method, args, options);
      const query = args as HealthServiceQuery;
      return delegate
        .call("Health.ServiceNodes", query, options)
        .then((strict) => (strict.value.Nodes.length > 0 ? strict : apply(query, strict)));
    },
  };
}
