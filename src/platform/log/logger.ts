/**
 * Loggers, and Consul's two formats of log lines: text and JSON.
 *
 *     2026-11-23T13:22:48.123Z [WARN]  agent: Check is now critical: check=service:web:1
 *     {"@level":"warn","@message":"Check is now critical","@module":"agent","@timestamp":"…","check":"…"}
 *
 * A record is formatted once per format, and only if the main writer or a subscriber
 * (`/v1/agent/monitor`) has a level that includes it. A JSON record is always one line. In a text
 * record, a further line that could begin a record is marked with ` |`: a name with a line break
 * cannot forge one. `LogLimit` bounds their number and size.
 */
import { messageOf } from "../../errors/index.ts";
import { LogLimit } from "./log-limit.ts";
import { jsonTimestamp, textTimestamp } from "./log-timestamp.ts";
import type { Clock } from "../platform.ts";

/** Writes log records at several levels. Messages that operators match on have Consul's text. */
export interface Logger {
  trace(message: string, fields?: LogFields): void;
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /**
   * Returns whether the log or a monitor wants debug records right now. Hot paths ask before they
   * build a record's fields.
   */
  isDebugging(): boolean;
  /** Returns a logger for a component. Names are nested, such as `agent.dns`. */
  named(name: string): Logger;
}
export type LogFields = Readonly<Record<string, unknown>>;

const ignore = (): void => {};
export const noLogger: Logger = {
  trace: ignore,
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
  isDebugging: () => false,
  named: () => noLogger,
};

/** The levels of log lines, from the least severe to the most severe. */
const LOG_LEVELS = ["trace", "debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export interface LogSink {
  readonly level: LogLevel;
  readonly json: boolean;
  /** Receives one record without the final line break. Must not throw or log. */
  readonly write: (record: string) => void;
}

export interface LineLoggerOptions extends LogSink {
  readonly clock: Pick<Clock, "wallMs">;
  /** Name of the root logger. Default: none. */
  readonly name?: string;
  /** Returns the offset of local time. Default: UTC. */
  readonly zoneOffsetMinutes?: (wallMs: number) => number;
}

export interface LineLogger extends Logger {
  /**
   * Sets the level of the main writer, for all loggers with the same root. Subscribers keep theirs.
   */
  setLevel(level: LogLevel): void;
  /** Sends records to `sink`, filtered by its own level, until disposed. */
  subscribe(sink: LogSink): Disposable;
  named(name: string): LineLogger;
}

/** Parses Consul's names, ignoring case: TRACE, DEBUG, INFO, WARN, ERR and ERROR. */
export function parseLogLevel(name: string): LogLevel | undefined {
  const lower = name.trim().toLowerCase();
  return lower === "err" ? "error" : LOG_LEVELS.find((level) => level === lower);
}

export function lineLogger(options: LineLoggerOptions): LineLogger {
  const { clock, zoneOffsetMinutes = () => 0 } = options;
  return loggerOver(new Sinks(options, clock, zoneOffsetMinutes), options.name ?? "");
}

function loggerOver(sinks: Sinks, name: string): LineLogger {
  return {
    trace: (message, fields) => sinks.log("trace", name, message, fields),
    debug: (message, fields) => sinks.log("debug", name, message, fields),
    info: (message, fields) => sinks.log("info", name, message, fields),
    warn: (message, fields) => sinks.log("warn", name, message, fields),
    error: (message, fields) => sinks.log("error", name, message, fields),
    isDebugging: () => sinks.isDebugging,
    named: (inner) => loggerOver(sinks, name === "" ? inner : `${name}.${inner}`),
    setLevel: (level) => sinks.setLevel(level),
    subscribe: (sink) => sinks.subscribe(sink),
  };
}

interface LogRecord {
  readonly level: LogLevel;
  readonly name: string;
  readonly message: string;
  readonly fields: LogFields;
  readonly wallMs: number;
}

/** The main writer and the subscribers, with the lowest of their levels. */
class Sinks {
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #zoneOffsetMinutes: (wallMs: number) => number;
  readonly #subscribers = new Set<LogSink>();
  readonly #limit = new LogLimit();
  #main: LogSink;
  #minRank: number;

  constructor(
    main: LogSink,
    clock: Pick<Clock, "wallMs">,
    zoneOffsetMinutes: (wallMs: number) => number,
  ) {
    this.#main = main;
    this.#clock = clock;
    this.#zoneOffsetMinutes = zoneOffsetMinutes;
    this.#minRank = rankOf(main.level);
  }

  get isDebugging(): boolean {
    return this.#minRank <= DEBUG_RANK;
  }

  setLevel(level: LogLevel): void {
    this.#main = { ...this.#main, level };
    this.#updateMinRank();
  }

  subscribe(sink: LogSink): Disposable {
    const own = { ...sink };
    this.#subscribers.add(own);
    this.#updateMinRank();
    return {
      [Symbol.dispose]: () => {
        this.#subscribers.delete(own);
        this.#updateMinRank();
      },
    };
  }

  log(level: LogLevel, name: string, message: string, fields: LogFields = {}): void {
    const rank = rankOf(level);
    if (rank < this.#minRank) return;
    const wallMs = this.#clock.wallMs();
    const omitted =
      rank < LIMITED_RANK ? 0 : this.#limit.admit(name, wallMs, lengthOf(message, fields));
    if (omitted === undefined) return;
    const record = { level, name, message, fields, wallMs };
    if (omitted > 0) {
      this.#write({ ...record, message: "omitted log records", fields: { omitted } });
    }
    this.#write(record);
  }

  #write({ level, name, message, fields, wallMs }: LogRecord): void {
    const rank = rankOf(level);
    const offset = this.#zoneOffsetMinutes(wallMs);
    let text: string | undefined;
    let json: string | undefined;
    for (const sink of [this.#main, ...this.#subscribers]) {
      if (rank < rankOf(sink.level)) continue;
      if (sink.json) {
        json ??= jsonRecord(level, name, message, fields, jsonTimestamp(wallMs, offset));
        sink.write(json);
      } else {
        text ??= textRecord(level, name, message, fields, textTimestamp(wallMs, offset));
        sink.write(text);
      }
    }
  }

  #updateMinRank(): void {
    const levels = [this.#main, ...this.#subscribers].map(({ level }) => rankOf(level));
    this.#minRank = Math.min(...levels);
  }
}

function rankOf(level: LogLevel): number {
  return LOG_LEVELS.indexOf(level);
}

const DEBUG_RANK = rankOf("debug");
/**
 * The lowest level that is rate-limited. Trace and debug records are only written for an operator
 * who wants all of them.
 */
const LIMITED_RANK = rankOf("info");

const BRACKETS: Readonly<Record<LogLevel, string>> = {
  trace: "[TRACE]",
  debug: "[DEBUG]",
  info: "[INFO] ",
  warn: "[WARN] ",
  error: "[ERROR]",
};

function textRecord(
  level: LogLevel,
  name: string,
  message: string,
  fields: LogFields,
  timestamp: string,
): string {
  const prefix = name === "" ? "" : `${name}: `;
  const pairs = Object.entries(fields).map(([key, value]) => ` ${key}=${textValue(value)}`);
  const colon = pairs.length === 0 ? "" : ":";
  const text = `${prefix}${shorten(message)}${colon}${pairs.join("")}`;
  return `${timestamp} ${BRACKETS[level]} ${CONTROL.test(text) ? withoutControl(text) : text}`;
}

/** Matches line separators and all control characters except the tab. */
const CONTROL = /[^\P{Cc}\t]|[\u2028\u2029]/u;
const CONTROLS = new RegExp(CONTROL, "gu");
/**
 * Matches a line break before text that cannot begin a record: a closing quote, an empty line, or
 * an item of Go's error lists.
 */
const HARMLESS_BREAK = /\n(?="|\n|\t\* )/y;

function withoutControl(text: string): string {
  const lines = text.replaceAll("\r\n", "\n");
  return lines.replace(CONTROLS, (character, at: number) => {
    HARMLESS_BREAK.lastIndex = at;
    if (character === "\n") return HARMLESS_BREAK.test(lines) ? "\n" : "\n  | ";
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

/**
 * The maximum number of characters of a message or a field. An error text can contain megabytes
 * that a client has sent.
 */
const VALUE_MAX = 8192;

/**
 * Returns the approximate length of a record. It counts only strings, because other values are
 * short.
 */
function lengthOf(message: string, fields: LogFields): number {
  let chars = Math.min(message.length, VALUE_MAX);
  for (const value of Object.values(fields)) {
    if (typeof value === "string") chars += Math.min(value.length, VALUE_MAX);
  }
  return chars;
}

const shorten = (text: string): string =>
  text.length <= VALUE_MAX
    ? text
    : `${text.slice(0, VALUE_MAX)}… (${text.length - VALUE_MAX} more characters)`;

/** Quotes a value with whitespace but escapes no quotes, like Consul. */
function textValue(value: unknown): string {
  if (Array.isArray(value)) return shorten(`[${value.map(listItem).join(", ")}]`);
  const text = shorten(plainText(value));
  return /[ \t\n\r]/.test(text) ? `"${text}"` : text;
}

function listItem(value: unknown): string {
  const text = plainText(value);
  return /[ \t\n\r]/.test(text) ? JSON.stringify(text) : text;
}

function plainText(value: unknown): string {
  if (typeof value === "string") return value;
  if (value instanceof Error) return messageOf(value);
  return value === undefined || value === null ? "<nil>" : jsonValue(value);
}

/**
 * Formats a log line as JSON, with its keys in a fixed order. Fields that begin with `@` are
 * omitted, so they cannot replace the fixed keys.
 */
function jsonRecord(
  level: LogLevel,
  name: string,
  message: string,
  fields: LogFields,
  timestamp: string,
): string {
  const module: LogFields = name === "" ? {} : { "@module": name };
  const fixed = { "@level": level, "@message": message, ...module, "@timestamp": timestamp };
  const own = Object.entries(fields)
    .filter(([key]) => !key.startsWith("@"))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const pairs = [...Object.entries(fixed), ...own].map(([key, value]) => {
    return `${JSON.stringify(key)}:${jsonValue(value instanceof Error ? messageOf(value) : value)}`;
  });
  return `{${pairs.join(",")}}`;
}

/**
 * Encodes the value of a field. One that JSON cannot represent (a cycle, a function, a getter that
 * throws) gets a placeholder, so that the line is still logged.
 */
function jsonValue(value: unknown): string {
  if (typeof value === "bigint") return String(value);
  try {
    const text: string | undefined = JSON.stringify(value, (_, inner: unknown) =>
      typeof inner === "string" ? shorten(inner) : inner,
    );
    return text ?? "null";
  } catch {
    return '"<unprintable>"';
  }
}
