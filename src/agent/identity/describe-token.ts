/** Identifies a token in the log, without its secret. */
import type { PermissionSource } from "../../acl/index.ts";
import type { TokenSlots } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import type { LogFields } from "../../platform/index.ts";

const KEYS = [
  ["agent", "acl.tokens.agent"],
  ["default", "acl.tokens.default"],
  ["configFileServiceRegistration", "acl.tokens.config_file_service_registration"],
  ["dns", "acl.tokens.dns"],
  ["replication", "acl.tokens.replication"],
] as const;

/** Returns the fields of a log line about a request that the servers refused. */
export type DescribeToken = (secret: string) => Promise<LogFields>;

/**
 * Returns the accessor of a token. An unknown token has none, so it gets the configuration keys
 * that contain it.
 */
export async function describeToken(
  permissions: PermissionSource | undefined,
  configured: TokenSlots,
  secret: string,
): Promise<LogFields> {
  try {
    return { accessorID: (await permissions?.resolve(secret))?.accessor ?? "" };
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    if (error.code !== "request/forbidden") return { accessorID: "" };
    const keys = KEYS.filter(([slot]) => configured[slot] === secret).map(([, key]) => key);
    const name = keys.join(" and ") || "the token of the registration";
    return { hint: `${name} is unknown or has expired: create or replace it` };
  }
}
