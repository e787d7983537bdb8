/**
 * Derives the settings of notifications from `notify.*`. The checks that need the code of
 * notifications are in agent/notify/validate-notify.ts, which only loads if there is a receiver.
 */
import { mapValues } from "../collections/index.ts";
import { goQuote } from "../encoding/go/index.ts";
import { isPlainMap } from "../encoding/hcl/index.ts";
import type { Diagnostics } from "./definitions.ts";
import { parseDurationSetting, toMs } from "./durations.ts";
import type { NotifyConfig, ReceiverConfig } from "./runtime-config.ts";
import type { Settings } from "./settings.ts";

/** A block whose types `receiverShape` has checked. */
interface ReceiverBlock {
  readonly url?: string;
  readonly format?: string;
  readonly header?: Readonly<Record<string, readonly string[]>>;
  readonly level?: string;
  readonly ignore?: readonly string[];
  readonly services?: readonly string[];
  readonly after?: string;
  readonly include_output?: boolean;
}

/** Matches a name that is also fit for the label of a metric. */
const RECEIVER_NAME = /^[\w.-]{1,64}$/;

/** Derives the settings of notifications that are not copied as they are. */
export function deriveNotify(
  settings: Settings,
  { errors }: Diagnostics,
): Pick<NotifyConfig, "receivers" | "expect"> {
  const blocks = settings.list("notify.receiver") as readonly Record<string, ReceiverBlock>[];
  const receivers = blocks
    .flatMap((block) => Object.entries(block))
    .map(([name, block]) => deriveReceiver(name, block, errors));

  const repeated = receivers.find(({ name }, at) => {
    return receivers.findIndex((other) => other.name === name) < at;
  });
  if (repeated !== undefined) {
    errors.push(`notify.receiver ${goQuote(repeated.name)} is defined more than once`);
  }
  if (receivers.length > 0 && !settings.flag("server")) {
    errors.push("notify requires server = true, because only servers send notifications");
  }
  if (receivers.length === 0 && settings.text("notify.heartbeat_url") !== "") {
    errors.push("notify.heartbeat_url requires a notify.receiver");
  }

  const given = settings.get("notify.expect");
  const expect = isPlainMap(given) ? given : {};
  for (const [service, count] of Object.entries(expect)) {
    if (count !== 0) continue;
    errors.push(`notify.expect: the value of ${goQuote(service)} must be a whole number above 0`);
  }
  return { receivers, expect: mapValues(expect, Number) };
}

function deriveReceiver(name: string, block: ReceiverBlock, errors: string[]): ReceiverConfig {
  const label = `notify.receiver ${goQuote(name)}`;
  const { level = "critical", after = "15s" } = block;
  if (!RECEIVER_NAME.test(name)) {
    errors.push(`${label}: a name must be 1 to 64 letters, digits or the characters . _ -`);
  }
  if (level !== "critical" && level !== "warning") {
    errors.push(`${label}: level must be "critical" or "warning"`);
  }
  const afterMs = toMs(parseDurationSetting(after, `${label}: after`, errors));
  if (afterMs < 0) errors.push(`${label}: after cannot be negative`);

  const headers = Object.entries(block.header ?? {});
  return {
    name,
    url: block.url ?? "",
    format: block.format ?? "json",
    headers: Object.fromEntries(headers.map(([header, values]) => [header.toLowerCase(), values])),
    level: level === "warning" ? level : "critical",
    ignoredTopics: (block.ignore ?? []).map((topic) => topic.toLowerCase()),
    servicePrefixes: block.services ?? [],
    afterMs,
    includesOutput: block.include_output ?? false,
  };
}
