/** The text with which `ssh` reaches a machine. */
import { Failure } from "../../base/command.ts";

/** No part can start with a hyphen, and none has a character that means something to a shell. */
const USER = String.raw`(?:\w[\w.@-]*@)?`;
const HOST = String.raw`\w[\w.-]*`;
const IPV6 = String.raw`[\da-f]*:[\da-f.]*:[\da-f:.]*`;
const DESTINATION = new RegExp(
  String.raw`^(?:${USER}(?:${HOST}|${IPV6})|ssh://${USER}(?:${HOST}|\[${IPV6}\])(?::\d{1,5})?)$`,
  "i",
);

/**
 * Returns `destination`.
 *
 * @throws {Failure} unless it is `[USER@]HOST` or `ssh://[USER@]HOST[:PORT]`
 */
export function checkSshDestination(destination: string): string {
  if (DESTINATION.test(destination)) return destination;
  throw new Failure(
    `Invalid SSH destination ${JSON.stringify(destination)}: use HOST, USER@HOST or ssh://USER@HOST:PORT, and put other options in ~/.ssh/config`,
  );
}
