/** Prints a plan and its problems. Machines with the same text share one paragraph. */
import { groupBy } from "../../../collections/index.ts";
import type { AgentAction, FileChange } from "../machine/requests.ts";
import { hasChanges, type Problem, type Target } from "./read-machines.ts";

const VERBS: Readonly<Record<FileChange["kind"], string>> = {
  add: "Add",
  replace: "Change",
  delete: "Delete",
};
const ACTIONS: Readonly<Record<AgentAction, string>> = {
  nothing: "The agent keeps running",
  reload: "Reload the agent",
  restart: "Restart the agent",
  start: "Start the agent",
};

export const formatTargets = (targets: readonly Target[]): string =>
  formatParagraphs(
    targets.map((target) => ({ name: target.machine.name, text: describe(target).join("\n") })),
  );

/** Prints each text once, indented below the names that it concerns. */
export function formatParagraphs(paragraphs: readonly Problem[]): string {
  return [...groupBy(paragraphs, ({ text }) => text)]
    .map(([text, group]) => {
      const lines = text.trimEnd().replaceAll("\t", "  ").split("\n");
      const names = group.map(({ name }) => name).join(", ");
      return `${names}:\n${lines.map((line) => `  ${line}\n`).join("")}`;
    })
    .join("");
}

function describe(target: Target): readonly string[] {
  const { facts, delivery, state, plan } = target;
  const warnings = plan.warnings.map((warning) => `Warning: ${warning}`);
  if (!hasChanges(target)) return ["Up to date", ...warnings];

  const how = delivery.package === undefined ? "" : ` from the ${facts.packageFormat} package`;
  const verb = facts.installed === undefined ? "Install" : "Upgrade to";
  const reasons = plan.action === "restart" ? `, for ${plan.restartReasons.join(", ")}` : "";
  // The first files of a machine would fill the screen, and replace nothing.
  const isFirst = state.keyId === "" && plan.changes.every(({ kind }) => kind === "add");
  return [
    ...(plan.changesExecutable ? [`${verb} Rollcall ${delivery.version}${how}`] : []),
    ...(isFirst
      ? [`Add ${plan.changes.map(({ path }) => path).join(", ")}`]
      : plan.changes.flatMap(describeChange)),
    ...(plan.otherFiles.length > 0 ? [`Keep ${plan.otherFiles.join(", ")}`] : []),
    `${ACTIONS[plan.action]}${reasons}`,
    ...warnings,
  ];
}

const describeChange = ({ kind, path, doubt, difference }: FileChange): readonly string[] => [
  `${VERBS[kind]} ${path}${doubt === "edited" ? ", which was edited on the machine" : ""}`,
  ...difference.map((line) => `  ${line}`),
];
