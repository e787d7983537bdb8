/** IDs and names of ACL records. */
import { createUuid, goQuote, validateUuid, validateUuidPrefix } from "../../model/index.ts";
import { refused, type EndpointContext } from "./handler.ts";

export function newId(
  { platform }: Pick<EndpointContext, "platform">,
  isUsed: (id: string) => boolean,
): string {
  for (;;) {
    const id = createUuid(platform.random.bytes(16));
    if (!isUsed(id)) return id;
  }
}

/**
 * @param prefix of the error text
 * @throws {RollcallError} `request/refused` for a text that is not an ID
 */
export function requireLookupId(id: string, noun: string, prefix = ""): void {
  const fault = validateUuidPrefix(id);
  if (fault !== undefined) throw refused(`${prefix}failed acl ${noun} lookup: ${fault}`);
}

export const NAME_RULE = "Only alphanumeric characters, '-' and '_' are allowed";

export interface NamedRecord {
  readonly ID: string;
  readonly Name: string;
}
/** Finds policies or roles. */
export interface RecordLookup<T extends NamedRecord> {
  readonly byId: (id: string) => T | undefined;
  readonly byName: (name: string) => T | undefined;
}

/**
 * Checks the ID and the name of a policy or role before it is written.
 *
 * @returns the record to update, or undefined for a new one
 * @throws {RollcallError} `request/refused`
 */
export function findUpdated<T extends NamedRecord>(
  { ID, Name }: NamedRecord,
  title: "Policy" | "Role",
  { byId, byName }: RecordLookup<T>,
): T | undefined {
  const noun = title.toLowerCase();
  const fault = (text: string): Error => refused(`Invalid ${title}: ${text}`);
  if (Name === "") throw fault("no Name is set");
  if (!NAMES[title].test(Name)) throw fault(`invalid Name. ${NAME_RULE}`);
  const namesake = byName(Name);
  if (ID === "") {
    if (namesake === undefined) return undefined;
    throw fault(`A ${title} with Name ${goQuote(Name)} already exists`);
  }
  if (validateUuid(ID) !== undefined) throw refused(`${title} ID invalid UUID`);
  const known = byId(ID);
  if (known === undefined) throw refused(`cannot find ${noun} ${ID}`);
  if (namesake !== undefined && namesake.ID !== known.ID) {
    throw fault(`A ${noun} with name ${goQuote(Name)} already exists`);
  }
  return known;
}

const NAMES = { Policy: /^[A-Za-z0-9\-_]{1,128}$/, Role: /^[A-Za-z0-9\-_]{1,256}$/ } as const;
