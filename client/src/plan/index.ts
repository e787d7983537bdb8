/** The planner's code, which loads at its first use. */
export { applyPlan } from "./apply-plan.ts";
export { planRevert, planTransfer, planWrite } from "./plan-keys.ts";
export { planKeyRestore, planTreeRestore } from "./plan-restore.ts";
export { planUndo } from "./plan-undo.ts";
