/** Reads the state of a rollout from the metadata and the checks of a service's instances. */
import type { CheckServiceNode } from "@rollcall/client";
import { processStateOf, runCheckId } from "./process-checks.ts";
import {
  classifyProblem,
  formatPrefixes,
  formatProblem,
  RUN_META,
  runMetadataOf,
  type ProblemKind,
} from "./run-metadata.ts";
import { settingKeysOf, settingsOf, type Folder, type Valued } from "./settings-version.ts";
import { isMaintenanceCheck, isUnreachable } from "./status.ts";

/** The key prefixes from which an instance reads its settings, each with a final slash. */
export type Prefixes = readonly string[];

/** Returns the distinct lists of prefixes that these instances read. Each list has a rollout. */
export function settingsPrefixesOf(records: readonly CheckServiceNode[]): readonly Prefixes[] {
  const lists = records.map(({ Service }) => runMetadataOf(Service.Meta).prefixes);
  const distinct = new Map(lists.map((prefixes) => [formatPrefixes(prefixes), prefixes]));
  return [...distinct.values()].filter(({ length }) => length > 0);
}

/**
 * Returns a filter for `/v1/catalog/services` that selects the services which read a folder or one
 * of its parents.
 *
 * @param folder a prefix with a final slash, or "" for all keys
 * @param includesBelow also selects the services that read only a subfolder
 */
export function readersFilter(
  folder: string,
  { includesBelow }: { readonly includesBelow: boolean },
): string {
  const escape = (name: string): string =>
    name.replaceAll(/\W/gu, (character) => `\\x{${character.codePointAt(0)?.toString(16)}}`);
  // For `a/b/`, the pattern is `a/($|/|b/($|/|$))`. A second slash starts the next prefix.
  const pattern = folder
    .split("/")
    .slice(0, -1)
    .reduceRight((rest, name) => `${escape(name)}/($|/|${rest})`, includesBelow ? "" : "$");
  const name = `"${RUN_META.prefixes}"`;
  return `${name} in ServiceMeta and ServiceMeta[${name}] matches \`(^|//)${pattern}\``;
}

/** Returns the version that an instance without `-env` computes from these keys. */
export const unfilteredVersionOf = (folders: readonly Folder<Valued>[]): string =>
  settingsOf(settingKeysOf(folders).map(({ name, value }) => [name, value])).version;

export interface RolloutInstance {
  readonly node: string;
  readonly id: string;
  /** The revision of the settings that the instance runs; "" while it starts. */
  readonly version: string;
  /** Whether the instance has applied the current revision, and tries no other settings. */
  readonly isCurrent: boolean;
  /** Why the current revision has failed at this instance, or "". */
  readonly failure: string;
  /** Whether a check of the instance itself is critical, as it also is during a restart. */
  readonly isFailing: boolean;
  /**
   * Whether the instance's wrapper or agent is down, so that it takes no part in the rollout. An
   * app that has crashed with the current revision still takes part.
   */
  readonly isAbsent: boolean;
}

export interface Rollout {
  /**
   * A `failed` revision gets one more trial, but a `rejected` one doesn't. A rollout is `unknown`
   * if the keys could not be read and no instance reports a problem.
   */
  readonly state: "applied" | "rolling" | ProblemKind | "unknown";
  /** One line in lower case, such as "applied by 3 of 3". It can contain any character. */
  readonly text: string;
  /** The distinct reports of instances about keys that don't reach their apps. */
  readonly notes: readonly string[];
  readonly instances: readonly RolloutInstance[];
}

/** Whether a rollout has a problem, which its text describes. */
export const isHalted = ({ state }: Pick<Rollout, "state">): boolean =>
  state === "failed" || state === "rejected" || state === "blocked";

/**
 * Returns how far the settings under a list of prefixes have been rolled out.
 *
 * @param records the service's instances in the datacenter of the keys; those that read other
 *   prefixes are ignored
 * @param revision the result of `revisionOf`, or undefined if the token may not read all the keys
 */
export function rolloutOf(
  prefixes: Prefixes,
  records: readonly CheckServiceNode[],
  revision: string | undefined,
): Rollout {
  const reports = records
    .filter(({ Service }) => Service.Meta?.[RUN_META.prefixes] === formatPrefixes(prefixes))
    .map((record) => reportOf(record, revision));
  const notes = reports.flatMap(
    ({ result }) => (result?.outcome === "applied" && result.reason) || [],
  );

  const progress =
    revision === undefined ? progressWithoutKeys(prefixes, reports) : progressOf(reports);
  return {
    ...progress,
    notes: [...new Set(notes)],
    instances: reports.map(({ instance }) => instance),
  };
}

type Report = ReturnType<typeof reportOf>;
type Progress = Pick<Rollout, "state" | "text">;

/** Returns what an instance reports about a revision. */
function reportOf({ Node, Service, Checks }: CheckServiceNode, revision: string | undefined) {
  const { version = "", trying, problem, result: latest } = runMetadataOf(Service.Meta);
  const result = latest?.revision === revision ? latest : undefined;

  const critical = (Checks ?? []).filter(({ Status }) => Status === "critical");
  const output = critical.find(({ CheckID }) => CheckID === runCheckId(Service.ID))?.Output;
  const process = processStateOf(output ?? "");
  const isLost = process === "lost" || critical.some(isUnreachable);
  const hasRevision =
    result !== undefined || (trying !== undefined && trying.revision === revision);

  const instance: RolloutInstance = {
    node: Node.Node,
    id: Service.ID,
    version,
    isCurrent: result?.outcome === "applied" && trying === undefined,
    failure: result === undefined || result.outcome === "applied" ? "" : result.reason,
    isFailing: critical.some((check) => check.ServiceID !== "" && !isMaintenanceCheck(check)),
    isAbsent: isLost || (process === "crashed" && !hasRevision),
  };
  return {
    instance,
    result,
    isTrying: trying !== undefined,
    // Nothing clears the metadata of a wrapper that has exited.
    problem: isLost || process === "crashed" ? undefined : problem,
  };
}

function progressWithoutKeys(prefixes: Prefixes, reports: readonly Report[]): Progress {
  const text = reports.find(({ problem }) => problem !== undefined)?.problem;
  if (text !== undefined) return { state: classifyProblem(text), text };
  return { state: "unknown", text: `unknown: the token needs key:read on ${prefixes.join(", ")}` };
}

function progressOf(reports: readonly Report[]): Progress {
  const failure = (state: "failed" | "rejected"): Progress | undefined => {
    const { instance, result } = reports.find((one) => one.result?.outcome === state) ?? {};
    if (instance === undefined || result === undefined) return undefined;
    return { state, text: formatProblem(state, listInstances([instance]), result.reason) };
  };
  // A failure that only `problem` still has belongs to an earlier revision.
  const obstacle = reports
    .flatMap(({ problem }) => problem ?? [])
    .find((text) => classifyProblem(text) === "blocked");
  const blocked =
    obstacle === undefined ? undefined : ({ state: "blocked", text: obstacle } as const);

  const all = reports.map(({ instance }) => instance);
  const present = all.filter(({ isAbsent }) => !isAbsent);
  const waiting = present.filter(({ isCurrent }) => !isCurrent);
  // The failure of an instance that is down matters only while it keeps another one waiting.
  const isOver = present.length > 0 && waiting.length === 0;
  const halted = isOver ? blocked : (failure("rejected") ?? blocked ?? failure("failed"));
  if (halted !== undefined) return halted;
  if (present.length === 0) return { state: "rolling", text: "no instance is running" };

  const applied = `applied by ${present.length - waiting.length} of ${present.length}`;
  if (waiting.length > 0) {
    const trying = reports.find(({ isTrying, instance }) => isTrying && !instance.isAbsent);
    const next = trying
      ? `${listInstances([trying.instance])} is taking its turn`
      : `waiting for ${listInstances(waiting)}`;
    return { state: "rolling", text: `${applied}, ${next}` };
  }

  const absent = all.filter(({ isAbsent }) => isAbsent);
  const note = absent.length === 0 ? "" : `, not counting ${listInstances(absent)} (down)`;
  return { state: "applied", text: applied + note };
}

const NAMES_MAX = 3;

/** Returns a text such as "orders-8080 on web-1, orders-8080 on web-2". */
export function listInstances(instances: readonly RolloutInstance[]): string {
  const names = instances.slice(0, NAMES_MAX).map(({ id, node }) => `${id} on ${node}`);
  const restCount = instances.length - names.length;
  return names.join(", ") + (restCount > 0 ? ` and ${restCount} more` : "");
}
