/**
 * Composes the commands that pages offer for copying, so that they reach the cluster that the page
 * shows.
 */

/** The addresses at which commands find their agent without a flag. */
const DEFAULT_ADDRESS = /^http:\/\/(localhost|127\.0\.0\.1):8500$/;

export interface CommandTarget {
  /** The URL of the agent's API. Default: the agent of the machine that runs the command. */
  readonly address?: string;
  /** The datacenter that the command selects. The default is that of the agent. */
  readonly datacenter?: string;
}

/**
 * Quotes a word for a POSIX shell. Names come from links and from other users, and must not run as
 * code.
 */
export const shellWord = (word: string): string =>
  /^[\w./:-][\w./:=-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/** Returns the line that runs a command such as `kv put` with these flags and arguments. */
export function commandLine(
  command: string,
  words: readonly string[],
  { address, datacenter }: CommandTarget,
): string {
  const flags = [
    ...(address === undefined || DEFAULT_ADDRESS.test(address) ? [] : [`-http-addr=${address}`]),
    ...(datacenter === undefined ? [] : [`-datacenter=${datacenter}`]),
  ];
  return ["rollcall", command, ...[...flags, ...words].map(shellWord)].join(" ");
}

/** Returns the arguments of a command, after `--` if the first one would be taken for a flag. */
export const asArguments = (...words: readonly string[]): readonly string[] =>
  words[0]?.startsWith("-") === true ? ["--", ...words] : words;
