export { connectPlanner } from "./connect-planner.ts";
export {
  startEmbedded,
  type AgentOptions,
  type EmbeddedAgent,
  type EndReason,
} from "./embedded-agent.ts";
export { platformRuntime } from "./platform-runtime.ts";
export type { Settings } from "./settings.ts";
