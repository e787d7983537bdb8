/**
 * Follows a request from one service to another through the state of the mesh, and names the first
 * step that fails. It sends no request: it reads what the proxies get from the servers, and what
 * the agents report through gossip.
 */
import {
  parseQueryName,
  TROUBLESHOOTING_STEPS,
  type Troubleshooting,
  type TroubleshootingStep,
  type TroubleshootingStepName,
} from "../../model/index.ts";
import type { Finding } from "./finding.ts";
import { examineLookup, type LookupSteps } from "./lookup-steps.ts";
import { MeshReads, UnreadableError, type ReadContext } from "./mesh-reads.ts";
import { checkClocks, checkNodes } from "./node-steps.ts";
import { readBranches, type Branch, type Question } from "./request-path.ts";
import {
  checkAuthority,
  checkSourceProxies,
  checkSourceRegistration,
  checkSourceRoute,
  type StepContext,
} from "./source-steps.ts";
import {
  checkGateways,
  checkInstances,
  checkIntention,
  checkProxies,
  checkRegistration,
  checkTrust,
  type TargetCheck,
} from "./target-steps.ts";

interface Checks {
  readonly ofSource?: (context: StepContext) => Promise<Finding | undefined>;
  readonly ofTarget: TargetCheck;
}
const CHECKS: Readonly<Record<TroubleshootingStepName, Checks>> = {
  registration: { ofSource: checkSourceRegistration, ofTarget: checkRegistration },
  sidecar: { ofSource: checkSourceProxies, ofTarget: checkProxies },
  certificate: { ofSource: checkAuthority, ofTarget: checkTrust },
  intention: { ofTarget: checkIntention },
  route: { ofSource: checkSourceRoute, ofTarget: checkGateways },
  instances: { ofTarget: checkInstances },
  nodes: { ofSource: async (context) => checkClocks(context), ofTarget: checkNodes },
};

const WORST_FIRST = ["failed", "partial", "unknown", "passed"] as const;
const worstOf = (parts: readonly { readonly Status: string }[]): Finding["Status"] =>
  WORST_FIRST.find((status) => parts.some(({ Status }) => Status === status)) ?? "unknown";

/**
 * Examines step by step whether one service can reach another, through the mesh or directly.
 *
 * @throws {RollcallError} if the servers of the datacenter cannot be read
 */
export async function troubleshoot(
  question: Question,
  given: ReadContext & Pick<StepContext, "nowMs" | "isAllowedByDefault" | "memberTags">,
): Promise<Troubleshooting> {
  const { nowMs, isAllowedByDefault, memberTags } = given;
  const reads = new MeshReads(given);
  const context = { ...question, nowMs, isAllowedByDefault, memberTags, reads };

  const lookup = await examineLookup(context).catch(findingOf);
  if (lookup !== undefined && "steps" in lookup) return summarizeLookup(question, lookup);
  // The steps of the mesh would take an unreadable query for a service that is not registered.
  if (lookup !== undefined && parseQueryName(question.destination) !== undefined) {
    return summarizeLookup(question, { isOutsideMesh: false, steps: [["registration", [lookup]]] });
  }

  const found = await readBranches(reads, question).catch(findingOf);
  /** The branches whose requests have not failed yet. */
  const open = new Set("Status" in found ? [] : found);
  const Steps: TroubleshootingStep[] = [];
  for (const Name of TROUBLESHOOTING_STEPS) {
    if (Steps.some(({ Status }) => Status === "failed")) {
      Steps.push({ Name, Status: "skipped", Findings: [] });
      continue;
    }
    const { ofSource, ofTarget } = CHECKS[Name];
    const own = [(await ofSource?.(context).catch(findingOf)) ?? []].flat();
    const others = "Status" in found ? [found] : await checkBranches(context, open, ofTarget);
    // Several subsets of one service have the same findings.
    const Findings = [...new Map([...own, ...others].map((one) => [one.Text, one])).values()];
    Findings.sort((a, b) => WORST_FIRST.indexOf(a.Status) - WORST_FIRST.indexOf(b.Status));
    Steps.push({ Name, Status: worstOf(Findings), Findings });
  }
  return { ...summarize(question, Steps), Steps };
}

function findingOf(error: unknown): Finding {
  if (error instanceof UnreadableError) return error.finding;
  throw error;
}

/**
 * Removes the branches that fail from `open`. While another one is left, only a part of the
 * requests fails.
 */
async function checkBranches(
  context: StepContext,
  open: Set<Branch>,
  check: TargetCheck,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const branch of open) {
    const finding = await check(context, branch).catch(findingOf);
    if (finding !== undefined) findings.push(finding);
    if (finding?.Status === "failed") open.delete(branch);
  }
  return findings.map((one) =>
    one.Status === "failed" && open.size > 0 ? { ...one, Status: "partial" } : one,
  );
}

function summarizeLookup(
  question: Question,
  { isOutsideMesh, steps }: LookupSteps,
): Troubleshooting {
  const failedAt = steps.findIndex(([, findings]) => worstOf(findings) === "failed");
  const Steps = steps.map(([Name, Findings], at): TroubleshootingStep =>
    failedAt >= 0 && at > failedAt
      ? { Name, Status: "skipped", Findings: [] }
      : { Name, Status: worstOf(Findings), Findings },
  );

  const { source, destination } = question;
  const { Status, Step, Summary } = summarize(question, Steps, { startsSentence: !isOutsideMesh });
  const verdict =
    Status === "passed" ? `${source} can find a healthy instance of ${destination}` : Summary;
  return { Status, Step, Summary: isOutsideMesh ? `Outside the mesh, ${verdict}` : verdict, Steps };
}

function summarize(
  { source, destination, peer }: Question,
  steps: readonly TroubleshootingStep[],
  { startsSentence = true } = {},
): Omit<Troubleshooting, "Steps"> {
  const Status = worstOf(steps);
  const Step = Status === "passed" ? "" : (steps.find((one) => one.Status === Status)?.Name ?? "");
  const to = peer === "" ? destination : `${destination} at ${peer}`;
  const some = startsSentence ? "Some" : "some";
  const summaries = {
    passed: `Nothing in the mesh keeps ${source} from reaching ${to}`,
    failed: `${source} cannot reach ${to}: the "${Step}" step fails`,
    partial: `${some} requests from ${source} to ${to} may fail: the "${Step}" step found a problem`,
    unknown: `${source} may or may not reach ${to}: the "${Step}" step cannot be checked`,
  };
  return { Status, Step, Summary: summaries[Status] };
}
