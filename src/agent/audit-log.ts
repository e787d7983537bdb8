/**
 * The audit log (`audit`): a JSON line for each write and each denied request, in the format of Consul Enterprise.
 *
 * Consul writes an event before and one after each request. This log contains the second one, with the decision.
 */
import { dirname } from "node:path";
import type { RuntimeConfig } from "../config/index.ts";
import type { AuditedRequest, AuditLog } from "../http/index.ts";
import { formatTime, timeAt } from "../go/index.ts";
import { createUuid } from "../model/index.ts";
import type { DisposableScope } from "../platform/index.ts";
import { openLogFile, type LogFile, type Logger, type Platform } from "../platform/index.ts";

export interface AuditLogOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly config: Pick<RuntimeConfig, "audit">;
}

/**
 * @returns undefined if the configuration has no audit log
 * @throws {RollcallError} `disk/failed` if a file cannot be created
 */
export async function openAuditLog(
  { platform, logger, config }: AuditLogOptions,
  scope: DisposableScope,
): Promise<AuditLog | undefined> {
  const { enabled, sinks } = config.audit;
  if (!enabled) return undefined;
  const onDropped = (reason: string): void => logger.error("Audit records are lost", { reason });
  const files: LogFile[] = [];
  for (const sink of sinks) {
    await platform.disk.makeDirectory(dirname(sink.path));
    files.push(scope.use(await openLogFile({ ...sink, onDropped }, platform)));
  }
  const random = platform.random.fork("audit");
  return {
    write(request) {
      const time = formatTime(timeAt(platform.clock.wallMs()));
      const line = JSON.stringify(toEvent(request, createUuid(random.bytes(16)), time));
      for (const file of files) file.write(line);
    },
  };
}

const toEvent = (request: AuditedRequest, id: string, time: string) => ({
  created_at: time,
  event_type: "audit",
  payload: {
    id,
    version: "1",
    type: "HTTPEvent",
    timestamp: time,
    auth: { accessor_id: request.accessor },
    request: {
      operation: request.method,
      endpoint: request.path,
      remote_addr: request.from,
      user_agent: request.userAgent,
      host: request.host,
    },
    response: { status: String(request.status) },
    stage: "OperationComplete",
    decision: request.isDenied ? "denied" : "allowed",
    ...(request.missing === "" ? {} : { missing_permission: request.missing }),
  },
});
