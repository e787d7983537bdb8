export { startAgent } from "./agent.ts";
export type { Agent } from "./agent.ts";
export type { StartAgentOptions } from "./start/agent-options.ts";
export { loadServer } from "./role/role.ts";
export type { CertificateFault } from "../tls/index.ts";
export { findCertificateFaults, requireStartable } from "./start/validate-start.ts";
