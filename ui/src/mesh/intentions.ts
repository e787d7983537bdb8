/**
 * Intentions: which services may connect to which. The first matching one decides, in the order of
 * the servers' list.
 */
import type {
  Intention,
  IntentionHTTPHeaderPermission,
  IntentionPermission,
} from "@rollcall/client";

/** The name in an intention that stands for all services. */
export const ANY = "*";

export interface Connection {
  /** The name of the calling service, or "" if the user has not entered it. */
  readonly source: string;
  readonly destination: string;
  /** The peer of the source; none for a service of this cluster. */
  readonly peer?: string | undefined;
}

const isMatch = (pattern: string, name: string): boolean =>
  pattern === ANY || pattern.toLowerCase() === name.toLowerCase();

const isSame = (a = "", b = ""): boolean => a.toLowerCase() === b.toLowerCase();

/** Returns the intention that decides about a connection; undefined: the default applies. */
export const decidingIntention = (
  intentions: readonly Intention[],
  { source, destination, peer }: Connection,
): Intention | undefined =>
  intentions.find(
    ({ SourcePeer, SourceName, DestinationName }) =>
      isSame(SourcePeer, peer) &&
      isMatch(SourceName, source) &&
      isMatch(DestinationName, destination),
  );

export const connectionOf = (one: Intention): Connection => ({
  source: one.SourceName,
  destination: one.DestinationName,
  peer: one.SourcePeer,
});

const isFor = (one: Intention, { source, destination, peer }: Connection): boolean =>
  isSame(one.SourcePeer, peer) &&
  isSame(one.SourceName, source) &&
  isSame(one.DestinationName, destination);

/** Returns the intention for exactly these two services, which a new one would replace. */
export const sameConnection = (
  intentions: readonly Intention[],
  connection: Connection,
): Intention | undefined => intentions.find((one) => isFor(one, connection));

export const arrow = ({ source, destination, peer }: Connection): string =>
  `${peer ? `peer:${peer}/` : ""}${source} → ${destination}`;

export type Verdict = "allowed" | "denied" | "per request";

const needsToken = ({ JWT }: Pick<Intention, "JWT">): boolean => Boolean(JWT?.Providers?.length);

/**
 * Returns what proxies make of an intention. Sources that differ only in case are one, which all of
 * them must allow.
 */
export function verdictOf(intention: Intention, all: readonly Intention[]): Verdict {
  const connection = connectionOf(intention);
  const twins = all.filter((one) => isFor(one, connection));
  const isDisputed = twins.length > 1 && twins.some(({ Action }) => Action !== "allow");
  if (isDisputed || intention.SourceSamenessGroup || intention.Action === "deny") return "denied";
  return intention.Permissions?.length || needsToken(intention) ? "per request" : "allowed";
}

export const HEADER_TESTS = {
  Exact: "is",
  Prefix: "starts with",
  Suffix: "ends with",
  Contains: "contains",
  Regex: "matches",
  Present: "is present",
} as const;
export type HeaderTest = keyof typeof HEADER_TESTS;

export const testOf = (header: IntentionHTTPHeaderPermission): HeaderTest =>
  (Object.keys(HEADER_TESTS) as HeaderTest[]).find((test) => header[test] !== undefined) ?? "Exact";

/** Describes a permission, such as `allow GET /v1/* if x-env is test`. */
function permissionText(permission: IntentionPermission): string {
  const { PathExact, PathPrefix, PathRegex, Methods, Header } = permission.HTTP ?? {};
  const path = PathExact || (PathPrefix && `${PathPrefix}*`) || (PathRegex && `~${PathRegex}`);
  const headers = (Header ?? []).map((header) => {
    const test = testOf(header);
    const value = test === "Present" ? "" : ` ${header[test] ?? ""}`;
    return `${header.Invert ? "unless" : "if"} ${header.Name} ${HEADER_TESTS[test]}${value}`;
  });
  const token = needsToken(permission) && "with a JWT";
  return [permission.Action, Methods?.join(","), path, headers.join(" and "), token]
    .filter(Boolean)
    .join(" ");
}

/**
 * Returns the conditions under which an intention allows a request; none if it decides about
 * connections.
 */
export const conditionsOf = (intention: Intention): readonly string[] => [
  ...(needsToken(intention) && intention.Action !== "deny" ? ["needs a JWT"] : []),
  ...(intention.Permissions ?? []).map(permissionText),
];

/** Returns the intentions that can apply to connections from or to a service; "": all. */
export const intentionsOf = (
  intentions: readonly Intention[],
  service: string,
): readonly Intention[] =>
  service === ""
    ? intentions
    : intentions.filter(
        (one) => isMatch(one.SourceName, service) || isMatch(one.DestinationName, service),
      );

const isOne = (service: string): boolean => service !== "" && service !== ANY;

/**
 * Returns the heading: the answer to the user's question, or who may connect if no other intention
 * says otherwise.
 *
 * @param isAllowed undefined if the token may not ask
 */
export function intentionsTitle(
  { source, destination }: Connection,
  isAllowed: boolean | undefined,
  intentions: readonly Intention[],
): string {
  if (isAllowed === undefined) {
    return intentions.length === 1 ? "1 intention" : `${intentions.length} intentions`;
  }
  const deciding = decidingIntention(intentions, {
    source: source || ANY,
    destination: destination || ANY,
  });
  if (deciding !== undefined && verdictOf(deciding, intentions) === "per request") {
    return `Whether ${isOne(source) ? source : "a service"} can call ${destination} depends on the request`;
  }
  if (isOne(source) && isOne(destination)) {
    return isAllowed
      ? `Yes, ${source} can connect to ${destination}`
      : `No, ${source} is not allowed to connect to ${destination}`;
  }
  const subject = isAllowed ? "Every service can" : "No service can";
  const object = isOne(destination) ? destination : isAllowed ? "every other" : "another";
  const hasExceptions = intentions.some(({ SourceName, DestinationName }) =>
    isOne(destination)
      ? isOne(SourceName) && isMatch(DestinationName, destination)
      : isOne(SourceName) || isOne(DestinationName),
  );
  return `${subject} connect to ${object}${hasExceptions ? ", except as listed" : ""}`;
}

export function reasonText(deciding: Intention | undefined, isAllowed: boolean): string {
  if (deciding === undefined) {
    return `No intention applies, and the default policy ${isAllowed ? "allows" : "denies"} it.`;
  }
  const [name, conditions] = [arrow(connectionOf(deciding)), conditionsOf(deciding)];
  if (conditions.length === 0) {
    return `The \`${name}: ${deciding.Action ?? ""}\` intention applies.`;
  }
  return `The \`${name}\` intention is evaluated per request: ${conditions.join("; ")}.`;
}
