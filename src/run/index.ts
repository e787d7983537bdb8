export {
  RunError,
  type AgentRequest,
  type App,
  type AppEnd,
  type AppProcess,
} from "./run-options.ts";
export { runService } from "./run-service.ts";
