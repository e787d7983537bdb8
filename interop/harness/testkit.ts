export { eventually, Program, ROLLCALL, run, type CommandResult } from "./programs.ts";
export { http, type HttpResponse } from "./http.ts";
export { startAgentAt, startAgentWithFlags } from "./embedded-agent.ts";
export { LIKE_CONSUL_1_8 } from "./agent-process.ts";
