export { requireValidAutoConfig } from "./start/auto-config-context.ts";
export { requireValidCaConfig } from "./start/ca-context.ts";
export type { Consensus } from "./consensus/consensus.ts";
export type { AnswerDns } from "./dataplane/index.ts";
export type { ServerPool } from "./routing/server-pool.ts";
export type { ServerRules } from "./server-rules.ts";
export {
  compareDataDirs,
  describeEntry,
  inspectDataDir,
  recoverAsSingleServer,
  type DataDirComparison,
  type DataDirInspection,
  type DivergentEntries,
} from "./voters/disaster-recovery.ts";
export { startServer, type Server } from "./server.ts";
export { prepareImport } from "./import/prepare-import.ts";
export type { GatewayRoutes, KnownGateways } from "./routing/server-pool.ts";
