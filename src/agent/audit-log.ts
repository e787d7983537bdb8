/**
 * The audit log (`audit`): a JSON line for each write and each denied request, in the format of Consul Enterprise.
 *
 * Consul writes an event before and one after each request. This log contains the second one, with the decision.
 */
import { dirname } from "node:path";
import type { RuntimeConfig } from "../config/index.ts";
import type { AuditedObject, AuditedRequest, AuditLog } from "../http/index.ts";
import { formatTime, timeAt } from "../go/index.ts";
import { createUuid } from "../model/index.ts";
import type { DisposableScope } from "../platform/index.ts";
import { openLogFile, type LogFile, type Logger, type Platform } from "../platform/index.ts";

/** A caller without permissions must not displace the log with a few large requests. A transaction has at most 128 operations. */
const OBJECTS_MAX = 256;
const NAME_MAX_CHARS = 1024;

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
    ...(request.datacenter !== "" && { datacenter: shorten(request.datacenter) }),
    ...(request.objects.length > 0 && {
      objects: request.objects.slice(0, OBJECTS_MAX).map(toFields),
    }),
    ...(request.objects.length > OBJECTS_MAX && {
      omitted_objects: request.objects.length - OBJECTS_MAX,
    }),
  },
});

const shorten = (text: string): string =>
  text.length > NAME_MAX_CHARS ? `${text.slice(0, NAME_MAX_CHARS)}…` : text;

/** Omits empty fields, but not the name of a key: a recursive delete of "" deletes all keys. */
const toFields = (object: AuditedObject) =>
  Object.fromEntries(
    Object.entries<string | undefined>({ ...object }).flatMap(([field, text = ""]) =>
      text === "" && object.kind !== "key" ? [] : [[field, shorten(text)]],
    ),
  );
