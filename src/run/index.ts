export { RunError, type AgentRequest, type App, type AppEnd } from "./run-options.ts";
export { runService } from "./run-service.ts";
