export { probeCheckOf } from "./definition.ts";
export { isOwnIp } from "./ports.ts";
export {
  RunError,
  type App,
  type AppEnd,
  type AppProcess,
  type RunOptions,
  type ServiceDefinition,
} from "./run-options.ts";
export { runService } from "./run-service.ts";
export { runUnregistered } from "./run-unregistered.ts";
