/**
 * Builds Rollcall and downloads the programs that a suite needs. This comes before Vitest starts,
 * because Vitest checks the requirements of the tests when it reads its configuration.
 */
import { checkoutNode, NPM, runOrExit, runProgram } from "../run-program.mjs";

type Command = readonly string[];

/** The compiler and the linter are Go programs. Fewer collections save a seventh of their time. */
const GO_SETTINGS = { GOGC: "400", GOMEMLIMIT: "3GiB" };

export const BUNDLE: Command = [checkoutNode(), "scripts/build/update-bundle.ts"];

export const npmScript = (name: string): Command => [...NPM, "run", "--silent", name];

export const downloads = (...flags: readonly string[]): Command[] => [
  ["scripts/test/tools.sh", ...flags],
  ["scripts/test/peers.sh", ...flags],
];

/** Runs a suite, and exits if it fails. */
export const runVitest = (suite: string, words: readonly string[]) =>
  runOrExit([
    process.execPath,
    "node_modules/vitest/vitest.mjs",
    "run",
    `--mode=${suite}`,
    ...words,
  ]);

/** Runs commands until one fails, and returns that one. */
async function runInTurn(commands: readonly Command[]): Promise<Command | undefined> {
  const env = { ...process.env, ...GO_SETTINGS };
  for (const command of commands) {
    if ((await runProgram(command, { env })) !== 0) return command;
  }
  return undefined;
}

/**
 * Runs several lists of commands at the same time. If a command fails, prints the last line of a
 * failed suite, and exits.
 */
export async function prepare(...lists: readonly (readonly Command[])[]): Promise<void> {
  const results = await Promise.all(lists.map(runInTurn));
  const failed = results.filter((command) => command !== undefined);
  if (failed.length === 0) return;

  for (const command of failed) console.log(`FAILED ${command.join(" ")}: see its output above`);
  console.log(`0 passed, ${failed.length} failed, 0 skipped`);
  process.exit(1);
}
