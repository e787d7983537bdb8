/** The flags of the commands that issue certificates. */
import { Failure } from "../../base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../../base/flags.ts";
import { AUTHORITY_DAYS } from "./issue.ts";

export const authorityFlag = flag(
  "text",
  "authority",
  `Directory containing the CA certificate and key. Default: the cluster's "authority" subdirectory.`,
  { value: "directory" },
);

export const daysFlag = (byDefault: string): CommandFlag =>
  flag(
    "int",
    "days",
    `Certificate lifetime in days. Apple's TLS stack rejects server certificates that last more than 825 days. Default: ${byDefault}.`,
  );

/**
 * Returns the value of `-days`, if it is given.
 *
 * @throws {Failure} if no certificate could be valid for that time
 */
export function readDays(flags: CommandFlags): number | undefined {
  if (!flags.has("days")) return undefined;
  const days = flags.int("days");
  if (days >= 1 && days <= AUTHORITY_DAYS) return days;
  throw new Failure(`-days must be between 1 and ${AUTHORITY_DAYS}, the CA's lifetime`);
}
