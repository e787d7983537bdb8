/**
 * The flags of commands. The config module parses them like Go; missing flags have defaults here.
 */
import { parseFlags, type Flags, type FlagSpec } from "../../config/index.ts";

export interface CommandFlag extends FlagSpec {
  readonly help: string;
  /** Placeholder of the value in the help. */
  readonly value?: string;
  /** The help lists the flags of the HTTP client in a section of their own. */
  readonly section?: "http";
}

export function flag(
  kind: CommandFlag["kind"],
  name: string,
  help: string,
  options: Pick<CommandFlag, "wording" | "value" | "section" | "separator"> = {},
): CommandFlag {
  return { name, kind, help, ...options };
}

/** The parsed flags. A flag that was not given is "", 0, false or empty. */
export class CommandFlags {
  readonly #flags: Flags;
  constructor(flags: Flags) {
    this.#flags = flags;
  }
  has(name: string): boolean {
    return this.#flags.has(name);
  }
  text(name: string): string {
    const value = this.#flags.text(name) ?? "";
    // Agents convert the name of their datacenter to lower case.
    return name === "datacenter" ? value.toLowerCase() : value;
  }
  bool(name: string): boolean {
    return this.#flags.bool(name) ?? false;
  }
  int(name: string): number {
    return this.#flags.int(name) ?? 0;
  }
  uint(name: string): bigint {
    return this.#flags.uint(name) ?? 0n;
  }
  durationMs(name: string): number {
    return (this.#flags.duration(name) ?? 0) / 1e6;
  }
  list(name: string): readonly string[] {
    return this.#flags.list(name);
  }
  /**
   * Returns the `key=value` pairs of a repeated flag. If a key occurs twice, its last value
   * applies.
   */
  pairs(name: string): ReadonlyMap<string, string> {
    return this.#flags.pairs(name);
  }
}

export interface FlagLine {
  readonly flags: CommandFlags;
  readonly args: readonly string[];
}

/**
 * Splits a command line into its flags and its remaining arguments.
 *
 * @throws {RollcallError} `config/invalid`, with the message of Go's flag package
 */
export function parseCommandFlags(
  table: readonly CommandFlag[],
  argv: readonly string[],
): FlagLine {
  const parsed = parseFlags(table, argv);
  return { flags: new CommandFlags(parsed), args: parsed.rest };
}
