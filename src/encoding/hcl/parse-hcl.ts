/**
 * Parses HCL 1 like Consul 1.16, with the same error texts.
 *
 *     document ▶ item*                item  ▶ key+ ("=" value | object) ","?
 *     object   ▶ "{" item* "}"        value ▶ literal | object | "[" value,* "]"
 *
 * An object is a list with one map. Repeated blocks add maps to this list. A label (`service "web"
 * { }`) becomes a map that contains the object.
 */
import { invalidConfig, messageOf, RollcallError } from "../../errors/index.ts";
import { HclScanner, type Token, type TokenType } from "./scan.ts";
import { heredocText, numberValue, unquote } from "./literal.ts";
import { parseHclJson } from "./parse-hcl-json.ts";
import {
  DOCUMENT_MAX_CHARS,
  formatPosition,
  mergeRepeated,
  NESTING_MAX,
  NULL,
  type LenientDocument,
  type ListValue,
  type MapValue,
  type OnRepeatedKey,
  type Position,
  type Value,
} from "./value.ts";

/**
 * Parses an HCL document that a person has written.
 *
 * @returns the top-level map
 * @throws {RollcallError} `config/invalid`: `At 1:7: …`, also for text that Consul would ignore or
 *   misread
 */
export function parseHcl(text: string, onRepeatedKey?: OnRepeatedKey): MapValue {
  const { document, fault } = parseStoredHcl(text, onRepeatedKey);
  if (fault !== undefined) throw invalidConfig(fault);
  return document;
}

/**
 * Parses a document that Consul or an earlier release may have accepted, with the meaning that it
 * had there.
 *
 * @throws {RollcallError} `config/invalid`: `At 1:7: …`
 */
export function parseStoredHcl(text: string, onRepeatedKey?: OnRepeatedKey): LenientDocument {
  if (text.length > DOCUMENT_MAX_CHARS) {
    throw invalidConfig(`document is longer than ${DOCUMENT_MAX_CHARS} characters`);
  }
  if (/^\s*\{/.test(text)) return parseHclJson(text, onRepeatedKey);
  return new Parser(text, onRepeatedKey).document();
}

/** The document ended before an item or a value. HCL accepts this as a regular end. */
class EndOfFile extends Error {}

class Parser {
  readonly #scanner: HclScanner;
  readonly #onRepeatedKey: OnRepeatedKey | undefined;
  #token: Token = { type: "EOF", text: "", position: { line: 1, column: 1 } };
  #pushedBack = false;
  #depth = 0;
  /**
   * The error of an invalid number. It is reported only if the rest of the document is valid, like
   * in Consul.
   */
  #numberError: string | undefined = undefined;
  #fault: string | undefined = undefined;

  constructor(text: string, onRepeatedKey: OnRepeatedKey | undefined) {
    this.#onRepeatedKey = onRepeatedKey;
    this.#scanner = new HclScanner(text);
  }

  document(): LenientDocument {
    try {
      const items = this.#items("document");
      this.#reportScanError();
      if (this.#numberError !== undefined) {
        throw invalidConfig(this.#numberError);
      }
      return { document: items, fault: this.#fault };
    } catch (error) {
      this.#reportScanError();
      throw error;
    }
  }

  #items(inside: "document" | "object"): MapValue {
    const entries = new Map<string, Value>();
    for (;;) {
      if (inside === "object") {
        const ahead = this.#scan();
        this.#pushedBack = true;
        if (ahead.type === "RBRACE") break;
      }
      try {
        this.#item(entries);
      } catch (error) {
        if (error instanceof EndOfFile) break;
        throw error;
      }
      if (this.#scan().type !== "COMMA") this.#pushedBack = true;
    }
    return { kind: "map", entries };
  }

  #item(into: Map<string, Value>): void {
    const keys = this.#keys();
    const { type, position } = this.#token;
    if (type !== "ASSIGN" && type !== "LBRACE") {
      const path = keys.map((key) => key.text).join(" ");
      throw parseError(
        position,
        `key '${path}' expected start of object ('{') or assignment ('=')`,
      );
    }
    const start = keys[0] ?? this.#token;
    if (type === "ASSIGN" && this.#scan().type === "EOF") {
      this.#noteFault(start.position, `the key ${JSON.stringify(start.text)} has no value`);
      throw new EndOfFile();
    }
    const value = type === "ASSIGN" ? this.#value(this.#token) : this.#object();
    const [first, ...labels] = keys.map((key) => this.#keyText(key));
    const labeled = labels.reduceRight<Value>(
      (inner, label) => blocks({ kind: "map", entries: new Map([[label, inner]]) }),
      value,
    );
    const name = first ?? "";
    const merged = mergeRepeated(into.get(name), labeled);
    if (merged === undefined) {
      throw parseError(position, "key has both a single value and an object or a list");
    }
    try {
      if (merged === labeled && into.has(name)) this.#onRepeatedKey?.(name);
    } catch (error) {
      throw parseError(start.position, messageOf(error));
    }
    into.set(name, merged);
  }

  #keys(): Token[] {
    const keys: Token[] = [];
    for (;;) {
      const token = this.#scan();
      const { type } = token;
      if (type === "IDENT" || type === "STRING") {
        keys.push(token);
        continue;
      }
      if (keys.length > 0) {
        if (type === "EOF" || type === "LBRACE" || type === "RBRACE") return keys;
        if (type === "ASSIGN" && keys.length === 1) return keys;
      } else if (type === "EOF") throw new EndOfFile();
      throw parseError(token.position, keyProblem(type, keys.length));
    }
  }

  #keyText(token: Token): string {
    return token.type === "STRING" ? this.#stringText(token.text, token.position) : token.text;
  }

  #value(token: Token): Value {
    const literal = this.#literal(token);
    if (literal !== undefined) return literal;
    if (token.type === "LBRACE") return this.#object();
    if (token.type === "LBRACK") return this.#list();
    const { line, column } = token.position;
    throw parseError(
      token.position,
      `Unknown token: ${line}:${column} ${token.type} ${token.text}`,
    );
  }

  /**
   * Converts a token into a literal value.
   *
   * @returns undefined if the token is not a literal
   */
  #literal({ type, text, position }: Token): Value | undefined {
    if (type === "BOOL") return { kind: "bool", value: text === "true" };
    if (type === "STRING") return { kind: "string", value: this.#stringText(text, position) };
    if (type === "HEREDOC") return { kind: "string", value: heredocText(text) };
    if (type !== "NUMBER" && type !== "FLOAT") return undefined;
    if (type === "NUMBER" && /^-?0\d/.test(text)) {
      const remedy = "Remove the zero, or put the value in quotes if it is text";
      this.#noteFault(position, `${text} has a leading zero, which makes it octal. ${remedy}`);
    }
    const value = numberValue(text, type === "FLOAT" ? "float" : "int");
    if (typeof value !== "string") return value;
    this.#numberError ??= value;
    return NULL;
  }

  /** Returns an empty text if the scanner found an error, which is reported later. */
  #stringText(quoted: string, position: Position): string {
    const text = unquote(quoted);
    if (text !== undefined) return text;
    if (this.#scanner.error === undefined) throw parseError(position, "illegal char escape");
    return "";
  }

  #object(): ListValue {
    this.#enter();
    const items = this.#items("object");
    const closing = this.#scan();
    if (closing.type !== "RBRACE") {
      throw parseError(closing.position, `object expected closing RBRACE got: ${closing.type}`);
    }
    this.#depth--;
    return blocks(items);
  }

  #list(): Value {
    this.#enter();
    const items: Value[] = [];
    let needsComma = false;
    for (;;) {
      const token = this.#scan();
      if (needsComma && token.type !== "COMMA" && token.type !== "RBRACK") {
        throw parseError(
          token.position,
          `error parsing list, expected comma or list end, got: ${token.type}`,
        );
      }
      needsComma = token.type !== "COMMA" && token.type !== "LBRACK";
      if (token.type === "COMMA") continue;
      if (token.type === "RBRACK") {
        this.#depth--;
        return { kind: "list", items, from: "brackets" };
      }
      for (const item of this.#listItems(token)) items.push(item);
    }
  }

  #listItems(token: Token): readonly Value[] {
    const literal = this.#literal(token);
    if (literal !== undefined) return [literal];
    if (token.type === "LBRACE") return this.#withListContext("object", () => this.#object()).items;
    if (token.type === "LBRACK") return [this.#withListContext("list", () => this.#list())];
    throw parseError(token.position, `unexpected token while parsing list: ${token.type}`);
  }

  /** Adds the position of the list item to an error, like Consul. */
  #withListContext<T>(kind: "object" | "list", parse: () => T): T {
    const { position } = this.#token;
    const context = `error while trying to parse ${kind} within list`;
    try {
      return parse();
    } catch (error) {
      // Add the context only once. Otherwise the error text grows with the square of the depth.
      if (!(error instanceof RollcallError) || error.message.includes(context)) throw error;
      throw parseError(position, `${context}: ${error.message}`);
    }
  }

  #enter(): void {
    this.#depth++;
    if (this.#depth > NESTING_MAX) {
      throw parseError(this.#token.position, `nested deeper than ${NESTING_MAX} levels`);
    }
  }

  #scan(): Token {
    if (this.#pushedBack) {
      this.#pushedBack = false;
      return this.#token;
    }
    for (;;) {
      this.#token = this.#scanner.scan();
      const { type, text, position } = this.#token;
      if (type !== "COMMENT") return this.#token;
      if (!text.startsWith("/*") && text.trimEnd().includes("\r")) {
        const reason = "this comment hides the next line, because its line ends with only CR";
        this.#noteFault(position, `${reason}. Save the file with LF or CRLF line endings`);
      }
    }
  }

  #noteFault(position: Position, reason: string): void {
    this.#fault ??= `${formatPosition(position)}: ${reason}`;
  }

  #reportScanError(): void {
    const { error } = this.#scanner;
    if (error !== undefined) throw parseError(error.position, error.message);
  }
}

const blocks = (map: MapValue): ListValue => ({ kind: "list", items: [map], from: "blocks" });

function keyProblem(found: TokenType, keyCount: number): string {
  if (found === "ASSIGN") {
    return keyCount === 0 ? "no object keys found!" : "nested object expected: LBRACE got: ASSIGN";
  }
  if (found === "LBRACE") return "expected: IDENT | STRING got: LBRACE";
  if (found === "ILLEGAL") return "illegal character";
  return `expected: IDENT | STRING | ASSIGN | LBRACE got: ${found}`;
}

function parseError(position: Position, text: string): RollcallError {
  return invalidConfig(`${formatPosition(position)}: ${text}`);
}
