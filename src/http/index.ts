export { startHttpServer } from "./server.ts";
export type { HttpServer } from "./server.ts";
export type { AuditedObject, AuditedRequest, AuditLog } from "./local-agent.ts";
export type {
  HttpContext,
  KeyringRequest,
  LocalAgent,
  LocalService,
  Member,
} from "./local-agent.ts";
export { removeStaleSocket } from "./connection/listeners.ts";
