/**
 * YAML requires the further lines of a `[…]`, a `{…}` or a quoted string to be indented. libyaml
 * and SnakeYAML, which most apps use, don't check that, but our parser does.
 */
import { CST, Lexer } from "yaml";

/** Each value costs a pass over the text, so the parser gets any further ones as they are. */
const PASS_COUNT = 100;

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
export function joinUnindentedLines(given: string): string {
  let text = given;
  for (let pass = 0; pass < PASS_COUNT; pass += 1) {
    const start = findUnclosedValue(text);
    if (start === undefined) return text;

    const line = joinFirstValue(text.slice(start));
    if (text.startsWith(line, start)) return text;
    text = text.slice(0, start) + line + text.slice(start + line.length);
  }
  return text;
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
  if (type?.endsWith("quoted-scalar")) return source.length < 2 || source.at(-1) !== source[0];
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
