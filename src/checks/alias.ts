/**
 * Alias check: copies the worst status of the checks of another service or node. Thresholds do not
 * apply.
 *
 * Without `AliasNode` it watches a service of this agent; with it, a node in the catalog and one of
 * its services.
 */
import { messageOf } from "../errors/index.ts";
import type { CheckDefinition } from "../model/index.ts";
import { backoffMs, followQuery } from "../platform/index.ts";
import type {
  AliasedCheck,
  AliasedChecks,
  CheckContext,
  CheckResult,
  RunningCheck,
} from "./check-context.ts";

/**
 * How often an alias of a local service is evaluated again. Local changes trigger an evaluation at
 * once, so this interval only covers missed notifications.
 */
const ALIAS_REFRESH_MS = 60_000;
/**
 * The space in an alias check's output, beyond the usual limit, for the text before the aliased
 * check's output.
 */
const ALIAS_PREFIX_MAX_CHARS = 1_024;

/**
 * The number of failed queries that make an alias critical. A single failed query is normal during
 * a leader election.
 */
const FAILURES_BEFORE_CRITICAL = 2;
const RETRY_MAX_MS = 60_000;
/** The pause between blocking queries, which prevents a busy loop when they return at once. */
const QUERY_PAUSE_MS = 100;

export interface AliasTarget {
  /** The alias's own ID. */
  readonly checkId: string;
  readonly definition: Pick<CheckDefinition, "AliasService" | "AliasNode">;
  readonly outputMaxLength: number;
}

export function startAlias(context: CheckContext): RunningCheck {
  const { checkId, definition, outputMaxBytes } = context;
  const outputMaxLength = outputMaxBytes + ALIAS_PREFIX_MAX_CHARS;
  const target = { checkId, definition, outputMaxLength };
  return definition.AliasNode === ""
    ? watchLocalService(context, target)
    : watchCatalogNode(context, target);
}

function watchLocalService({ platform, localChecks, report }: CheckContext, target: AliasTarget) {
  if (localChecks === undefined) throw new Error("an alias of a local service needs localChecks");
  const local = localChecks;
  const { clock } = platform;
  let timer = clock.after(0, evaluate);

  function evaluateIn(delayMs: number): void {
    timer[Symbol.dispose]();
    timer = clock.after(delayMs, evaluate);
  }
  function evaluate(): void {
    evaluateIn(ALIAS_REFRESH_MS);
    report(evaluateAlias(local.read(), target));
  }
  // Deferred, because `report` calls this listener too, and so that a burst of changes is evaluated
  // once.
  const subscription = local.onChange(() => evaluateIn(0));

  return {
    [Symbol.dispose]() {
      subscription[Symbol.dispose]();
      timer[Symbol.dispose]();
    },
  };
}

/** Repeats a blocking query against the catalog. */
function watchCatalogNode(
  { platform, catalogChecks, report }: CheckContext,
  target: AliasTarget,
): RunningCheck {
  if (catalogChecks === undefined) throw new Error("an alias of a node needs catalogChecks");
  const { clock } = platform;
  const stopping = new AbortController();
  const { signal } = stopping;

  const follow = (): Promise<void> =>
    followQuery(clock, signal, {
      gapMs: QUERY_PAUSE_MS,
      retryMs: retryDelayMs,
      read: async (minIndex) => {
        const result = await catalogChecks(target.definition.AliasNode, minIndex, signal);
        if (!signal.aborted) report(evaluateAlias(result, target));
        return result.index;
      },
      onError: (error, failureCount) => {
        if (failureCount < FAILURES_BEFORE_CRITICAL) return;
        const output = `Failure checking aliased node or service: ${messageOf(error)}`;
        report({ status: "critical", output });
      },
    });
  const timer = clock.after(0, () => void follow());

  return {
    [Symbol.dispose]() {
      stopping.abort(new Error("check stopped"));
      timer[Symbol.dispose]();
    },
  };
}

/**
 * Returns the delay before a failed query is repeated: 100 ms up to the third failure in a row,
 * then 2, 4, 8 … seconds, at most a minute.
 */
export function retryDelayMs(failureCount: number): number {
  if (failureCount < 4) return QUERY_PAUSE_MS;
  return backoffMs(failureCount - 2, { maxMs: RETRY_MAX_MS });
}

const QUOTE_START = "Aliased check ";
const QUOTES_MAX = 5;

/**
 * Limits how many outputs an output quotes within each other. Aliases in a cycle add a quote in
 * each round, and without a limit would change their outputs hundreds of times.
 */
const cutQuotes = (output: string): string =>
  output.split(QUOTE_START, QUOTES_MAX).join(QUOTE_START);

/**
 * Returns the status of the first critical check, else of the last warning one, and quotes its
 * output if it is readable.
 *
 * The alias ignores itself; Consul's does not, and can stay critical forever.
 */
export function evaluateAlias(
  { checks, hasService, isReadable }: AliasedChecks,
  { checkId, definition: { AliasService, AliasNode }, outputMaxLength }: AliasTarget,
): CheckResult {
  let worst: CheckResult = { status: "passing", output: "No checks found." };
  let isServiceFound = AliasService === "";
  for (const check of checks) {
    const { CheckID, Name, ServiceID, Status, Output } = check;
    if (ServiceID !== "" && ServiceID !== AliasService) continue;
    if (ServiceID !== "") isServiceFound = true;
    if (CheckID === checkId) continue;
    if (Status === "critical" || Status === "warning") {
      // V8 keeps the whole text in memory for a slice of it, so the parts are cut before they are
      // joined.
      const name = JSON.stringify(Name.slice(0, outputMaxLength));
      const output = isReadable(check)
        ? `${QUOTE_START}${name} failing: ${cutQuotes(Output.slice(0, outputMaxLength))}`
        : "Aliased check failing";
      worst = { status: Status, output: output.slice(0, outputMaxLength) };
      if (Status === "critical") return worst;
    } else if (worst.status === "passing") {
      worst = { status: "passing", output: "All checks passing." };
    }
  }
  if (isServiceFound || hasService(AliasService)) return worst;
  const output = `Service ${AliasService} could not be found on node ${AliasNode}`;
  return { status: "critical", output };
}

/**
 * Returns the checks that decide the status of all aliases of a service. An alias ignores itself,
 * so there are up to two with each status.
 */
export function decisiveChecks<Check extends AliasedCheck>(
  checks: Iterable<Check>,
): readonly Check[] {
  const critical: Check[] = [];
  const warning: Check[] = [];
  const passing: Check[] = [];
  for (const check of checks) {
    if (check.Status === "critical") {
      if (critical.length < 2) critical.push(check);
    } else if (check.Status === "warning") {
      warning.push(check);
      if (warning.length > 2) warning.shift();
    } else if (passing.length < 2) passing.push(check);
  }
  return [...critical, ...warning, ...passing];
}
