/** Parses an entry of `watches` in a configuration file. */
import { invalidConfig, type RollcallError, messageOf } from "../../errors/index.ts";
import { durationError, MILLISECOND, parseDuration } from "../../encoding/go/index.ts";
import { parseUrl, type HeaderLists, type HttpUrl } from "../../http-client/index.ts";
import { HTTP_HANDLER_FIELDS, WATCH_FIELDS } from "./watch-fields.ts";
import { planWatch, type WatchParameter, type WatchPlan } from "./watch-plan.ts";

export interface WatchDefinition {
  readonly type: string;
  readonly plan: WatchPlan;
  /**
   * The token for the watch's requests. If it is empty, the agent's `acl.tokens.default` applies.
   */
  readonly token: string;
  readonly handler: WatchHandler;
}
export type WatchHandler =
  | Readonly<{ kind: "program"; argv: readonly [string, ...string[]] }>
  /** A command line that a shell runs. */
  | Readonly<{ kind: "script"; text: string }>
  | Readonly<{ kind: "http"; request: HookRequest }>;
export interface HookRequest {
  readonly url: HttpUrl;
  readonly method: string;
  readonly headers: HeaderLists;
  readonly timeoutMs: number;
  readonly skipVerify: boolean;
}

const TIMEOUT_DEFAULT_MS = 10_000;
/** Keys that are valid for every type of watch. */
const COMMON = new Set(Object.keys(WATCH_FIELDS));
const HOOK_KEYS = new Set(Object.keys(HTTP_HANDLER_FIELDS));

type WatchConfig = Readonly<Record<string, unknown>>;

/**
 * Parses one entry of `watches`.
 *
 * @throws {RollcallError} `config/invalid`, with Consul's text
 */
export function watchDefinition(config: WatchConfig): WatchDefinition {
  const handlerType = stringAt(config, "handler_type") || "script";
  if (handlerType !== "script" && handlerType !== "http") {
    throw invalidConfig(`Handler type '${handlerType}' not recognized`);
  }
  const { handler, args } = config;
  const handlers = [handler !== undefined, args !== undefined, handlerType === "http"].filter(
    Boolean,
  );
  if (handlers.length > 1) throw invalidConfig("Only one watch handler allowed");
  if (handlers.length === 0) throw invalidConfig("Must define a watch handler");
  try {
    const type = stringAt(config, "type");
    if (type === "") throw invalidConfig("Watch type must be specified");
    const hook = handlerType === "http" ? hookOf(config["http_handler_config"]) : undefined;
    if (hook === undefined && config["http_handler_config"] !== undefined) {
      throw invalidConfig("Invalid parameters: [http_handler_config]");
    }
    return {
      type,
      plan: withCommon(planWatch(type, parametersOf(config)), config),
      token: stringAt(config, "token"),
      handler: hook ?? scriptOf(config),
    };
  } catch (error) {
    throw invalidConfig(`Failed to parse watch (${JSON.stringify(config)}): ${messageOf(error)}`);
  }
}

/** Whether the entry uses the deprecated `handler` instead of `args`. */
export const usesDeprecatedHandler = (config: WatchConfig): boolean =>
  config["handler"] !== undefined;

function withCommon(plan: WatchPlan, config: WatchConfig): WatchPlan {
  const datacenter = stringAt(config, "datacenter");
  return {
    ...plan,
    query: [
      ...plan.query,
      ...(datacenter === "" ? [] : ([["dc", datacenter]] as const)),
      ...(flagAt(config, "stale") ? ([["stale", ""]] as const) : []),
    ],
  };
}

function parametersOf(config: WatchConfig): ReadonlyMap<WatchParameter, readonly string[]> {
  const valuesOf = (name: string): readonly string[] => {
    if (name === "tag") return stringsAt(config, name);
    return [name === "passingonly" ? String(flagAt(config, name)) : stringAt(config, name)];
  };
  const entries = Object.keys(config)
    .filter((name) => !COMMON.has(name))
    .map((name) => [name as WatchParameter, valuesOf(name)] as const);
  return new Map(entries);
}

function scriptOf(config: WatchConfig): WatchHandler {
  if (config["args"] === undefined) return { kind: "script", text: stringAt(config, "handler") };
  const [program, ...rest] = stringsAt(config, "args");
  if (program === undefined) throw invalidConfig("Handler args must not be empty");
  return { kind: "program", argv: [program, ...rest] };
}

function hookOf(value: unknown): WatchHandler {
  if (typeof value !== "object" || value === null) {
    throw invalidConfig("Handler type 'http' requires 'http_handler_config' to be set");
  }
  const config = value as WatchConfig;
  const fault = (text: string): RollcallError =>
    invalidConfig(`Failed to parse 'http_handler_config': ${text}`);
  const unknown = Object.keys(config).find((name) => !HOOK_KEYS.has(name));
  if (unknown !== undefined) throw fault(`invalid key ${unknown}`);
  const path = stringAt(config, "path");
  if (path === "") throw fault("Requires 'path' to be set");
  const timeout = stringAt(config, "timeout");
  const timeoutNs = timeout === "" ? 0 : parseDuration(timeout);
  if (timeoutNs === undefined) throw fault(`Failed to parse timeout: ${durationError(timeout)}`);
  const parsed = parseUrl(path);
  if (
    parsed.kind === "invalid" ||
    !/^https?$/.test(parsed.url.scheme) ||
    parsed.url.authority === ""
  ) {
    throw fault(`'path' is not a server URL: ${path}`);
  }
  const headers = Object.entries((config["header"] ?? {}) as WatchConfig).map(([name, values]) => [
    name.toLowerCase(),
    toStrings(values, "header"),
  ]);
  const request = {
    url: parsed.url,
    method: stringAt(config, "method") || "POST",
    headers: Object.fromEntries(headers) as HeaderLists,
    timeoutMs: timeoutNs > 0 ? timeoutNs / MILLISECOND : TIMEOUT_DEFAULT_MS,
    skipVerify: flagAt(config, "tls_skip_verify"),
  };
  return { kind: "http", request };
}

function stringAt(config: WatchConfig, name: string): string {
  const value = config[name] ?? "";
  if (typeof value === "string") return value;
  if (typeof value === "boolean") return String(value);
  throw invalidConfig(`Expecting ${name} to be a string`);
}

function flagAt(config: WatchConfig, name: string): boolean {
  const value = config[name] ?? false;
  if (typeof value === "boolean") return value;
  throw invalidConfig(`Expecting ${name} to be a boolean`);
}

/** Returns a field as a list of strings. A single string counts as a list with one item. */
const stringsAt = (config: WatchConfig, name: string): readonly string[] =>
  toStrings(config[name], name);

function toStrings(value: unknown, name: string): readonly string[] {
  if (typeof value === "string") return [value];
  if (typeof value === "boolean") return [String(value)];
  if (Array.isArray(value) && value.every((item) => typeof item === "string")) return value;
  throw invalidConfig(`Expecting ${name} to be a string or a list of strings`);
}
