export { nextAddress, nextPort, RECORDED_ADDRESSES } from "./addresses.ts";
export {
  AgentProcess,
  PROGRAMS,
  startDevAgent,
  tagsOf,
  type AgentOptions,
  type Implementation,
} from "./agent-process.ts";
export { BackgroundWriters } from "./background-writers.ts";
export { Certificates } from "./certificates.ts";
export { Cluster, fetchRaftServers, startCluster, type ClusterOptions } from "./cluster.ts";
export { createDirectory } from "./directories.ts";
export { http, type HttpResponse } from "./http.ts";
export {
  AGENT_NODE,
  DEADLINE_MS,
  eventually,
  Program,
  ROLLCALL,
  run,
  type CommandResult,
} from "./programs.ts";
export { CONSUL_1_16, ENVOYS, findProgram, IS_FULL_SIZE, TEST_TIMEOUT_MS } from "./requirements.ts";
