/** Forwards the connections of a local port to the instances of a service. */
export { ConnectionSlots } from "./connection-slots.ts";
export type { Instance } from "./instance.ts";
export { openLocalPorts, type LocalPorts, type LocalPortsOptions } from "./local-ports.ts";
export { relay } from "./relay.ts";
export type { StateFile } from "./saved-instances.ts";
export { TrafficTable, type Traffic } from "./traffic.ts";
export {
  parseAddress,
  parseUpstream,
  UPSTREAM_CONNECT_TIMEOUT_MS,
  type UpstreamSettings,
} from "./upstream-settings.ts";
export { Upstream } from "./upstream.ts";
