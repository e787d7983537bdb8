/**
 * The interpolation language of prepared query templates (hashicorp/hil): texts with `${…}`, parsed once and rendered for
 * each name.
 *
 *     text    = { plain | "$$" | "${" chain "}" }
 *     chain   = operand { ( "+" | "-" | "*" | "/" | "%" ) operand }      evaluated from the left, without operator precedence
 *     operand = "-" operand | number | string { string } | name | name "[" chain "]" | name "(" [ chains ] ")"
 *             | "(" chain ")"
 *     string  = '"' text '"', with \" \\ and \n
 *
 * The version in Consul 1.8 has no comparisons and no conditions. Values and arithmetic are in template-value.ts.
 */
import { refused, type RollcallError } from "../../errors/index.ts";
import { LimitError } from "../../limits/index.ts";
import {
  calculate,
  convert,
  parseInteger,
  textOf,
  type Operator,
  type Value,
} from "./template-value.ts";

export interface Scope {
  readonly variables: Readonly<Record<string, string>>;
  /** Functions with one integer argument. */
  readonly functions: Readonly<Record<string, (argument: number) => string>>;
  /** Characters that all expressions may still produce together, also those of nested texts. */
  charsLeft: number;
}
export type TextTemplate = readonly Part[];

type Part = string | Expression;
interface Position {
  readonly line: number;
  readonly column: number;
}
type Expression = Readonly<{ at: Position }> &
  (
    | Readonly<{ kind: "number"; value: Value }>
    | Readonly<{ kind: "text"; parts: TextTemplate }>
    | Readonly<{ kind: "variable"; name: string }>
    | Readonly<{ kind: "index"; name: string; index: Expression }>
    | Readonly<{ kind: "call"; name: string; args: readonly Expression[] }>
    | Readonly<{ kind: "arithmetic"; first: Expression; steps: readonly Step[] }>
  );

type Step = Readonly<{ operator: Operator; operand: Expression }>;

/** Limits the recursion of the parser and the evaluation. */
const DEPTH_MAX = 50;

/** @throws {RollcallError} `request/refused`, `parse error: syntax error` */
export function parseTemplate(text: string): TextTemplate {
  // HIL renders "$" as an empty text, but keeps a "$" at the end of a longer text.
  if (text === "$") return [];
  return new Parser(text).parse();
}

/**
 * @throws {RollcallError} `request/refused` for a name that is not in the scope, for an invalid number, and for a text that is too
 *   long
 */
export function renderTemplate(template: TextTemplate, scope: Scope): string {
  let text = "";
  for (const part of template) {
    const rendered = typeof part === "string" ? part : textOf(evaluate(part, scope));
    scope.charsLeft -= rendered.length;
    if (scope.charsLeft < 0)
      throw new LimitError("query_template_size", "Rendered query is too large");
    text += rendered;
  }
  return text;
}

const at = ({ line, column }: Position): string => `${line}:${column}`;
const positionText = ({ line, column }: Position): string => `At column ${column}, line ${line}`;

function evaluate(expression: Expression, scope: Scope): Value {
  switch (expression.kind) {
    case "number":
      return expression.value;
    case "text":
      return { kind: "text", value: renderTemplate(expression.parts, scope) };
    case "variable": {
      const { name } = expression;
      const value = Object.hasOwn(scope.variables, name) ? scope.variables[name] : undefined;
      if (value === undefined)
        throw refused(`${at(expression.at)}: unknown variable accessed: ${name}`);
      return { kind: "text", value };
    }
    case "index": {
      evaluate(expression.index, scope);
      const error = Object.hasOwn(scope.variables, expression.name)
        ? "invalid index operation into non-indexable type: TypeString"
        : `unknown variable accessed: ${expression.name}`;
      throw refused(`${positionText(expression.at)}: ${error}`);
    }
    case "call":
      return call(expression, scope);
    case "arithmetic": {
      let value = evaluate(expression.first, scope);
      for (const { operator, operand } of expression.steps) {
        value = calculate(operator, value, evaluate(operand, scope), positionText(expression.at));
      }
      return value;
    }
  }
}

function call(
  { name, args, at: position }: Extract<Expression, { kind: "call" }>,
  scope: Scope,
): Value {
  const values = args.map((arg) => evaluate(arg, scope));
  const callee = Object.hasOwn(scope.functions, name) ? scope.functions[name] : undefined;
  if (callee === undefined) throw refused(`${at(position)}: unknown function called: ${name}`);
  const [argument] = values;
  if (argument === undefined || values.length > 1) {
    throw refused(`${at(position)}: ${name}: expected 1 arguments, got ${values.length}`);
  }
  return { kind: "text", value: callee(Number(convert(argument, "int").value)) };
}

const OPERATORS: readonly Operator[] = ["+", "-", "*", "/", "%"];
const BLANK = /\s*/y;
const FLOAT = /^[0-9]+\.[0-9]*$/;

class Parser {
  readonly #text: string;
  #at = 0;
  #depth = 0;
  #line = 1;
  #lineStart = 0;
  #lineEnd: number;

  constructor(text: string) {
    this.#text = text;
    this.#lineEnd = this.#endOfLine(0);
  }

  parse(): TextTemplate {
    return this.#parseParts(undefined);
  }

  /** @param end the quote that ends a string, which is consumed; undefined for the whole text */
  #parseParts(end: '"' | undefined): TextTemplate {
    const parts: Part[] = [];
    // A text that grows by `+=` keeps 32 bytes for each character.
    let plain: string[] = [];
    for (;;) {
      const character = this.#text[this.#at];
      const following = this.#text[this.#at + 1];
      if (character === undefined) {
        if (end !== undefined) throw syntaxError();
        break;
      }
      if (character === end) {
        this.#at += 1;
        break;
      }
      if (character === "$" && following === "{") {
        if (plain.length > 0) parts.push(plain.join(""));
        plain = [];
        this.#at += 2;
        parts.push(this.#parseNested(() => this.#parseChain()));
        if (!this.#consume("}")) throw syntaxError();
      } else if (character === "$") {
        plain.push("$");
        this.#at += following === "$" ? 2 : 1;
      } else if (
        end !== undefined &&
        character === "\\" &&
        following !== undefined &&
        '"\\n'.includes(following)
      ) {
        plain.push(following === "n" ? "\n" : following);
        this.#at += 2;
      } else {
        plain.push(character);
        this.#at += 1;
      }
    }
    if (plain.length > 0) parts.push(plain.join(""));
    return parts;
  }

  #parseChain(): Expression {
    const first = this.#parseOperand();
    const steps: Step[] = [];
    for (;;) {
      const operator = OPERATORS.find((one) => this.#consume(one));
      if (operator === undefined) break;
      steps.push({ operator, operand: this.#parseOperand() });
    }
    return steps.length === 0 ? first : { kind: "arithmetic", first, steps, at: first.at };
  }

  #parseOperand(): Expression {
    this.#match(BLANK);
    const position = this.#position();
    if (!this.#consume("-")) return this.#parsePrimary();
    const operand = this.#parseNested(() => this.#parseOperand());
    const first: Expression = { kind: "number", value: { kind: "int", value: 0n }, at: position };
    return { kind: "arithmetic", first, steps: [{ operator: "-", operand }], at: position };
  }

  #parsePrimary(): Expression {
    this.#match(BLANK);
    const position = this.#position();
    if (this.#consume("(")) {
      const inner = this.#parseNested(() => this.#parseChain());
      if (!this.#consume(")")) throw syntaxError();
      return inner;
    }
    if (this.#consume('"')) {
      const strings = [this.#parseNested(() => this.#parseParts('"'))];
      while (this.#consume('"')) strings.push(this.#parseNested(() => this.#parseParts('"')));
      return { kind: "text", parts: strings.flat(), at: position };
    }
    // Also matches invalid numbers, so that they are reported.
    const number = this.#match(/[0-9][\p{L}\p{N}_.]*/uy);
    if (number !== undefined) return { kind: "number", value: numberValue(number), at: position };
    const name = this.#match(/[\p{L}_.*][\p{L}\p{N}_.*-]*/uy);
    // A binary operator without a left operand.
    if (name === undefined || name === "*") throw syntaxError();
    if (this.#consume("(")) return { kind: "call", name, args: this.#parseArgs(), at: position };
    if (!this.#consume("[")) return { kind: "variable", name, at: position };
    const index = this.#parseNested(() => this.#parseChain());
    if (!this.#consume("]")) throw syntaxError();
    return { kind: "index", name, index, at: position };
  }

  #parseArgs(): readonly Expression[] {
    const args: Expression[] = [];
    if (this.#consume(")")) return args;
    do args.push(this.#parseNested(() => this.#parseChain()));
    while (this.#consume(","));
    if (!this.#consume(")")) throw syntaxError();
    return args;
  }

  #parseNested<T>(parse: () => T): T {
    if (this.#depth === DEPTH_MAX)
      throw new LimitError("query_template_size", "parse error: syntax is nested too deeply");
    this.#depth += 1;
    const parsed = parse();
    this.#depth -= 1;
    return parsed;
  }

  #consume(character: string): boolean {
    this.#match(BLANK);
    if (this.#text[this.#at] !== character) return false;
    this.#at += 1;
    return true;
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    if (found === undefined) return undefined;
    this.#at += found.length;
    return found;
  }

  /** Line and column start at 1. The parser never goes back, so the line start is cached. */
  #position(): Position {
    while (this.#lineEnd < this.#at) {
      this.#lineStart = this.#lineEnd + 1;
      this.#lineEnd = this.#endOfLine(this.#lineStart);
      this.#line += 1;
    }
    return { line: this.#line, column: this.#at - this.#lineStart + 1 };
  }

  #endOfLine(start: number): number {
    const end = this.#text.indexOf("\n", start);
    return end === -1 ? Infinity : end;
  }
}

function numberValue(text: string): Value {
  if (FLOAT.test(text)) return { kind: "float", value: Number(text) };
  const value = parseInteger(text);
  if (value === undefined || !/^[0-9]+$/.test(text)) throw syntaxError();
  return { kind: "int", value };
}

const syntaxError = (): RollcallError => refused("parse error: syntax error");
