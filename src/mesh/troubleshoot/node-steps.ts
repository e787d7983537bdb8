/**
 * The last step: the faults that the agents on both ends report through gossip, and that no health
 * check shows (model/reports/member-faults.ts).
 */
import {
  CLOCK_TAG,
  CONFLICT_TAG,
  describeClockTag,
  INDIRECT_TAG,
  parseIndirectTag,
  SYNC_ERROR_TAG,
  syncErrorFor,
} from "../../model/index.ts";
import { COMMANDS } from "./advised-commands.ts";
import { partial, passed, targetName, unknown, type Finding, type Instances } from "./finding.ts";
import { isExcluded, readEndpoints, readSenders } from "./request-path.ts";
import type { StepContext } from "./source-steps.ts";
import type { TargetCheck } from "./target-steps.ts";

const LIST_ADVICE = `${COMMANDS.listMembers()} lists every agent's problems.`;
const UNTESTED_ADVICE = "No request was sent, so a firewall could still be blocking the port.";

/**
 * Reports an agent whose clock is wrong, because a leader with a wrong clock issues certificates
 * that proxies refuse.
 */
export function checkClocks({ memberTags }: StepContext): Finding | undefined {
  for (const [name, { [CLOCK_TAG]: offset }] of memberTags ?? []) {
    if (offset === undefined) continue;
    const text = `Proxy certificates may be invalid because ${name} reports that its ${describeClockTag(offset)}.`;
    return unknown(text, "Synchronize the servers' clocks, for example with NTP.");
  }
  return undefined;
}

export const checkNodes: TargetCheck = async (context, { target }) => {
  const { reads, source, memberTags } = context;
  const name = targetName(target, reads.datacenter);
  if (memberTags === undefined || target.Peer !== "" || target.Datacenter !== reads.datacenter) {
    return checkNodesBetween(context, name, undefined);
  }

  const senders = await readSenders(reads, source);
  const endpoints = await readEndpoints(reads, target);
  const nodes = endpoints.nodes.filter((one) => !isExcluded(one, target));
  return checkNodesBetween(context, name, [senders, { ...endpoints, nodes }]);
};

/**
 * Reports the faults of the nodes that send and receive the requests.
 *
 * @param ends undefined if the receivers are in another datacenter or cluster
 */
export function checkNodesBetween(
  { source, memberTags }: StepContext,
  name: string,
  ends: readonly [senders: Instances, receivers: Instances] | undefined,
): Finding {
  if (memberTags === undefined || ends === undefined) {
    const text = `The network to ${name} is assumed to work: this agent only receives reports from its own datacenter.`;
    return passed(text, UNTESTED_ADVICE);
  }

  const hidden = ends.find(({ nodes, missing }) => nodes.length === 0 && missing !== "");
  if (hidden !== undefined) {
    const text = `The token cannot read the nodes running ${source} or ${name}.`;
    return unknown(text, `Use a token with ${hidden.missing}.`);
  }

  const senders = new Set(ends[0].nodes.map(({ Node }) => Node.Node));
  const receivers = new Set(ends[1].nodes.map(({ Node }) => Node.Node));
  const targets = ends[1].nodes.map(
    ({ Service }) => Service.Proxy.DestinationServiceName || Service.Service,
  );
  const services = [source, ...new Set(targets)];

  const doubts: Finding[] = [];
  for (const node of new Set([...senders, ...receivers])) {
    const tags = memberTags.get(node) ?? {};
    const isOtherEnd = (other: string): boolean =>
      (senders.has(node) && receivers.has(other)) || (receivers.has(node) && senders.has(other));
    const { names, unnamedCount } = parseIndirectTag(tags[INDIRECT_TAG] ?? "");
    const silent = names.filter(isOtherEnd).join(", ");
    // The requests are not certain to fail: a firewall can block only the port of gossip.
    if (silent !== "") {
      return partial(
        `${node} gets no direct answer from ${silent}, so packets between ${source} and ${name} may be lost.`,
        `Check the firewalls and routes between these nodes, in both directions. ${LIST_ADVICE}`,
      );
    }

    const syncError = syncErrorFor(tags[SYNC_ERROR_TAG], services);
    const texts = [
      unnamedCount > 0 && `${node} gets no direct answer from some unlisted nodes.`,
      syncError !== "" &&
        `Checks on ${node} may be outdated because its agent cannot update the catalog: ${syncError}.`,
      CONFLICT_TAG in tags &&
        `The agent at ${tags[CONFLICT_TAG]} is also named ${node}, so one agent's services are missing from the catalog.`,
    ];
    for (const text of texts) if (text) doubts.push(unknown(text, LIST_ADVICE));
  }

  const scope = ends.some(({ missing }) => missing !== "")
    ? ", based on what the token can read"
    : "";
  const text = `No agent hosting ${source} or ${name} reports a problem${scope}.`;
  return doubts[0] ?? passed(text, UNTESTED_ADVICE);
}
