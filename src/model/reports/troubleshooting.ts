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
  Text: text({ description: "A sentence for people that says what was found." }),
  Advice: text({
    description: "What to do about the finding. Commands and settings are between backticks.",
  }),
});
export type TroubleshootingFinding = Static<typeof TroubleshootingFinding>;

export const TroubleshootingStep = struct("TroubleshootingStep", {
  Name: text<TroubleshootingStepName>({
    description:
      "The part of a request's way that this step examines: `registration`, `sidecar`, `certificate`, `intention`, `route` or `instances`.",
  }),
  Status: text<Status | "skipped">({
    description:
      "The worst status among the findings of this step, or `skipped` if an earlier step has failed.",
  }),
  Findings: list(TroubleshootingFinding, {
    description: "The facts that this step has found, each with its own status.",
  }),
});
export type TroubleshootingStep = Static<typeof TroubleshootingStep>;

export const Troubleshooting = struct("Troubleshooting", {
  Status: text<Status>({
    description: `Says whether the source can reach the destination: ${STATUSES}.`,
  }),
  Step: text<TroubleshootingStepName | "">({
    description:
      "The name of the first step that has this status. It is empty if all steps have passed.",
  }),
  Summary: text({ description: "The answer for people, in one sentence." }),
  Steps: list(TroubleshootingStep, {
    description:
      "The examined steps, in the order in which a request passes them. Outside the mesh, there are no `certificate`, `intention` and `route` steps.",
  }),
});
export type Troubleshooting = Static<typeof Troubleshooting>;
