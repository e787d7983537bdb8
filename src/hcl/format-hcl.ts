/**
 * Formats HCL documents like `hclfmt`: two spaces of indentation, a blank line between blocks, and
 * aligned values of consecutive lines.
 */
import { invalidConfig } from "../errors/index.ts";
import { parseHcl } from "./parse-hcl.ts";
import { HclScanner, type Token } from "./scan.ts";
import { DOCUMENT_MAX_CHARS } from "./value.ts";

/** An item, or a group of comments that belongs to no item. */
interface Entry {
  /** Comments on the lines directly above. */
  readonly comments: readonly string[];
  /** The assignment or block of this entry. Absent for a group of comments. */
  readonly item?: {
    readonly keys: string;
    readonly hasAssign: boolean;
    readonly value: string;
    /** Whether the value is after a `=` and has one line: such values are aligned. */
    readonly isScalar: boolean;
  };
  readonly startLine: number;
  readonly endLine: number;
  /** The comment at the end of the last line. */
  readonly lineComment?: string | undefined;
}

/**
 * Formats an HCL document, and can rename its items.
 *
 * @param renameKey returns the new name of an item, for example `key_prefix` for `key`
 * @throws {RollcallError} `config/invalid`, if the document is invalid or the result too long
 */
export function formatHcl(text: string, renameKey: (key: string) => string): string {
  parseHcl(text);
  return new Formatter(text, renameKey).document();
}

class Formatter {
  readonly #scanner: HclScanner;
  readonly #renameKey: (key: string) => string;
  #token: Token;
  /** Comments that have been read, but do not belong to an entry yet. */
  #comments: Token[] = [];
  #lastLine = 0;
  #formattedChars = 0;

  constructor(text: string, renameKey: (key: string) => string) {
    this.#scanner = new HclScanner(text);
    this.#renameKey = renameKey;
    this.#token = this.#scanner.scan();
    this.#skipComments();
  }

  document(): string {
    const entries = this.#entries("");
    const text = entries.map((entry) => this.#format([entry], "")).join("\n\n");
    return entries.at(-1)?.item === undefined && entries.length > 0 ? `${text}\n` : text;
  }

  #entries(indent: string): Entry[] {
    const entries: Entry[] = [];
    while (this.#token.type !== "EOF" && this.#token.type !== "RBRACE") {
      const startLine = this.#token.position.line;
      const groups = this.#takeComments();
      const above = groups.at(-1)?.endLine === startLine - 1 ? groups.pop() : undefined;
      for (const group of groups) entries.push(group);
      const item = this.#item(indent);
      const endLine = this.#lastLine;
      const isLineComment = this.#hasLineComment(endLine);
      const lineComment = isLineComment ? this.#comments.shift()?.text : undefined;
      entries.push({ comments: above?.comments ?? [], item, startLine, endLine, lineComment });
      if (this.#token.type === "COMMA") this.#next();
    }
    for (const comment of this.#takeComments()) entries.push(comment);
    return entries;
  }

  /** Whether the next comment is on the given line, and nothing follows it there. */
  #hasLineComment(line: number): boolean {
    const [next, afterNext] = this.#comments;
    const { type, position } = this.#token;
    const isLast = afterNext?.position.line !== line && (type === "EOF" || position.line > line);
    return next?.position.line === line && isLast;
  }

  #item(indent: string): NonNullable<Entry["item"]> {
    const keys: string[] = [];
    while (this.#token.type === "IDENT" || this.#token.type === "STRING") keys.push(this.#take());
    keys[0] = this.#renameKey(keys[0] ?? "");
    const hasAssign = this.#token.type === "ASSIGN";
    if (hasAssign) this.#next();
    const value = this.#value(indent);
    return { keys: keys.join(" "), hasAssign, value, isScalar: hasAssign && !value.includes("\n") };
  }

  #value(indent: string): string {
    if (this.#token.type === "LBRACE") return this.#object(indent);
    if (this.#token.type === "LBRACK") return this.#list(indent);
    return this.#take();
  }

  #object(indent: string): string {
    this.#next();
    const inner = `${indent}  `;
    const entries = this.#entries(inner);
    this.#next();
    if (entries.length === 0) return "{}";
    const groups = alignedGroups(entries).map((group) => this.#format(group, inner));
    return `{\n${groups.join("\n\n")}\n${indent}}`;
  }

  #list(indent: string): string {
    const { line } = this.#token.position;
    this.#next();
    const inner = `${indent}  `;
    const items: string[] = [];
    let hasSeveralLines = false;
    while (this.#token.type !== "RBRACK" && this.#token.type !== "EOF") {
      hasSeveralLines ||= this.#token.position.line !== line || this.#token.type === "LBRACE";
      if (this.#token.type === "COMMA") this.#next();
      else items.push(this.#value(inner));
    }
    this.#next();
    this.#count(items.reduce((sum, item) => sum + inner.length + item.length, 0));
    if (!hasSeveralLines) return `[${items.join(", ")}]`;
    return `[\n${items.map((item) => `${inner}${item},\n`).join("")}${indent}]`;
  }

  #format(group: readonly Entry[], indent: string): string {
    const keyWidth = group.reduce((width, { item }) => Math.max(width, item?.keys.length ?? 0), 0);
    const valueWidth = group.reduce(
      (width, { item }) => Math.max(width, item?.value.length ?? 0),
      0,
    );
    const lineCount = group.reduce((count, { comments }) => count + 1 + comments.length, 0);
    this.#count(lineCount * indent.length + group.length * (keyWidth + valueWidth));
    return group
      .flatMap(({ comments, item, lineComment }) => {
        if (item === undefined) return comments;
        const { keys, hasAssign, value, isScalar } = item;
        const start = `${isScalar ? keys.padEnd(keyWidth) : keys}${hasAssign ? " =" : ""} `;
        const end =
          lineComment === undefined
            ? value
            : `${value.padEnd(isScalar ? valueWidth : 0)} ${lineComment}`;
        return [...comments, start + end];
      })
      .map((line) => indent + line)
      .join("\n");
  }

  /**
   * Counts all nesting levels together, since each copies the text of the inner ones. Alignment can
   * multiply the length too.
   *
   * @throws {RollcallError} `config/invalid`
   */
  #count(moreChars: number): void {
    this.#formattedChars += moreChars;
    if (this.#formattedChars <= DOCUMENT_MAX_CHARS) return;
    throw invalidConfig("the formatted text would be too long");
  }

  /** Returns the text of the token, and goes to the next one. */
  #take(): string {
    const text = this.#token.text.trimEnd();
    this.#next();
    return text;
  }

  #next(): void {
    this.#lastLine = endLineOf(this.#token);
    this.#token = this.#scanner.scan();
    this.#skipComments();
  }

  #skipComments(): void {
    while (this.#token.type === "COMMENT") {
      this.#comments.push(this.#token);
      this.#token = this.#scanner.scan();
    }
  }

  /** Returns the comments since the last entry. Those on consecutive lines form a group. */
  #takeComments(): Entry[] {
    const groups: { comments: string[]; startLine: number; endLine: number }[] = [];
    for (const token of this.#comments) {
      const last = groups.at(-1);
      const endLine = endLineOf(token);
      if (last !== undefined && last.endLine === token.position.line - 1) {
        last.comments.push(token.text);
        last.endLine = endLine;
      } else groups.push({ comments: [token.text], startLine: token.position.line, endLine });
    }
    this.#comments = [];
    return groups;
  }
}

function endLineOf({ position, text }: Token): number {
  return position.line + text.trimEnd().split("\n").length - 1;
}

/** Groups items with values on consecutive lines. */
function alignedGroups(entries: readonly Entry[]): Entry[][] {
  const groups: Entry[][] = [];
  for (const entry of entries) {
    const last = groups.at(-1)?.at(-1);
    const isAligned =
      last?.item?.isScalar === true &&
      entry.item?.isScalar === true &&
      entry.comments.length === 0 &&
      entry.startLine === last.endLine + 1;
    if (isAligned) groups.at(-1)?.push(entry);
    else groups.push([entry]);
  }
  return groups;
}
