/**
 * Cluster peering: tokens, the streams between the leaders of peers, and the import of their
 * services. Loaded at its first use.
 */
export { PeeringDuty } from "./peering-duty.ts";
export { PeeringPort } from "./peering-port.ts";
export type { PeeringServer } from "./peering-server.ts";
export { peeringWrites } from "./peering-writes.ts";
