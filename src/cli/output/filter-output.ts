/**
 * The filter through which all output of a command leaves, so that other users' text stays text. It
 * escapes every character that controls a terminal, except for the sequences that Rollcall has
 * marked as its own. A pipe gets the exact text, unless the command prints a report.
 */
import { encodeKeyText } from "../../encoding/go/index.ts";
import type { CliHost, OutputName } from "../base/command.ts";
import { withoutInlineMarks } from "./lines.ts";

/**
 * The commands and groups that write for people even through a pipe, such as the plan of `kv sync`
 * in a CI log. Their JSON keeps its value, because the escapes are those of JSON.
 */
const REPORTS = [
  "health",
  "history",
  "notify",
  "query",
  "run",
  "status",
  "top",
  "undo",
  "usage",
  "backup restore",
  "kv cp",
  "kv mv",
  "kv restore",
  "kv sync",
  "secure install",
  "secure push",
  "troubleshoot services",
];

/**
 * Matches the characters that control a terminal, hide text or change its direction, and the marks
 * of `inline`. Tabs, line breaks and the two joiners, which emoji and Persian need, stay.
 */
const UNSAFE = /(?![\t\n\u200c\u200d]|\r\n)[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** Returns a host whose `stdout` and `stderr` are filtered for the command with this name. */
export function filterOutput(host: CliHost, command = ""): CliHost {
  const isReport = REPORTS.some((name) => `${command} `.startsWith(`${name} `));
  // The mark is random, so that no stored text can contain it.
  let mark: string | undefined;

  const filter = <T>(
    name: OutputName,
    write: (text: string) => void,
    exact: (output: T) => void,
  ) => {
    let isEscaped: boolean | undefined;
    let decoder: InstanceType<typeof TextDecoder> | undefined;
    return (output: T & (string | Uint8Array)): void => {
      // Most text needs no decision, and the test for a terminal delays a short command.
      if (typeof output === "string" && output.search(UNSAFE) === -1) return write(output);
      isEscaped ??= isReport || host.terminalSize?.(name) !== undefined;
      if (!isEscaped) return exact(output);

      const text =
        typeof output === "string"
          ? output
          : (decoder ??= new TextDecoder()).decode(output, { stream: true });
      const parts = mark === undefined ? [text] : text.split(mark);
      write(parts.map((part, at) => (at % 2 === 1 ? part : escapeUnsafe(part))).join(""));
    };
  };

  const exactStdout = (output: string | Uint8Array): void =>
    host.stdout(typeof output === "string" ? encodeKeyText(withoutInlineMarks(output)) : output);
  return {
    ...host,
    stdout: filter("stdout", host.stdout, exactStdout),
    stderr: filter("stderr", host.stderr, (text: string) => host.stderr(withoutInlineMarks(text))),
    unfiltered: {
      stdout: host.stdout,
      mark(sequence) {
        // The filter looks for marks only in a text with control characters.
        if (sequence === "") return "";
        mark ??= Buffer.from(host.platform.random.bytes(16)).toString("hex");
        return mark + sequence + mark;
      },
    },
  };
}

/** Returns a text as a terminal shows it. */
export const escapeUnsafe = (text: string): string =>
  text.replaceAll(UNSAFE, (found) => {
    const character = withoutInlineMarks(found);
    if (character === "\n") return "\\n";
    if (character === "\t") return "\\t";
    // Without the `u` flag, the pattern matches each UTF-16 unit.
    return character.replaceAll(/./gs, (unit) => {
      return `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
    });
  });
