/** The built-in proxy of the service mesh. */
export type { AgentApi } from "./agent-api.ts";
export { runProxy } from "./proxy.ts";
export { DEFAULT_TIMEOUTS, settingsOf, type ProxySettings } from "./settings.ts";
