/**
 * Parses a template of Go (pkg.go.dev/text/template). Of the constants, only strings, integers and
 * booleans are supported.
 */
import { goQuote } from "../../encoding/go/index.ts";
import { scanTemplate, type Action, type Token } from "./scan-template.ts";
import { templateError, type Value } from "./template-value.ts";

type Term =
  | Readonly<{ kind: "constant"; value: Value }>
  /** The name `.` is the cursor, and `$` the data of the template. */
  | Readonly<{ kind: "variable"; name: string }>
  | Readonly<{ kind: "function"; name: string }>
  | Readonly<{ kind: "pipeline"; pipeline: Pipeline }>;
/**
 * A term with the fields that are selected from it. For example, `$x.Interface.Name` has two
 * fields.
 */
export type Operand = Term & Readonly<{ fields: readonly string[] }>;
export type Command = readonly [Operand, ...Operand[]];

export interface Pipeline {
  /** The variables before `:=` or `=`. */
  readonly variables: readonly string[];
  readonly isAssignment: boolean;
  readonly commands: readonly [Command, ...Command[]];
}

export type Block = Readonly<{
  kind: "if" | "with" | "range";
  pipeline: Pipeline;
  body: readonly Statement[];
  otherwise: readonly Statement[];
}>;
export type Statement =
  | Block
  | Readonly<{ kind: "text"; text: string }>
  | Readonly<{ kind: "action"; pipeline: Pipeline; source: string }>
  | Readonly<{ kind: "template"; name: string; pipeline: Pipeline | undefined }>
  | Readonly<{ kind: "break" | "continue" }>;

export interface Template {
  readonly body: readonly Statement[];
  /** The templates of `define` and `block`, by name. */
  readonly definitions: ReadonlyMap<string, readonly Statement[]>;
}

/** Limits nested blocks, parentheses and calls of templates, which use the stack. */
export const DEPTH_MAX = 100;

/**
 * Parses a template into its syntax tree.
 *
 * @throws {RollcallError} `config/invalid`
 */
export function parseTemplate(template: string, isFunction: (name: string) => boolean): Template {
  return new Parser(scanTemplate(template), isFunction).parse();
}

class Parser {
  readonly #parts: Iterator<string | Action, undefined>;
  readonly #isFunction: (name: string) => boolean;
  readonly #definitions = new Map<string, readonly Statement[]>();
  /** The rest of the current action, in reverse. */
  #tokens: Token[] = [];
  #scope = { variables: ["$"], isInRange: false };
  #depth = 0;

  constructor(parts: readonly (string | Action)[], isFunction: (name: string) => boolean) {
    this.#parts = parts.values();
    this.#isFunction = isFunction;
  }

  parse(): Template {
    const { body, end } = this.#parseStatements();
    if (end !== undefined) throw templateError(`unexpected {{${end}}}`);
    return { body, definitions: this.#definitions };
  }

  /** Stops after the keyword `end` or `else`, or at the end of the template. */
  #parseStatements(): { body: Statement[]; end?: "end" | "else" } {
    const body: Statement[] = [];
    for (let part; (part = this.#parts.next().value) !== undefined;) {
      if (typeof part === "string") {
        body.push({ kind: "text", text: part });
        continue;
      }
      this.#tokens = part.tokens.toReversed();
      const end = this.#take("end", "else");
      if (end !== undefined) return { body, end };
      if (this.#depth === 0 && this.#take("define")) this.#parseDefinition(this.#parseName());
      else body.push(this.#parseAction(part.source));
      this.#expectEndOfAction();
    }
    return { body };
  }

  #parseAction(source: string): Statement {
    const kind = this.#take("if", "with", "range", "template", "block", "break", "continue");
    switch (kind) {
      case undefined:
        return { kind: "action", pipeline: this.#parsePipeline(), source };
      case "if":
      case "with":
      case "range":
        return this.#nest(() => this.#parseBlock(kind));
      case "template":
      case "block": {
        const name = this.#parseName();
        const hasData = kind === "block" || this.#tokens.length > 0;
        const pipeline = hasData ? this.#parsePipeline() : undefined;
        if (kind === "block") this.#parseDefinition(name);
        return { kind: "template", name, pipeline };
      }
      case "break":
      case "continue":
        if (!this.#scope.isInRange) throw templateError(`{{${kind}}} outside {{range}}`);
        return { kind };
    }
  }

  #parseBlock(kind: Block["kind"]): Block {
    const outer = this.#scope;
    this.#scope = { ...outer, variables: [...outer.variables] };
    const pipeline = this.#parsePipeline(kind === "range" ? 2 : 1);
    this.#expectEndOfAction();
    this.#scope.isInRange ||= kind === "range";
    const { body, end } = this.#parseStatements();
    if (end === undefined) throw templateError(`{{${kind}}} has no {{end}}`);
    this.#scope.isInRange = outer.isInRange;
    let otherwise: readonly Statement[] = [];
    if (end === "else") {
      const isChained = kind !== "range" && this.#take(kind) !== undefined;
      otherwise = isChained ? [this.#nest(() => this.#parseBlock(kind))] : this.#parseUntilEnd();
    }
    this.#scope = outer;
    return { kind, pipeline, body, otherwise };
  }

  #parseDefinition(name: string): void {
    const outer = this.#scope;
    this.#scope = { variables: ["$"], isInRange: false };
    const body = this.#nest(() => this.#parseUntilEnd());
    if (this.#definitions.has(name)) {
      throw templateError(`template ${goQuote(name)} is defined twice`);
    }
    this.#definitions.set(name, body);
    this.#scope = outer;
  }

  #parseUntilEnd(): Statement[] {
    this.#expectEndOfAction();
    const { body, end } = this.#parseStatements();
    if (end !== "end") throw templateError("expected {{end}}");
    return body;
  }

  #parseName(): string {
    const name = this.#tokens.pop()?.constant;
    if (typeof name !== "string") throw templateError("expected a quoted template name");
    return name;
  }

  #parsePipeline(variablesMax = 1): Pipeline {
    const variables: string[] = [];
    let operator: "," | ":=" | "=" | undefined;
    if ([",", ":=", "="].includes(this.#peek(2)) && this.#peek().startsWith("$")) {
      do {
        if (variables.length === variablesMax || !this.#peek().startsWith("$")) {
          throw this.#unexpected();
        }
        variables.push(this.#tokens.pop()?.source ?? "");
        operator = this.#take(",", ":=", "=");
      } while (operator === ",");
      if (operator === undefined) throw this.#unexpected();
      this.#scope.variables.push(...variables);
    }
    const commands: [Command, ...Command[]] = [this.#parseCommand()];
    // Go accepts a final `|`.
    while (this.#take("|") && !["", ")"].includes(this.#peek())) {
      const command = this.#parseCommand();
      if (command[0].kind === "constant") throw templateError("a constant cannot follow |");
      commands.push(command);
    }
    return { variables, isAssignment: operator === "=", commands };
  }

  #parseCommand(): Command {
    const isAtEnd = (): boolean => ["", "|", ")"].includes(this.#peek());
    if (isAtEnd()) throw templateError("missing value for command");
    const command: [Operand, ...Operand[]] = [this.#parseOperand()];
    while (!isAtEnd()) {
      if (this.#tokens.at(-1)?.followsSpace !== true) throw this.#unexpected();
      command.push(this.#parseOperand());
    }
    return command;
  }

  #parseOperand(): Operand {
    const isField = (): boolean => /^\.\D/.test(this.#peek());
    const takeField = (): string => this.#tokens.pop()?.source.slice(1) ?? "";
    const fields = isField() ? [takeField()] : [];
    const term: Term = fields.length > 0 ? { kind: "variable", name: "." } : this.#parseTerm();
    while (isField() && this.#tokens.at(-1)?.followsSpace === false) fields.push(takeField());
    return { ...term, fields };
  }

  #parseTerm(): Term {
    if (this.#take("(")) {
      const pipeline = this.#nest(() => this.#parsePipeline());
      if (!this.#take(")")) throw templateError("unclosed left parenthesis");
      return { kind: "pipeline", pipeline };
    }
    if (/^[:=,]/.test(this.#peek())) throw this.#unexpected();
    const { source: name = "", constant } = this.#tokens.pop() ?? {};
    if (constant !== undefined) return { kind: "constant", value: constant };
    if (name === "true" || name === "false") return { kind: "constant", value: name === "true" };
    if (name === "." || this.#scope.variables.includes(name)) return { kind: "variable", name };
    if (name.startsWith("$")) throw templateError(`undefined variable ${goQuote(name)}`);
    if (!this.#isFunction(name)) throw templateError(`function ${goQuote(name)} not defined`);
    return { kind: "function", name };
  }

  #nest<T>(parse: () => T): T {
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw templateError(`more than ${DEPTH_MAX} nested levels`);
    const result = parse();
    this.#depth -= 1;
    return result;
  }

  /** Returns the source of the next token, or of a later one; "" at the end of the action. */
  #peek(distance = 1): string {
    return this.#tokens.at(-distance)?.source ?? "";
  }

  /** Removes and returns the next token if it is one of these. */
  #take<T extends string>(...sources: readonly T[]): T | undefined {
    const source = sources.find((one) => one === this.#peek());
    if (source !== undefined) this.#tokens.pop();
    return source;
  }

  #expectEndOfAction(): void {
    if (this.#tokens.length > 0) throw this.#unexpected();
  }

  #unexpected(): Error {
    return templateError(`unexpected ${goQuote(this.#peek() || "}}")} in action`);
  }
}
