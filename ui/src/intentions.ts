/** Intentions: which services may connect to which. The first matching one decides, in the order of the servers' list. */
import type { Intention } from "@rollcall/client";

/** Stands for all services. */
export const ANY = "*";

export interface Connection {
  /** "" if the user has not entered it. */
  readonly source: string;
  readonly destination: string;
}

const isMatch = (pattern: string, name: string): boolean =>
  pattern === ANY || pattern.toLowerCase() === name.toLowerCase();

/** Returns the intention that decides about a connection; undefined: the default applies. */
export const decidingIntention = (
  intentions: readonly Intention[],
  { source, destination }: Connection,
): Intention | undefined =>
  intentions.find(
    ({ SourcePeer, SourceName, DestinationName }) =>
      !SourcePeer && isMatch(SourceName, source) && isMatch(DestinationName, destination),
  );

/** Returns the intention for exactly these two services, which a new one would replace. */
export const sameConnection = (
  intentions: readonly Intention[],
  { source, destination }: Connection,
): Intention | undefined =>
  intentions.find(
    (one) => !one.SourcePeer && one.SourceName === source && one.DestinationName === destination,
  );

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
 * The heading: the answer to the user's question, or who may connect if no other intention says otherwise.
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
  if (isOne(source) && isOne(destination)) {
    return isAllowed
      ? `Yes, ${source} may connect to ${destination}`
      : `No, ${source} may not connect to ${destination}`;
  }
  const subject = isAllowed ? "Every service may" : "No service may";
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
    return `No intention applies, and the default ${isAllowed ? "allows" : "denies"} it.`;
  }
  const { SourceName, DestinationName, Action } = deciding;
  return `The intention \`${SourceName} → ${DestinationName}: ${Action}\` decides.`;
}
