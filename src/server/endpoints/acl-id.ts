/** IDs and names of ACL records. */
import { refused, RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { createUuid, validateUuid, validateUuidPrefix } from "../../model/index.ts";
import type { EndpointContext } from "./handler.ts";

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
 * Checks that a text can be the ID of an ACL record, or the start of one.
 *
 * @param prefix of the error text
 * @throws {RollcallError} `request/refused` for a text that is not an ID
 */
export function requireLookupId(id: string, noun: string, prefix = ""): void {
  const fault = validateUuidPrefix(id);
  if (fault !== undefined) throw refused(`${prefix}failed acl ${noun} lookup: ${fault}`);
}

/** Returns Consul's error for an ACL record that does not exist. */
export const missingRecord = (noun: string): RollcallError =>
  new RollcallError("request/forbidden", `${noun} does not exist: ACL not found`);

/**
 * Refuses templated policies while any server does not support them.
 *
 * @throws {RollcallError} `request/refused` if a server would drop them
 */
export function requireTemplateSupport({ gates }: EndpointContext, what: string): void {
  const blocker = gates.blockerOf("templated policies");
  if (blocker === undefined) return;
  throw refused(`${what} need Rollcall or Consul 1.17 on all servers; upgrade server ${blocker}`);
}

export const NAME_RULE = "Only alphanumeric characters, '-' and '_' are allowed";

export interface NamedRecord {
  readonly ID: string;
  readonly Name: string;
}
/** The two ways to find a policy or a role. */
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
  const rule =
    title === "Policy" ? brokenRuleOfPolicyName(Name) : !ROLE_NAME.test(Name) && NAME_RULE;
  if (rule !== false) throw fault(`invalid Name. ${rule}`);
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

const ROLE_NAME = /^[\w-]{1,256}$/;

function brokenRuleOfPolicyName(name: string): string | false {
  if (name.length > 128) return "Length must be greater than 0 and less than 128";
  if (/^(?:builtin)?\//.test(name)) return "Names cannot be prefixed with '/' or 'builtin/'";
  return (
    !/^[\w-]+(?:\/[\w-]*)?$/.test(name) &&
    "Only alphanumeric characters, a single '/', '-' and '_' are allowed"
  );
}
