/**
 * YAML requires the continuation lines of a `[…]`, a `{…}` or a quoted string to be indented.
 * libyaml and SnakeYAML, which most apps use, don't check that, but our parser does.
 */
import { CST, Lexer } from "yaml";

interface Token {
  readonly type: CST.TokenType | null;
  readonly source: string;
  readonly offset: number;
  /** The number of brackets that are open after this token. */
  readonly depth: number;
}

/**
 * Returns the text with each such value on one line. Spaces replace its line breaks and comments,
 * so all offsets stay the same. A value that is never closed stays as it is.
 */
export function joinUnindentedLines(text: string): string {
  let joined = "";
  for (;;) {
    // The next key or dash sets the indentation again, so the lexer can restart after a value.
    const rest = text.slice(joined.length);
    const start = findUnclosedValue(rest);
    const line = start === undefined ? "" : joinFirstValue(rest.slice(start));
    if (line === "") return joined + rest;

    joined += rest.slice(0, start) + line;
  }
}

/** Returns the offset of the first value that the lexer ends before its closing character. */
function findUnclosedValue(text: string): number | undefined {
  let start = 0;
  for (const token of tokensOf(text)) {
    if (isUnclosed(token)) return start;
    if (token.depth === 0) start = token.offset + token.source.length;
  }
  return undefined;
}

/** Reads a value as a whole document, which needs no indentation. Returns "" if it has no end. */
function joinFirstValue(text: string): string {
  let line = "";
  for (const token of tokensOf(text)) {
    if (isUnclosed(token)) break;
    line += token.source.replaceAll(token.type === "comment" ? /./gs : /[\r\n]/g, " ");
    if (token.depth === 0 && line !== "") return line;
  }
  return "";
}

function isUnclosed({ type, source }: Token): boolean {
  // An escaped quote at the end of a line does not close the string.
  if (type === "double-quoted-scalar") {
    return !source.slice(1).replaceAll(/\\./gs, "").endsWith('"');
  }
  if (type === "single-quoted-scalar") return !source.slice(1).replaceAll("''", "").endsWith("'");
  return type === "flow-error-end";
}

function* tokensOf(text: string): Generator<Token> {
  let [offset, depth, isScalar] = [0, 0, false];
  for (const lexeme of new Lexer().lex(text)) {
    // The lexer announces each unquoted scalar with a marker, which is not part of the text.
    const type: Token["type"] = isScalar ? null : CST.tokenType(lexeme);
    isScalar = type === "scalar";
    const source = isScalar || type === "doc-mode" || type === "flow-error-end" ? "" : lexeme;

    if (type === "flow-seq-start" || type === "flow-map-start") depth += 1;
    if (type === "flow-seq-end" || type === "flow-map-end") depth -= 1;
    yield { type, source, offset, depth };
    offset += source.length;
  }
}
