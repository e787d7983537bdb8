/**
 * Summarizes the catalog in portions: 10,000 services take about 50 ms, and other requests must not
 * wait that long.
 */
import { LimitError, LIMITS } from "../../limits/index.ts";
import {
  CatalogSummarizer,
  oncePer,
  type CatalogSummary,
  type NodeInfo,
  type StatusTimes,
} from "../../model/index.ts";
import { SerialQueue, type Scheduler } from "../../platform/index.ts";
import { nodeInfo, type ReadView } from "../state/index.ts";

export interface SummaryOptions {
  readonly timeOf: StatusTimes;
  /** Returns the part of a node that the caller may see; undefined: nothing. */
  readonly select?: (node: NodeInfo) => NodeInfo | undefined;
}

/**
 * Summarizes the catalog, and yields to the event loop after each node. The result can therefore
 * contain changes that were made after the call.
 */
export async function summarizeInPortions(
  view: ReadView,
  scheduler: Scheduler,
  { timeOf, select = (node) => node }: SummaryOptions,
): Promise<CatalogSummary> {
  const summary = new CatalogSummarizer();
  for (const { Node } of view.nodes()) {
    const found = nodeInfo(view, Node);
    const node = found === undefined ? undefined : select(found);
    if (node !== undefined) summary.add(node);
    await scheduler.yield("bulk", "summaries");
  }
  for (const steps = summary.finish(timeOf); ;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    await scheduler.yield("bulk", "summaries");
  }
}

const queueOf = oncePer(() => new SerialQueue());

/**
 * Summarizes the catalog for one caller at a time: each set of permissions needs a summary of its
 * own.
 *
 * @throws {RollcallError} `request/overloaded`, synchronously: callers would cache a rejected
 *   promise
 */
export function summarizeAfterOthers(
  view: ReadView,
  scheduler: Scheduler,
  options: SummaryOptions,
): Promise<CatalogSummary> {
  const queue = queueOf(scheduler);
  if (queue.size >= LIMITS.waiting_requests.value) {
    throw new LimitError("waiting_requests", "Too many concurrent catalog summaries. Retry later.");
  }
  return queue.run(() => summarizeInPortions(view, scheduler, options));
}
