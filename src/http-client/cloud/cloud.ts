/**
 * The common parts of the providers: requests to their APIs, and tolerant access to the responses.
 */
import {
  fetchBytes,
  type BytesResponse,
  type FetchLimits,
  type HeaderLists,
  type TextRequest,
  type TextResponse,
} from "../index.ts";
import { messageOf } from "../../errors/index.ts";
import { readOptionalText, readUserText } from "../../limits/index.ts";
import type { Platform, TlsOptions } from "../../platform/index.ts";
import type { Arguments } from "./arguments.ts";
import { CloudError, responseError, withRetries, type Retrier } from "./retries.ts";

export interface Cloud extends Retrier {
  readonly platform: Pick<Platform, "clock" | "random" | "network" | "host" | "disk">;
  /** The default for all requests. */
  readonly tls?: TlsOptions;
}

/**
 * Returns the addresses of the machines that the arguments select, some with a port.
 *
 * @throws {Error} if the provider does not return them
 */
export type FindAddresses = (cloud: Cloud, args: Arguments) => Promise<readonly string[]>;

export type CloudRequest = Omit<TextRequest, "signal" | "method"> &
  Partial<Pick<TextRequest, "method">>;

const API_LIMITS = { timeoutMs: 15_000, bodyMaxBytes: 16 * 1024 * 1024 };
/** The metadata service is on the same machine. Elsewhere, nothing responds at its address. */
const METADATA_TIMEOUT_MS = 3000;
const METADATA_MAX_BYTES = 64 * 1024;
const ERROR_MAX_CHARS = 300;

/**
 * Sends a request to a provider's API, repeats it after temporary failures, and returns the
 * response as text.
 *
 * @throws {CloudError} unless the status is 2xx, with the status and the beginning of the body
 */
export async function request(
  cloud: Cloud,
  options: CloudRequest,
  limits: FetchLimits = API_LIMITS,
): Promise<TextResponse> {
  const response = await withRetries(cloud, limits.timeoutMs, () =>
    requestOnce(cloud, options, limits),
  );
  return { ...response, body: new TextDecoder().decode(response.body) };
}

/**
 * Makes one attempt for `withRetries`, and returns the response as bytes.
 *
 * @throws {CloudError} as `request`
 */
export async function requestOnce(
  { platform, signal, tls = {} }: Cloud,
  { method = "GET", ...rest }: CloudRequest,
  limits: FetchLimits,
): Promise<BytesResponse> {
  const response = await fetchBytes(platform, { method, tls, ...rest, signal }, limits).catch(
    (error: unknown) => {
      throw new CloudError(messageOf(error), { isTemporary: true });
    },
  );
  const { statusCode, statusText, body } = response;
  if (statusCode >= 200 && statusCode < 300) return response;
  const { origin, pathname } = new URL(rest.url);
  const text = new TextDecoder().decode(body).replace(/\s+/g, " ").trim();
  // S3 repeats a session token that it refuses.
  const shown = text.replace(/<Token-\d+>.*/, "").slice(0, ERROR_MAX_CHARS);
  const reason = shown === "" ? "" : `: ${shown}`;
  const message = `${method} ${origin}${pathname}: ${statusCode} ${statusText}${reason}`;
  throw responseError(message, statusCode, text);
}

/**
 * Sends a request to the metadata service of the machine, which must not see a proxy: its responses
 * contain credentials.
 */
export async function requestMetadata(
  cloud: Cloud,
  options: CloudRequest,
  timeoutMs = METADATA_TIMEOUT_MS,
): Promise<string> {
  const limits = { timeoutMs, bodyMaxBytes: METADATA_MAX_BYTES };
  const { body } = await request(cloud, { ...options, ignoresProxy: true }, limits);
  return body;
}

/**
 * Sends a request to a provider's API, and parses the response as JSON.
 *
 * @throws {Error} as `request`, or if the body is not JSON
 */
export async function requestJson(cloud: Cloud, options: CloudRequest): Promise<unknown> {
  return parseJson((await request(cloud, options)).body, options.url);
}

/**
 * Parses JSON, with an error that does not repeat the text.
 *
 * @param source named in the error
 */
export function parseJson(text: string, source: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new Error(`${source.replace(/\?.*/s, "")}: not a JSON document`);
  }
}

export const bearer = (token: string): HeaderLists => ({
  authorization: [`Bearer ${token}`],
});

/** Appends query parameters to a URL, and omits the empty ones. */
export const withQuery = (url: string, parameters: Readonly<Record<string, string>>): string =>
  `${url}?${formBody(parameters)}`;

/** Encodes the fields of a form, and omits the empty ones. */
export const formBody = (fields: Readonly<Record<string, string | undefined>>): string =>
  new URLSearchParams(
    Object.entries(fields).filter((field): field is [string, string] => Boolean(field[1])),
  ).toString();

export const FORM = { "content-type": ["application/x-www-form-urlencoded"] } as const;

export interface Page<T> {
  readonly items: readonly T[];
  /** Identifies the next page; "" after the last one. */
  readonly next: string;
}

/**
 * Reads all pages of a list.
 *
 * @param read is called with "" for the first page
 * @throws {Error} if a page leads back to an earlier one
 */
export async function readPages<T>(
  read: (page: string) => Promise<Page<T>>,
): Promise<readonly T[]> {
  const all: T[] = [];
  const seen = new Set<string>();
  for (let page = ""; !seen.has(page);) {
    seen.add(page);
    const { items, next } = await read(page);
    for (const item of items) all.push(item);
    if (next === "") return all;
    page = next;
  }
  throw new Error("the list returned the same page twice");
}

/** Returns a value in a JSON document; undefined if it or one of its parents does not exist. */
export function valueAt(document: unknown, ...path: readonly string[]): unknown {
  let value = document;
  for (const name of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) {
      return undefined;
    }
    value = (value as Record<string, unknown>)[name];
  }
  return value;
}

/** Returns the text at a path of a JSON document, or "" if there is none. */
export function textAt(document: unknown, ...path: readonly string[]): string {
  const value = valueAt(document, ...path);
  return typeof value === "string" ? value : "";
}

/** Returns an empty list if there is none. */
export function listAt(document: unknown, ...path: readonly string[]): readonly unknown[] {
  const value = valueAt(document, ...path);
  return Array.isArray(value) ? value : [];
}

/**
 * Returns the text at a path of a JSON document.
 *
 * @throws {Error} naming the path, if the text is missing
 */
export function requiredAt(document: unknown, ...path: readonly string[]): string {
  const text = textAt(document, ...path);
  if (text === "") throw new Error(`the response has no ${path.join(".")}`);
  return text;
}

/** Returns the argument, or the first of these environment variables that is set, or "". */
export function argumentOr(
  { platform: { host } }: Cloud,
  args: Arguments,
  name: string,
  ...variables: readonly string[]
): string {
  const values = [args.get(name), ...variables.map((variable) => host.env(variable))];
  return values.find((value) => value !== undefined && value !== "") ?? "";
}

/**
 * Throws if one of these environment variables is set. Ignoring a variable that selects an identity
 * would make the agent use another one.
 */
export function refuseVariables({ platform: { host } }: Cloud, names: readonly string[]): void {
  const name = names.find((variable) => host.env(variable));
  if (name !== undefined) throw new Error(`${name} is not supported`);
}

/** The options for files in ASCII, whose comments can be in any code page. */
export const TOLERANT = { toleratesInvalidBytes: true };

/**
 * Reads a text file, such as one with credentials.
 *
 * @throws {Error} if the file cannot be read
 */
export const readText = ({ platform }: Cloud, path: string, options = {}): Promise<string> =>
  readUserText(platform.disk, path, options);

/**
 * Reads a file that the user has not named. Returns undefined if it is missing or unreadable, as in
 * another user's home directory, so that the search continues with the next source.
 */
export async function readDefaultFile(
  { platform }: Cloud,
  path: string | undefined,
): Promise<string | undefined> {
  if (path === undefined) return undefined;
  return readOptionalText(platform.disk, path, TOLERANT).catch(() => undefined);
}

/** Returns a path in the home directory of the agent's user; undefined if it has none. */
export function homePath({ platform: { host } }: Cloud, path: string): string | undefined {
  const home = host.env("HOME") ?? host.env("USERPROFILE");
  return home === undefined || home === "" ? undefined : `${home}/${path}`;
}

/**
 * Returns a boolean argument, in any spelling that Go accepts.
 *
 * @throws {Error} naming the argument
 */
export function flagOf(args: Arguments, name: string, absent: boolean): boolean {
  const text = args.get(name);
  if (text === undefined) return absent;
  if (/^(1|t|true)$/i.test(text)) return true;
  if (/^(0|f|false)$/i.test(text)) return false;
  throw new Error(`${name} must be true or false`);
}
