/**
 * Parses HCL documents that begin with a brace. HCL 1 reads them as JSON, but accepts more than
 * JSON:
 *
 * - A repeated key adds a value like a repeated block, so a policy may have two rules for one name.
 * - It may have trailing commas.
 * - Strings have the escapes of HCL.
 *
 * HCL also ends an object at any token that is not a comma, and the document with its first object.
 * Stored policies may depend on that, so the parser does the same, and returns the place as a
 * fault.
 */
import { invalidConfig, messageOf, type RollcallError } from "../../errors/index.ts";
import { numberValue, unquote } from "./literal.ts";
import {
  illegalCharacter,
  mergeRepeated,
  NESTING_MAX,
  NULL,
  type LenientDocument,
  type MapValue,
  type OnRepeatedKey,
  type Value,
} from "./value.ts";

/** Matches the next token, and captures a punctuation mark, a string, a number or a word. */
const TOKEN =
  /[ \t\r\n]*(?:([{}[\]:,])|("[^"\\\n]*(?:\\[^\n][^"\\\n]*)*")|(-?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d*)?)|(true|false|null)(?!\w)|$)/y;

const SPACE = /[ \t\r\n]*/y;

type TokenType =
  | "{"
  | "}"
  | "["
  | "]"
  | ":"
  | ","
  | "STRING"
  | "NUMBER"
  | "WORD"
  | "EOF"
  | "ILLEGAL";

/**
 * Parses an HCL document in JSON syntax into its top-level map.
 *
 * @throws {RollcallError} `config/invalid`, with the text of HCL's parser
 */
export function parseHclJson(text: string, onRepeatedKey?: OnRepeatedKey): LenientDocument {
  return new Parser(text, onRepeatedKey).document();
}

/** The document ended before a value. HCL accepts this as a regular end, except in a list. */
class EndOfFile extends Error {}

class Parser {
  readonly #source: string;
  readonly #onRepeatedKey: OnRepeatedKey | undefined;
  #offset = 0;
  #depth = 0;
  #type: TokenType = "EOF";
  #text = "";
  #fault: string | undefined = undefined;

  constructor(source: string, onRepeatedKey: OnRepeatedKey | undefined) {
    this.#onRepeatedKey = onRepeatedKey;
    this.#source = source;
  }

  document(): LenientDocument {
    this.#scan();
    const document = this.#object();
    const rest = this.#skipSpace();
    if (rest < this.#source.length) {
      this.#noteFault(rest, "the document has ended, so the rest would be ignored");
    }
    return { document, fault: this.#fault };
  }

  /**
   * Parses an object whose opening brace has been read. As in HCL, any problem at a closing brace
   * counts as the end of the object.
   */
  #object(): MapValue {
    this.#enter();
    const entries = new Map<string, Value>();
    try {
      while (this.#item(entries) && this.#scan() === ",");
      if (this.#type !== "}" && this.#type !== "EOF") {
        this.#noteFault(this.#tokenStart(), "expected ',' or '}', so the rest would be ignored");
      }
    } catch (error) {
      if (this.#type === "}") {
        this.#noteFault(this.#tokenStart(), "the key before this '}' has no complete value");
      } else if (!(error instanceof EndOfFile)) throw error;
    }
    if (this.#type === "EOF") {
      this.#noteFault(this.#offset, "the document ends without its closing '}'");
    }
    this.#depth--;
    return { kind: "map", entries };
  }

  /** Parses a key and its value. Returns false at the end of the object. */
  #item(into: Map<string, Value>): boolean {
    const start = this.#skipSpace();
    const keys: string[] = [];
    while (this.#scan() === "STRING") keys.push(this.#string());
    if (this.#type === "EOF" || (this.#type === "}" && keys.length === 0)) return false;
    if (this.#type !== ":" || keys.length === 0) {
      throw this.#failure(`expected: STRING got: ${this.#describeToken()}`);
    }
    const [name = "", ...labels] = keys;
    const value = labels.reduceRight<Value>(
      (inner, label) => ({
        kind: "list",
        from: "blocks",
        items: [{ kind: "map", entries: new Map([[label, inner]]) }],
      }),
      this.#value(),
    );
    const merged = mergeRepeated(into.get(name), value) ?? value;
    try {
      if (merged === value && into.has(name)) this.#onRepeatedKey?.(name);
    } catch (error) {
      throw this.#illegal(messageOf(error), start);
    }
    into.set(name, merged);
    return true;
  }

  #value(): Value {
    const type = this.#scan();
    const scalar = this.#scalar(type);
    if (scalar !== undefined) return scalar;
    if (type === "{") return { kind: "list", from: "blocks", items: [this.#object()] };
    if (type === "[") return this.#list();
    if (type === "EOF") throw new EndOfFile();
    throw this.#failure(`Expected object value, got unknown token: ${this.#describeToken()}`);
  }

  /**
   * Parses a list whose opening bracket has been read. A list of objects is the same as repeated
   * blocks.
   */
  #list(): Value {
    this.#enter();
    const items: Value[] = [];
    for (let type = this.#scan(); type !== "]"; type = this.#scan()) {
      if (type === ",") continue;
      const scalar = this.#scalar(type);
      if (scalar !== undefined && scalar !== NULL) items.push(scalar);
      else if (type === "{") items.push(this.#object());
      else if (type === "[") items.push(this.#list());
      else throw this.#failure(`unexpected token while parsing list: ${this.#describeToken()}`);
    }
    this.#depth--;
    const onlyObjects = items.length > 0 && items.every((item) => item.kind === "map");
    return { kind: "list", from: onlyObjects ? "blocks" : "brackets", items };
  }

  #scalar(type: TokenType): Value | undefined {
    if (type === "STRING") return { kind: "string", value: this.#string() };
    if (type === "NUMBER") return this.#number();
    if (type !== "WORD") return undefined;
    return this.#text === "null" ? NULL : { kind: "bool", value: this.#text === "true" };
  }

  #string(): string {
    const quoted = this.#text;
    if (!quoted.includes("\\")) return quoted.slice(1, -1);
    // JSON has no `${ … }`, but 3.0.0 accepted any escape inside one, and may have stored it.
    const text = unquote(quoted, false) ?? unquote(quoted);
    if (text === undefined) throw this.#illegal("illegal char escape");
    return text;
  }

  #number(): Value {
    const isFloat = /[.eE]/.test(this.#text);
    if (isFloat) return { kind: "float", value: Number.parseFloat(this.#text), text: this.#text };
    if (/^-?0\d/.test(this.#text)) throw this.#illegal("numbers cannot start with 0");
    const value = numberValue(this.#text, "int");
    if (typeof value === "string") throw invalidConfig(value);
    return value;
  }

  #scan(): TokenType {
    TOKEN.lastIndex = this.#offset;
    const match = TOKEN.exec(this.#source);
    if (match === null) {
      const at = this.#skipSpace();
      throw this.#illegal(illegalCharacter(this.#source.codePointAt(at) ?? 0), at);
    }
    this.#offset = TOKEN.lastIndex;
    const [, mark, string, number, word] = match;
    this.#text = mark ?? string ?? number ?? word ?? "";
    if (mark !== undefined) this.#type = mark as TokenType;
    else if (string !== undefined) this.#type = "STRING";
    else if (number !== undefined) this.#type = "NUMBER";
    else this.#type = word === undefined ? "EOF" : "WORD";
    return this.#type;
  }

  /** Returns the offset of the next token. */
  #skipSpace(): number {
    SPACE.lastIndex = this.#offset;
    SPACE.test(this.#source);
    return SPACE.lastIndex;
  }

  #tokenStart(): number {
    return this.#offset - this.#text.length;
  }

  #describeToken(): string {
    return this.#text === "" ? this.#type : this.#text;
  }

  #enter(): void {
    this.#depth++;
    if (this.#depth > NESTING_MAX) throw this.#illegal(`nested deeper than ${NESTING_MAX} levels`);
  }

  /** Returns an error that #object does not accept as the end of an object. */
  #illegal(reason: string, offset = this.#offset): RollcallError {
    this.#type = "ILLEGAL";
    return this.#failure(reason, offset);
  }

  #failure(reason: string, offset = this.#offset): RollcallError {
    return invalidConfig(this.#withPosition(offset, reason));
  }

  #noteFault(offset: number, reason: string): void {
    this.#fault ??= this.#withPosition(offset, reason);
  }

  #withPosition(offset: number, reason: string): string {
    const lines = this.#source.slice(0, offset).split("\n");
    const column = (lines.at(-1) ?? "").length + 1;
    return `At ${lines.length}:${column}: ${reason}`;
  }
}
