/** The debug log line of an answered query, with Consul's message and fields. */
import { formatDuration, MILLISECOND } from "../encoding/go/index.ts";
import { hideUuids } from "../model/index.ts";
import type { Logger } from "../platform/index.ts";
import type { Question } from "./message-decode.ts";
import { textOf } from "./names.ts";
import { RECORD_TYPES } from "./records.ts";
import type { Transport } from "./truncate.ts";

const CLASS_IN = 1;
const TYPE_ANY = 255;
const TYPE_NAMES = new Map<number, string>([
  ...Object.entries(RECORD_TYPES).map(([name, { code }]) => [code, name] as const),
  [TYPE_ANY, "ANY"],
]);

/** Logs a query. Other types and classes appear as numbers, such as `TYPE65` (RFC 3597 §5). */
export function logQuery(
  logger: Logger,
  question: Question,
  { client, transport }: { readonly client: string; readonly transport: Transport },
  latencyMs: number,
): void {
  const name = textOf(question.name);
  logger.debug("request served from client", {
    name: name.includes(".query.") ? hideUuids(name) : name,
    type: TYPE_NAMES.get(question.type) ?? `TYPE${question.type}`,
    class: question.class === CLASS_IN ? "IN" : `CLASS${question.class}`,
    latency: formatDuration(latencyMs * MILLISECOND),
    client,
    client_network: transport,
  });
}
