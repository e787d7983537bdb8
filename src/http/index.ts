export { startHttpServer, type HttpServer } from "./server.ts";
export type { AuditedObject, AuditedRequest, AuditLog } from "./local-agent.ts";
export type {
  BlockingOptions,
  HttpContext,
  KeyringRequest,
  LocalAgent,
  MaintenanceOptions,
  Member,
} from "./local-agent.ts";
export { removeStaleSocket } from "./connection/listeners.ts";
