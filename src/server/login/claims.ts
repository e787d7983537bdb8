/**
 * The claims of a JSON Web Token (RFC 7519): their types, the rules for their times, and the
 * variables made from them.
 */
import { isRecord, tryParseJson } from "../../encoding/json/index.ts";
import { refused } from "../../errors/index.ts";
import { goQuote, SECOND } from "../../encoding/go/index.ts";
import type { Identity } from "./auth-method-type.ts";
import { mappingsOf, textOf, type Settings } from "./settings.ts";

export interface Claims {
  readonly iss: string;
  readonly aud: readonly string[];
  /**
   * When the token expires, in seconds since 1970. Like the two times below, it is 0 if the claim
   * is missing.
   */
  readonly exp: number;
  readonly nbf: number;
  readonly iat: number;
  /** All claims of the token, including those that have their own fields above. */
  readonly all: Readonly<Record<string, unknown>>;
}

/**
 * Parses the payload of a JSON Web Token.
 *
 * @throws {RollcallError} `request/refused` if a registered claim has another type than RFC 7519
 *   §4.1 requires
 */
export function parseClaims(payload: string): Claims {
  const all = tryParseJson(payload);
  if (!isRecord(all)) throw refused("failed to unmarshal claims: the payload is not an object");
  const textClaim = (name: string): string => {
    const value = all[name] ?? "";
    if (typeof value !== "string") throw invalidClaim(name, "a string");
    return value;
  };
  const timeClaim = (name: string): number => {
    const value = all[name] ?? 0;
    const seconds = typeof value === "number" ? Math.trunc(value) : Number.NaN;
    if (!Number.isSafeInteger(seconds)) throw invalidClaim(name, "a time");
    return seconds;
  };
  const aud = "aud" in all ? all["aud"] : [];
  const audiences: readonly unknown[] = Array.isArray(aud) ? aud : [aud];
  if (!audiences.every((audience) => typeof audience === "string")) {
    throw invalidClaim("aud", "a string or a list of strings");
  }
  textClaim("sub");
  textClaim("jti");
  return {
    iss: textClaim("iss"),
    aud: audiences,
    exp: timeClaim("exp"),
    nbf: timeClaim("nbf"),
    iat: timeClaim("iat"),
    all,
  };
}

const invalidClaim = (name: string, expected: string): Error =>
  refused(`failed to unmarshal claims: ${name} is not ${expected}`);

/** The tolerances for the times in a token, in seconds. */
interface Leeways {
  readonly expiration: number;
  readonly notBefore: number;
  readonly clockSkew: number;
}
/**
 * The settings for tolerances, whose values are in nanoseconds. 0 selects the default, and a
 * negative value means no tolerance.
 */
export const LEEWAYS = ["ExpirationLeeway", "NotBeforeLeeway", "ClockSkewLeeway"] as const;

export function leewaysOf(settings: Settings): Leeways {
  const read = (name: (typeof LEEWAYS)[number], byDefault: number): number => {
    const nanoseconds = Number(textOf(settings[name]));
    return nanoseconds === 0 ? byDefault : Math.max(0, nanoseconds / SECOND);
  };
  return {
    expiration: read("ExpirationLeeway", 150),
    notBefore: read("NotBeforeLeeway", 150),
    clockSkew: read("ClockSkewLeeway", 60),
  };
}

/**
 * Returns an error text for a token that is not valid now. A missing start or end follows from the
 * other times.
 */
export function timeFault(
  { exp, nbf, iat }: Claims,
  leeways: Leeways,
  nowMs: number,
): string | undefined {
  if (exp === 0 && nbf === 0 && iat === 0) {
    return "no issue time, notbefore, or expiration time encoded in token";
  }
  const end = exp === 0 ? Math.max(nbf, iat) + leeways.expiration : exp;
  const start = nbf === 0 ? iat || end - leeways.notBefore : nbf;
  const now = nowMs / 1000;
  const failed = (problem: string): string =>
    `error validating claims: square/go-jose/jwt: validation ${problem}`;
  if (now + leeways.clockSkew < start) return failed("failed, token not valid yet (nbf)");
  if (now - leeways.clockSkew > end) return failed("failed, token is expired (exp)");
  if (now + leeways.clockSkew < iat) return failed("field, token issued in the future (iat)");
  return undefined;
}

/**
 * Makes variables from the claims that the settings map.
 *
 * @throws {RollcallError} `request/refused` if a claim is not a text, number or boolean
 */
export function identityOf({ all }: Claims, settings: Settings): Identity {
  const values = new Map<string, string>();
  for (const [claim, name] of mappingsOf(settings["ClaimMappings"])) {
    const value = findClaim(all, claim) ?? undefined;
    if (value === undefined) continue;
    const text = scalarText(value);
    if (text === undefined) {
      const type = Array.isArray(value) ? "[]interface {}" : "map[string]interface {}";
      const shown = typeof value === "object" ? type : typeof value;
      throw refused(`error converting claim '${claim}' to string from unknown type ${shown}`);
    }
    values.set(name, text);
  }
  const lists = new Map<string, readonly string[]>();
  for (const [claim, name] of mappingsOf(settings["ListClaimMappings"])) {
    const value = findClaim(all, claim) ?? undefined;
    if (value !== undefined) lists.set(name, listTexts(value, claim));
  }
  return {
    selectable: { value: Object.fromEntries(values), list: Object.fromEntries(lists) },
    variables: new Map([...values].map(([name, value]) => [`value.${name}`, value])),
  };
}

/**
 * Returns the value of a claim, which can be nested in others.
 *
 * @param path a name, or a JSON Pointer (RFC 6901), such as `/user/name`
 */
function findClaim(claims: Readonly<Record<string, unknown>>, path: string): unknown {
  const steps = path.startsWith("/")
    ? path
        .slice(1)
        .split("/")
        .map((step) => step.replaceAll("~1", "/").replaceAll("~0", "~"))
    : [path];
  let found: unknown = claims;
  for (const step of steps) {
    if (typeof found !== "object" || found === null || !Object.hasOwn(found, step)) {
      return undefined;
    }
    found = (found as Readonly<Record<string, unknown>>)[step];
  }
  return found;
}

/**
 * Returns a string, boolean or number as text. A number loses its fraction. A very large one gives
 * undefined, because it has lost digits already, and could be that of another identity.
 */
function scalarText(value: unknown): string | undefined {
  if (typeof value === "string") return value;
  if (typeof value === "boolean") return String(value);
  if (typeof value !== "number" || !Number.isSafeInteger(Math.trunc(value))) return undefined;
  return String(Math.trunc(value));
}

function listTexts(value: unknown, claim: string): readonly string[] {
  if (isRecord(value)) {
    throw refused(`${goQuote(claim)} list claim could not be converted to string list`);
  }
  return (Array.isArray(value) ? value : [value]).map((item: unknown) => {
    const text = scalarText(item);
    if (text !== undefined) return text;
    throw refused(`a value in ${goQuote(claim)} list claim could not be parsed as string`);
  });
}
