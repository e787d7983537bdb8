export { startAgent } from "./agent.ts";
export type { Agent } from "./agent.ts";
export type { StartAgentOptions } from "./core.ts";
export { loadServer } from "./role.ts";
export { validateStart } from "./validate-start.ts";
