/**
 * Validates changes of HTTP headers. Envoy would refuse all routes of a service because of one
 * invalid change.
 */
import type { HeaderChanges, HeaderModifiers } from "../../model/index.ts";
import { HEADERS_MAX } from "../discovery-chain/index.ts";
import { validateFormat } from "./validate-format.ts";

/** The length of the longest header name or value that Envoy accepts. */
const LENGTH_MAX_BYTES = 16_384;

/** Matches a valid header name (RFC 9110 §5.1). That excludes pseudo-headers such as `:path`. */
export const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/;

/** Returns the first error, which starts with the name of its field. */
export function validateHeaderChanges(changes: HeaderChanges): string | undefined {
  for (const field of ["RequestHeaders", "ResponseHeaders"] as const) {
    const modifiers = changes[field];
    const error = modifiers === null ? undefined : validateModifiers(modifiers);
    if (error !== undefined) return `${field} ${error}`;
  }
  return undefined;
}

export const changesNoHeader = (modifiers: HeaderModifiers | null): boolean =>
  !modifiers?.Remove?.length && Object.keys({ ...modifiers?.Add, ...modifiers?.Set }).length === 0;

export function validateModifiers({ Add, Set, Remove }: HeaderModifiers): string | undefined {
  const written = [...Object.entries(Add ?? {}), ...Object.entries(Set ?? {})];
  const names = [...written.map(([name]) => name), ...(Remove ?? [])];
  if (names.length > HEADERS_MAX) return `changes more than ${HEADERS_MAX} headers`;
  if ([...names, ...written.map(([, value]) => value)].some(isTooLong)) {
    return `contains a name or value of more than ${LENGTH_MAX_BYTES} bytes`;
  }
  const invalid = names.find((name) => !HEADER_NAME.test(name) || name.toLowerCase() === "host");
  if (invalid !== undefined) return `cannot change the ${JSON.stringify(invalid)} header`;
  for (const [name, value] of written) {
    const error = validateValue(value);
    if (error !== undefined) return `value of "${name}" ${error}`;
  }
  return undefined;
}

function validateValue(value: string): string | undefined {
  if (/[^\P{Cc}\t]/u.test(value)) return "contains a control character";
  // The proxies of all callers would send their environment, which contains their tokens.
  if (value.includes("%ENVIRONMENT(")) return "must not contain environment variables";
  return validateFormat(value);
}

const isTooLong = (text: string): boolean => Buffer.byteLength(text) > LENGTH_MAX_BYTES;
