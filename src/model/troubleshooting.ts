/** The answer to "Why can't A reach B?": the steps of a request through the mesh, each with its findings. */
import { list, struct, text, type Static } from "./schema.ts";

/** In the order of a request. */
export const TROUBLESHOOTING_STEPS = [
  "registration",
  "sidecar",
  "certificate",
  "intention",
  "route",
  "instances",
] as const;
export type TroubleshootingStepName = (typeof TROUBLESHOOTING_STEPS)[number];

type Status = "passed" | "partial" | "failed" | "unknown";
const STATUSES =
  "`passed`, `failed`, `partial` (only some requests pass) or `unknown` (cannot be checked)";

export const TroubleshootingFinding = struct("TroubleshootingFinding", {
  Status: text<Status>({ description: STATUSES }),
  Text: text(),
  Advice: text({ description: "What to do; commands and settings are between backticks" }),
});
export type TroubleshootingFinding = Static<typeof TroubleshootingFinding>;

export const TroubleshootingStep = struct("TroubleshootingStep", {
  Name: text<TroubleshootingStepName>({ description: TROUBLESHOOTING_STEPS.join(", ") }),
  Status: text<Status | "skipped">({
    description: "The worst of its findings; `skipped` after a failed step",
  }),
  Findings: list(TroubleshootingFinding),
});
export type TroubleshootingStep = Static<typeof TroubleshootingStep>;

export const Troubleshooting = struct("Troubleshooting", {
  Status: text<Status>({ description: STATUSES }),
  Step: text<TroubleshootingStepName | "">({
    description: "The first step with that status; empty if all have passed",
  }),
  Summary: text({ description: "The answer in one sentence" }),
  Steps: list(TroubleshootingStep),
});
export type Troubleshooting = Static<typeof Troubleshooting>;
