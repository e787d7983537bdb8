/**
 * The answer to "Why can't A reach B?": the steps of a request through the mesh, each with its
 * findings.
 */
import { list, struct, text, type Static } from "../schema/schema.ts";

/** The steps that are examined, in the order in which a request passes them. */
export const TROUBLESHOOTING_STEPS = [
  "registration",
  "sidecar",
  "certificate",
  "intention",
  "route",
  "instances",
  "nodes",
] as const;
export type TroubleshootingStepName = (typeof TROUBLESHOOTING_STEPS)[number];

type Status = "passed" | "partial" | "failed" | "unknown";
const STATUSES =
  "`passed`, `failed`, `partial` (only some requests pass) or `unknown` (cannot be checked)";

export const TroubleshootingFinding = struct("TroubleshootingFinding", {
  Status: text<Status>({ description: `The result of this finding: ${STATUSES}.` }),
  Text: text({ description: "A human-readable description of the finding." }),
  Advice: text({
    description: "What to do about the finding. Commands and settings are wrapped in backticks.",
  }),
});
export type TroubleshootingFinding = Static<typeof TroubleshootingFinding>;

export const TroubleshootingStep = struct("TroubleshootingStep", {
  Name: text<TroubleshootingStepName>({
    description:
      "The part of the request path that this step examines: `registration`, `sidecar`, `certificate`, `intention`, `route` or `instances`.",
  }),
  Status: text<Status | "skipped">({
    description:
      "The worst status among this step's findings, or `skipped` if an earlier step failed.",
  }),
  Findings: list(TroubleshootingFinding, {
    description: "This step's findings, each with its own status.",
  }),
});
export type TroubleshootingStep = Static<typeof TroubleshootingStep>;

export const Troubleshooting = struct("Troubleshooting", {
  Status: text<Status>({
    description: `Whether the source can reach the destination: ${STATUSES}.`,
  }),
  Step: text<TroubleshootingStepName | "">({
    description: "The name of the first step with this status. Empty if all steps passed.",
  }),
  Summary: text({ description: "A one-sentence, human-readable conclusion." }),
  Steps: list(TroubleshootingStep, {
    description:
      "The steps checked, in the order a request passes through them. Outside the mesh, there are no `certificate`, `intention` or `route` steps.",
  }),
});
export type Troubleshooting = Static<typeof Troubleshooting>;
