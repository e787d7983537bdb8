/**
 * Regular expressions in flags. `members -status` matches only short status names, so that a slow
 * pattern is harmless; agents evaluate those of `event`.
 */
import { messageOf } from "../../errors/index.ts";
import { Failure } from "./command.ts";

/** Parts of JavaScript's error messages, with Go's message for the same error. */
const ERRORS: readonly [part: string, go: string][] = [
  ["Unterminated group", "missing closing )"],
  ["Unmatched ')'", "unexpected )"],
  ["Unterminated character class", "missing closing ]"],
  ["Nothing to repeat", "missing argument to repetition operator"],
  ["Range out of order", "invalid character class range"],
  ["\\ at end of pattern", "trailing backslash at end of expression"],
];

/**
 * Compiles a regular expression into a test for the status of a member.
 *
 * @throws {Failure} `Failed to compile status regexp: …`
 */
export function compileStatusPattern(pattern: string): (status: string) => boolean {
  try {
    const expression = new RegExp(pattern, "u");
    return (status) => expression.test(status);
  } catch (error) {
    const reason = toGoError(pattern, error) ?? `error parsing regexp: ${messageOf(error)}`;
    throw new Failure(`Failed to compile status regexp: ${reason}`);
  }
}

/**
 * Finds errors that are errors in Go too: a pattern that only JavaScript refuses can be valid for
 * the agents.
 *
 * @returns `error parsing regexp: missing closing ): …`
 */
export function findPatternError(pattern: string): string | undefined {
  try {
    new RegExp(pattern, "u").test("");
    return undefined;
  } catch (error) {
    return toGoError(pattern, error);
  }
}

function toGoError(pattern: string, error: unknown): string | undefined {
  const message = messageOf(error);
  const known = ERRORS.find(([part]) => message.includes(part));
  return known && `error parsing regexp: ${known[1]}: \`${pattern}\``;
}
