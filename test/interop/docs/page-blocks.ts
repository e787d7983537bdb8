/**
 * Parses a documentation page into files to write and commands to run, and compares the output of
 * the commands.
 *
 * - A `console` block is a terminal session: `$ ` starts a command, and the lines after it are its
 *   output.
 * - A block with a file name after its language (```hcl web.hcl) is the content of that file.
 * - A `js` block without a file name runs in Node; the `text` block after it is its output.
 * - Any other block needs a mark with the reason why it is not run.
 *
 * Marks are HTML comments before the block, which readers do not see:
 *
 *     <!-- test: first COMMAND -->      repeats COMMAND before the block until it succeeds
 *     <!-- test: keeps running -->      runs the last command in the background, and compares the start of its output
 *     <!-- test: any order -->          accepts the lines of the output in any order
 *     <!-- test: run by FILE -->        leaves the block to another test, which reads this page
 *     <!-- test: not run, REASON -->    skips the block; the test lists it
 */
import { spawnSync } from "node:child_process";
import { lexer, type Token, type Tokens } from "marked";

export type Block = Readonly<{ runBy?: string }> &
  (
    | Readonly<{ kind: "file"; name: string; text: string }>
    | Readonly<{ kind: "command"; command: string; output: string; until: Until; order: LineOrder }>
    | Readonly<{ kind: "not run"; reason: string; firstLine: string }>
  );
type Until = "output matches" | "output begins" | "exit code 0";
type LineOrder = "same" | "any";

/** A code block with its marks. */
interface MarkedCode {
  readonly isSession: boolean;
  readonly fileName: string | undefined;
  readonly text: string;
  readonly first: readonly string[];
  readonly keepsRunning: boolean;
  readonly order: LineOrder;
  readonly runBy: string | undefined;
  readonly reasonNotRun: string | undefined;
}

/**
 * Whether docs-examples.test.ts runs a page. The runbooks need a secure cluster, and have a test of
 * their own.
 */
export const isExamplePage = (path: string): boolean =>
  /^(docs\/(?!runbooks\/).+|(client\/|examples\/|src\/raft\/)?README|README\.zh-CN)\.md$/.test(
    path,
  );

/**
 * Whether a page needs the toolchains of several languages.
 * test/interop/programs/language-guides.test.ts runs it.
 */
export const isLanguageGuide = (path: string): boolean => path === "docs/develop/clients.md";

/** Returns the page without its generated parts (scripts/codegen/reference-pages.ts). */
export const withoutGenerated = (markdown: string): string =>
  markdown.replaceAll(/<!-- generated: .*?<!-- end -->/gs, "");

/** Returns the files and commands of a page, except those in its generated parts. */
export function parsePage(markdown: string): readonly Block[] {
  return readMarkedCode(lexer(withoutGenerated(markdown))).flatMap((code) => {
    const { runBy } = code;
    return toBlocks(code).map((block) => (runBy === undefined ? block : { ...block, runBy }));
  });
}

/**
 * Returns the blocks of a page for the test that its marks `run by` name. A `PageShell` would skip
 * blocks with that mark.
 */
export const blocksOf = (markdown: string): readonly Block[] =>
  parsePage(markdown.replaceAll(/<!-- test: run by .*? -->/g, ""));

/** @throws {Error} for a mark that is unknown or has no block, and for a block that needs a mark */
export function readMarkedCode(page: readonly Token[]): readonly MarkedCode[] {
  const blocks: MarkedCode[] = [];
  let marks: string[] = [];
  const tokens = flatten(page).filter(({ type }) => type !== "space");
  for (let at = 0; at < tokens.length; at++) {
    const token = tokens[at] as Token;
    if (token.type === "html") {
      marks.push(...parseMarks(token.raw));
    } else if (token.type === "code") {
      const next = tokens[at + 1];
      const code = token as Tokens.Code;
      const isProgram = code.lang === "js" && next?.type === "code" && next["lang"] === "text";
      if (isProgram) at++;
      blocks.push(withMarks(isProgram ? toConsoleBlock(code, next as Tokens.Code) : code, marks));
      marks = [];
    } else if (marks.length > 0) {
      throw new Error(`no code block after the mark: ${marks.join(", ")}`);
    }
  }
  return blocks;
}

/** Replaces each list and quotation with the tokens that it contains. */
function flatten(tokens: readonly Token[]): readonly Token[] {
  return tokens.flatMap((token) => {
    if (token.type === "list") {
      return (token as Tokens.List).items.flatMap((item) => flatten(item.tokens));
    }
    return token.type === "blockquote" ? flatten(token.tokens ?? []) : [token];
  });
}

const parseMarks = (html: string): string[] =>
  [...html.matchAll(/<!--\s*test:\s*(.*?)\s*-->/gs)].map(([, mark = ""]) =>
    mark.replaceAll(/\s*\n\s*/g, " "),
  );

/** Returns a session that passes the program to Node on its standard input. */
function toConsoleBlock(program: Tokens.Code, output: Tokens.Code): Tokens.Code {
  const command = `$ node --input-type=module - <<'PROGRAM'\n${program.text}\nPROGRAM`;
  return { ...program, lang: "console", text: `${command}\n${output.text}` };
}

const MARK = /^(first .+|keeps running|any order|run by \S+|not run, .+)$/;

function withMarks({ lang = "", text }: Tokens.Code, marks: readonly string[]): MarkedCode {
  const unknown = marks.find((mark) => !MARK.test(mark));
  if (unknown !== undefined) throw new Error(`unknown mark: ${unknown}`);
  const after = (start: string): string[] =>
    marks.filter((mark) => mark.startsWith(start)).map((mark) => mark.slice(start.length));
  const [language, fileName] = lang.split(/\s+/);
  const isSession = language === "console";
  const [runBy] = after("run by ");
  const [reasonNotRun] = after("not run, ");
  if (!isSession && (fileName ?? runBy ?? reasonNotRun) === undefined) {
    throw new Error(
      `a block that is not a session needs a file name or a "not run" mark: ${firstLineOf(text)}`,
    );
  }
  return {
    isSession,
    fileName,
    text,
    first: after("first "),
    keepsRunning: marks.includes("keeps running"),
    order: marks.includes("any order") ? "any" : "same",
    runBy,
    reasonNotRun,
  };
}

function toBlocks(code: MarkedCode): readonly Block[] {
  const { text, order, fileName, reasonNotRun } = code;
  const first = code.first.map((command): Block => {
    return { kind: "command", command: `(${command}\n)`, output: "", until: "exit code 0", order };
  });
  if (reasonNotRun === undefined && code.isSession) {
    const commands = parseCommands(text).map((command, at, { length }): Block => {
      const until = code.keepsRunning && at === length - 1 ? "output begins" : "output matches";
      return { kind: "command", ...command, until, order };
    });
    return [...first, ...commands];
  }
  if (reasonNotRun === undefined && fileName !== undefined) {
    return [...first, { kind: "file", name: fileName, text: `${text}\n` }];
  }
  const reason = reasonNotRun ?? `${code.runBy} reads it`;
  return [...first, { kind: "not run", reason, firstLine: firstLineOf(text) }];
}

export const firstLineOf = (text: string): string => text.trim().split("\n")[0] ?? "";

interface CommandWithOutput {
  readonly command: string;
  readonly output: string;
}

function parseCommands(text: string): readonly CommandWithOutput[] {
  const commands: { command: string; output: string[]; isComplete: boolean }[] = [];
  for (const line of text.split("\n")) {
    const last = commands.at(-1);
    if (last !== undefined && !last.isComplete) {
      last.command += `\n${line}`;
      last.isComplete = isComplete(last.command);
    } else if (line.startsWith("$ ")) {
      const command = line.slice(2);
      commands.push({ command, output: [], isComplete: isComplete(command) });
    } else if (last === undefined) throw new Error(`a session must start with a command: ${line}`);
    else last.output.push(line);
  }
  return commands.map(({ command, output }) => ({ command, output: output.join("\n") }));
}

/** Whether a shell would run the command now, instead of waiting for more lines. */
function isComplete(command: string): boolean {
  if (command.endsWith("\\")) return false;
  const { status, stderr } = spawnSync("bash", ["-n"], { input: command, encoding: "utf8" });
  return status === 0 && stderr === "";
}

/** Values that differ between runs. */
const VARIABLE_VALUES: readonly (readonly [name: string, pattern: RegExp])[] = [
  ["<id>", /\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g],
  ["<snapshot>", /\b\d+-\d+-\d{13}\b/g],
  ["<time>", /\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?( ?(Z|[+-]\d\d:?\d\d))?/g],
  // Any server can win the election.
  ["<role>", /\b(leader  |follower)(?= )/g],
  ["<duration>", /(?<![\w.])\d+(\.\d+)?(µs|ms|s)\b/g],
  ["<number>", /(?<=(index"?:?|\b(term|size|id:|entries 1 to)) *)\d+\b/gi],
];

export interface ExpectedOutput {
  /** `…` stands for the rest of a line or, alone on a line, for any number of lines. */
  readonly expected: string;
  readonly order: LineOrder;
}

/**
 * Whether a command printed what the page shows. Values that vary (`VARIABLE_VALUES`) may differ.
 */
export function outputMatches(actual: string, { expected, order }: ExpectedOutput): boolean {
  const [left, right] = [actual, expected].map((text) => {
    const lines = replaceVariableValues(text.trimEnd()).split("\n");
    return (order === "any" ? lines.toSorted() : lines).map((line) => line.trimEnd()).join("\n");
  });
  return toPattern(right ?? "").test(`${left}\n`);
}

function replaceVariableValues(text: string): string {
  return VARIABLE_VALUES.reduce((rest, [name, pattern]) => rest.replaceAll(pattern, name), text);
}

function toPattern(expected: string): RegExp {
  const lines = expected.split("\n").map((line) => {
    if (line.trim() === "…") return "(?:.*\n)*";
    return `${line.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`).replaceAll("…", ".*")}\n`;
  });
  return new RegExp(`^${lines.join("")}$`);
}
