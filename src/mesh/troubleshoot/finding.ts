/** Findings, and the parts of their texts. */
import type {
  CheckServiceNode,
  DiscoveryTarget,
  HealthCheck,
  TroubleshootingFinding,
} from "../../model/index.ts";

export type Finding = TroubleshootingFinding;

const withStatus =
  (Status: Finding["Status"]) =>
  (Text: string, Advice = ""): Finding => ({ Status, Text, Advice });
export const passed = withStatus("passed");
export const partial = withStatus("partial");
export const failed = withStatus("failed");
export const unknown = withStatus("unknown");

export interface Instances {
  readonly nodes: readonly CheckServiceNode[];
  /**
   * The permissions without which the servers may have left out instances; "" if the list is
   * complete.
   */
  readonly missing: string;
}

/**
 * Returns a failure that follows from the absence of instances. It is certain only if the token may
 * read all of them.
 */
export function failedUnlessHidden(
  lists: readonly Instances[],
  text: string,
  advice: string,
): Finding {
  const missing = lists.findLast((list) => list.missing !== "")?.missing;
  return missing === undefined
    ? failed(text, advice)
    : unknown(`Based on what the token can read: ${text}`, `Use a token with ${missing}.`);
}

/** Names a target, such as `subset v2 of api in dc2`. */
export function targetName(
  { Service, ServiceSubset, Datacenter, Peer }: DiscoveryTarget,
  own: string,
): string {
  const name = ServiceSubset === "" ? Service : `subset ${ServiceSubset} of ${Service}`;
  if (Peer !== "") return `${name} at peer ${Peer}`;
  return Datacenter === own ? name : `${name} in ${Datacenter}`;
}

/** The number of characters of a check's output that a finding quotes. */
const OUTPUT_MAX_CHARS = 200;

export function checkText({ Name, CheckID, Node, Status, Output, Notes }: HealthCheck): string {
  const [line = ""] = (Output || Notes).split("\n", 1);
  const reason = line === "" ? "." : `: ${line.slice(0, OUTPUT_MAX_CHARS)}`;
  return `Check "${Name || CheckID}" on ${Node} is ${Status}${reason}`;
}
