/** The `-ssh` flag of the commands that add servers. */
import { Failure } from "../base/command.ts";
import { flag, type CommandFlags } from "../base/flags.ts";
import { checkSshDestination } from "./directory/index.ts";

export const sshFlag = flag(
  "list",
  "ssh",
  "How rollcall secure push reaches the servers: USER@ for all of them, or one destination per server, such as USER@HOST or ssh://USER@HOST:PORT. Default: each server's address.",
  { value: "destination" },
);

/** Returns the destination for `-ssh=USER@` and a machine's address, or the complete one given. */
export const completeDestination = (given: string, address: string): string =>
  checkSshDestination(given.endsWith("@") ? given + address : given);

/**
 * Returns the SSH destinations of servers by their addresses. It is empty without `-ssh`.
 *
 * @throws {Failure} unless each server gets a valid destination of its own
 */
export function readSshDestinations(
  flags: CommandFlags,
  addresses: readonly string[],
): ReadonlyMap<string, string> {
  const given = flags.list("ssh");
  if (given.length === 0) return new Map();
  const destinations = addresses.map((address, at) =>
    completeDestination(given[at] ?? given[0] ?? "", address),
  );
  const fits = given.length === 1 || given.length === addresses.length;
  if (!fits || new Set(destinations).size < addresses.length) {
    throw new Failure("Pass -ssh=USER@ once, or a different -ssh destination for each server");
  }
  return new Map(addresses.map((address, at) => [address, destinations[at] ?? ""]));
}
