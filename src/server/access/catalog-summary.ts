/** Summarizes the catalog in portions: 10,000 services take about 50 ms, and other requests must not wait that long. */
import { LimitError, LIMITS } from "../../limits/index.ts";
import {
  CatalogSummarizer,
  oncePer,
  type CatalogSummary,
  type NodeInfo,
  type StatusTimes,
} from "../../model/index.ts";
import { yieldToEvents, type Clock } from "../../platform/index.ts";
import { nodeInfo, type ReadView } from "../state/index.ts";

/** Services and checks that are summarized at once, in about 2 ms. */
const PORTION = 1500;

export interface SummaryOptions {
  readonly timeOf: StatusTimes;
  /** Returns the part of a node that the caller may see; undefined: nothing. */
  readonly select?: (node: NodeInfo) => NodeInfo | undefined;
}

/** The result can contain changes of the catalog since the call. */
export async function summarizeInPortions(
  view: ReadView,
  clock: Clock,
  { timeOf, select = (node) => node }: SummaryOptions,
): Promise<CatalogSummary> {
  const summary = new CatalogSummarizer();
  let done = 0;
  let isLarge = false;
  for (const { Node } of view.nodes()) {
    const found = nodeInfo(view, Node);
    const node = found === undefined ? undefined : select(found);
    if (node !== undefined) summary.add(node);
    done += 1 + (found?.Services?.length ?? 0) + (found?.Checks?.length ?? 0);
    if (done < PORTION) continue;
    isLarge = true;
    await yieldToEvents(clock);
    done = 0;
  }
  if (isLarge) await yieldToEvents(clock);
  for (const steps = summary.finish(timeOf); ;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    await yieldToEvents(clock);
  }
}

/** Returns the queue for a clock, which stands for a process. */
const queueOf = oncePer(() => ({ last: Promise.resolve(), count: 0 }));

/**
 * Summarizes the catalog for one caller at a time: each set of permissions needs a summary of its own.
 * @throws {RollcallError} `request/overloaded`, synchronously: callers would cache a rejected promise
 */
export function summarizeAfterOthers(
  view: ReadView,
  clock: Clock,
  options: SummaryOptions,
): Promise<CatalogSummary> {
  const queue = queueOf(clock);
  if (queue.count >= LIMITS.waiting_requests.value) {
    throw new LimitError(
      "waiting_requests",
      "Too many summaries of the catalog at the same time. Retry later.",
    );
  }
  queue.count += 1;
  const summary = queue.last.then(() => summarizeInPortions(view, clock, options));
  const finish = (): void => void (queue.count -= 1);
  queue.last = summary.then(finish, finish);
  return summary;
}
