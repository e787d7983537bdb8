/**
 * The audit log (`audit`): a JSON line for each write and each denied request, in the format of
 * Consul Enterprise.
 *
 * Consul writes an event before and one after each request. This log contains the second one, with
 * the decision.
 */
import { dirname } from "node:path";
import type { RuntimeConfig } from "../../config/index.ts";
import type { AuditedObject, AuditedRequest, AuditLog } from "../../http/index.ts";
import { formatTime, timeAt } from "../../encoding/go/index.ts";
import { FairBucket } from "../../limits/index.ts";
import { ANONYMOUS_ACCESSOR_ID, createUuid } from "../../model/index.ts";
import type { DisposableScope } from "../../platform/index.ts";
import { openLogFile, type LogFile, type Logger, type Platform } from "../../platform/index.ts";

/** The size limit of one record of the audit log, with all its fields. */
const RECORD_MAX_BYTES = 16 * 1024;
/** The largest number of objects that a record names. A transaction has at most 128 operations. */
const OBJECTS_MAX = 256;
const TEXT_MAX_CHARS = 1024;
/**
 * The length below which texts are not shortened. A record that is still too large then loses
 * objects instead.
 */
const TEXT_MIN_CHARS = 64;
/**
 * The rate limit for the records of requests that anybody can send, in units of `UNIT_BYTES`: 1 MiB
 * at once, and then less than 9 MB a day.
 */
const UNPRIVILEGED_RATE = { perSecond: 0.1, burst: 1024 };
const UNIT_BYTES = 1024;
/** The paths at which a request can succeed without a token, because it has another proof. */
const TOKENLESS_PATHS = new Set(["/v1/acl/login", "/v1/acl/bootstrap"]);

export interface AuditLogOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly config: Pick<RuntimeConfig, "audit" | "acl">;
}

/**
 * Opens the files of the audit log.
 *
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
  const bucket = new FairBucket(platform.clock);
  const deniesByDefault = config.acl.enabled && config.acl.defaultPolicy === "deny";
  let omittedCount = 0;
  return {
    write(request) {
      const isLimited = isUnprivileged(request, deniesByDefault);
      const caller = { token: request.accessor, source: request.from.replace(/:\d+$/, "") };
      const takeUnit = (): boolean => bucket.take(UNPRIVILEGED_RATE, caller);
      if (isLimited && !takeUnit()) {
        omittedCount += 1;
        return;
      }
      const time = formatTime(timeAt(platform.clock.wallMs()));
      const header = { id: createUuid(random.bytes(16)), time, omittedCount };
      let line = formatRecord(request, header, RECORD_MAX_BYTES);
      // The record of an unprivileged request costs one unit of the rate limit for each
      // `UNIT_BYTES`. If the caller gets too few units, the record is shortened to the size that
      // they cover.
      const dueBytes = isLimited ? Buffer.byteLength(line) : 0;
      let paidBytes = UNIT_BYTES;
      while (paidBytes < dueBytes && takeUnit()) paidBytes += UNIT_BYTES;
      if (paidBytes < dueBytes) line = formatRecord(request, header, paidBytes);
      omittedCount = 0;
      for (const file of files) file.write(line);
    },
  };
}

/**
 * Whether a caller without permissions can send such a request again and again. That includes
 * writes without a token that are not denied: they can be invalid, or change nothing, as an empty
 * transaction does.
 */
function isUnprivileged(
  { isDenied, accessor, status, path }: AuditedRequest,
  deniesByDefault: boolean,
): boolean {
  if (isDenied) return true;
  if (accessor !== "" && accessor !== ANONYMOUS_ACCESSOR_ID) return false;
  return (
    (status >= 400 && status < 499) ||
    (deniesByDefault && !(status === 200 && TOKENLESS_PATHS.has(path)))
  );
}

type RecordHeader = Readonly<{ id: string; time: string; omittedCount: number }>;

/**
 * Returns the JSON line of a request, shortened towards `maxBytes`. It shortens texts before it
 * omits objects, so that long names cannot hide the other keys of a transaction.
 */
function formatRecord(request: AuditedRequest, header: RecordHeader, maxBytes: number): string {
  for (let [maxChars, objectsMax] = [TEXT_MAX_CHARS, OBJECTS_MAX]; ;) {
    const line = JSON.stringify(toEvent(request, header, objectsMax), (_, value: unknown) =>
      typeof value === "string" && value.length > maxChars ? `${value.slice(0, maxChars)}…` : value,
    );
    if (Buffer.byteLength(line) <= maxBytes || objectsMax === 0) return line;
    if (maxChars > TEXT_MIN_CHARS) maxChars /= 2;
    else objectsMax >>= 1;
  }
}

const toEvent = (
  request: AuditedRequest,
  { id, time, omittedCount }: RecordHeader,
  objectsMax: number,
) => ({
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
    ...(request.datacenter !== "" && { datacenter: request.datacenter }),
    ...(request.objects.length > 0 && {
      objects: request.objects.slice(0, objectsMax).map(toFields),
    }),
    ...(request.objects.length > objectsMax && {
      omitted_objects: request.objects.length - objectsMax,
    }),
    ...(omittedCount > 0 && { omitted_records: omittedCount }),
  },
});

/**
 * Returns the fields of an object for its audit record. It omits empty fields, except for a key,
 * because a recursive delete of the key "" deletes all keys.
 */
const toFields = (object: AuditedObject) =>
  Object.fromEntries(
    Object.entries<string | undefined>({ ...object }).flatMap(([field, text = ""]) =>
      text === "" && object.kind !== "key" ? [] : [[field, text]],
    ),
  );
