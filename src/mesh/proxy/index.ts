/** The built-in proxy of the service mesh. */
export type { AgentApi, GetRequest } from "./agent-api.ts";
export { runProxy } from "./proxy.ts";
export {
  decodeRegistration,
  DEFAULT_TIMEOUTS,
  settingsOf,
  type ProxySettings,
} from "./settings.ts";
