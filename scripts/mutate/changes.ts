/**
 * Finds the small changes that can be made to a source file, and puts them behind switches. The
 * operators are the usual ones of Stryker and PIT. Texts and assertions are not changed: a test
 * should not repeat each text, and cannot detect a removed assertion.
 */
import type { ESTree } from "rolldown/utils";
import { parseAst } from "rolldown/parseAst";

type Node = ESTree.Node;

interface Range {
  readonly start: number;
  readonly end: number;
}

export interface Change extends Range {
  readonly file: string;
  readonly line: number;
  readonly operator: string;
  readonly before: string;
  readonly after: string;
  /**
   * Returns the code that replaces the range.
   *
   * @param isOn an expression that reports the change as reached, and says whether its switch is on
   * @param code returns the code of a range, with the switches of the other changes in it
   */
  readonly write: (isOn: string, code: (range: Range) => string) => string;
}

type Edit = Pick<Change, "operator" | "after" | "write"> & { readonly node: Range };

/** The global function that switched code calls with the number of a change. */
export const SWITCH_NAME = "__isChangeOn";

const NEGATIONS: Readonly<Record<string, string>> = {
  "===": "!==",
  "!==": "===",
  "<": ">=",
  "<=": ">",
  ">": "<=",
  ">=": "<",
};
const BOUNDARIES: Readonly<Record<string, string>> = { "<": "<=", "<=": "<", ">": ">=", ">=": ">" };
const ARITHMETIC: Readonly<Record<string, string>> = {
  "+": "-",
  "-": "+",
  "*": "/",
  "/": "*",
  "%": "*",
  "+=": "-=",
  "-=": "+=",
  "*=": "/=",
  "/=": "*=",
  "++": "--",
  "--": "++",
};
const LOGIC: Readonly<Record<string, string>> = { "&&": "||", "||": "&&", "??": "&&" };
const METHODS = new Map([
  ["min", "max"],
  ["max", "min"],
  ["some", "every"],
  ["every", "some"],
  ["startsWith", "endsWith"],
  ["endsWith", "startsWith"],
]);
/** The values that a function returns instead, by its declared type. */
const RETURN_VALUES: readonly (readonly [type: RegExp, values: readonly string[]])[] = [
  [/\| undefined$/, ["undefined"]],
  [/\| null$/, ["null"]],
  [/^boolean$/, ["true", "false"]],
  [/^number$/, ["0"]],
  [/^string$/, ['""']],
  [/^(readonly )?[\w.]+\[\]$/, ["[]"]],
];

/** Returns all possible changes of a file, outer ones first. */
export function findChanges(file: string, source: string): Change[] {
  const text = ({ start, end }: Range): string => source.slice(start, end);
  const changes: Change[] = [];
  const visit = (node: Node, returnType: string): void => {
    if (node.type === "TSLiteralType" || isAssertion(node, text)) return;
    for (const { node: range, ...edit } of editsOf(node, returnType, text)) {
      const { start, end } = range;
      const line = source.slice(0, start).split("\n").length;
      if (edit.after !== text(range)) {
        changes.push({ ...edit, file, line, start, end, before: text(range) });
      }
    }
    const inner = "params" in node ? returnTypeOf(node, text) : returnType;
    for (const child of Object.values(node).flat()) if (isNode(child)) visit(child, inner);
  };
  visit(parseAst(source, { lang: "ts", preserveParens: false }, file), "");
  return changes;
}

/**
 * Returns the source with a switch for each change. With all switches off, it behaves as before.
 */
export function withSwitches(source: string, changes: ReadonlyMap<number, Change>): string {
  // A boundary evaluates the operands of its comparison itself, so it must be inside of all other
  // changes of the same range.
  const depthOf = ({ operator }: Change): number => (operator === "boundary" ? 1 : 0);
  const sorted = [...changes].sort(
    ([, a], [, b]) => a.start - b.start || b.end - a.end || depthOf(a) - depthOf(b),
  );
  const codeOf = (range: Range, candidates: typeof sorted): string => {
    let code = "";
    let position = range.start;
    for (const [at, [id, change]] of candidates.entries()) {
      if (change.start < position || change.end > range.end) continue;
      const inner = (part: Range): string => codeOf(part, candidates.slice(at + 1));
      code += source.slice(position, change.start) + change.write(`${SWITCH_NAME}(${id})`, inner);
      position = change.end;
    }
    return code + source.slice(position, range.end);
  };
  return codeOf({ start: 0, end: source.length }, sorted);
}

function editsOf(node: Node, returnType: string, text: (range: Range) => string): Edit[] {
  const isParenthesized = ({ start, end }: Range): boolean =>
    text({ start: node.start, end: start }).trimEnd().endsWith("(") &&
    text({ start: end, end: node.end }).trimStart().startsWith(")");
  /** @param compose builds the other expression, once for the report and once for the code */
  const replace = (operator: string, compose: (of: typeof text) => string): Edit => ({
    node,
    operator,
    after: compose((part) => (isParenthesized(part) ? `(${text(part)})` : text(part))),
    write: (isOn, code) => `(${isOn} ? ${compose((part) => `(${code(part)})`)} : ${code(node)})`,
  });
  // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- most nodes have no operator
  switch (node.type) {
    case "IfStatement":
    case "ConditionalExpression":
      return [forceCondition(node.test, true), forceCondition(node.test, false)];
    case "WhileStatement":
    case "DoWhileStatement":
    case "ForStatement":
      return node.test === null ? [] : [forceCondition(node.test, false)];
    case "LogicalExpression": {
      const { left, right, operator } = node;
      const operands = operator !== "??" && [left, right].some(isBoolean) ? [left, right] : [];
      return [
        replace("logic", (of) => `${of(left)} ${LOGIC[operator]} ${of(right)}`),
        ...operands
          .filter((operand) => operand.type !== "LogicalExpression")
          .map((operand) => forceCondition(operand, operator === "&&")),
      ];
    }
    case "BinaryExpression":
    case "AssignmentExpression": {
      const { left, right, operator } = node;
      const other = NEGATIONS[operator] ?? ARITHMETIC[operator];
      const isComparison = operator in NEGATIONS;
      if (other === undefined || (!isComparison && [left, right].some(isText))) return [];
      const kind = isComparison ? "comparison" : "arithmetic";
      const edit = replace(kind, (of) => `${of(left)} ${other} ${of(right)}`);
      return operator in BOUNDARIES ? [edit, moveBoundary(node, text)] : [edit];
    }
    case "UpdateExpression": {
      const other = ARITHMETIC[node.operator] ?? "";
      const { prefix, argument } = node;
      return [
        replace("arithmetic", (of) => (prefix ? other + of(argument) : of(argument) + other)),
      ];
    }
    case "UnaryExpression":
      if (node.operator === "!") return [replace("boolean", (of) => `!!${of(node.argument)}`)];
      return node.operator === "-" ? [replace("arithmetic", (of) => of(node.argument))] : [];
    case "Literal":
      return typeof node.value === "boolean" ? [replace("boolean", () => `${!node.value}`)] : [];
    case "CallExpression": {
      const { callee } = node;
      if (callee.type !== "MemberExpression" || callee.computed) return [];
      const other = METHODS.get(text(callee.property));
      if (other === undefined) return [];
      const compose = (of: typeof text): string =>
        `${of({ start: node.start, end: callee.property.start })}${other}${of({ start: callee.property.end, end: node.end })}`;
      const write: Edit["write"] = (isOn, code) => `(${isOn} ? ${compose(code)} : ${code(node)})`;
      return [{ node, operator: "method", after: compose(text), write }];
    }
    case "ReturnStatement": {
      const { argument } = node;
      if (argument === null || returnType === "void") return [removeStatement(node)];
      const [, values = []] = RETURN_VALUES.find(([type]) => type.test(returnType)) ?? [];
      // The operator for booleans already changes `return true`.
      if (argument.type === "Literal" && typeof argument.value === "boolean") return [];
      return values.map((value) => forceResult(argument, value));
    }
    case "ExpressionStatement":
      return text(node).startsWith("super(") ? [] : [removeStatement(node)];
    case "ThrowStatement":
    case "BreakStatement":
    case "ContinueStatement":
      return [removeStatement(node)];
    default:
      return [];
  }
}

// The next three edits ask their switch only if they would change the value. So a test that cannot
// detect them does not count as reaching them.

function forceCondition(node: Range, value: boolean): Edit {
  const write: Edit["write"] = (isOn, code) =>
    `((value) => (Boolean(value) !== ${value} && ${isOn} ? ${value} : value))(${code(node)})`;
  return { node, operator: "condition", after: `${value}`, write };
}

function forceResult(node: Range, value: string): Edit {
  const write: Edit["write"] = (isOn, code) =>
    `((value) => (value !== ${value} && ${isOn} ? ${value} : value))(${code(node)})`;
  return { node, operator: "return", after: value, write };
}

function moveBoundary(
  node: Range & { readonly left: Range; readonly right: Range; readonly operator: string },
  text: (range: Range) => string,
): Edit {
  const { left, right, operator } = node;
  const other = BOUNDARIES[operator];
  const write: Edit["write"] = (isOn, code) =>
    `((a, b) => (a <= b && a >= b && ${isOn} ? a ${other} b : a ${operator} b))(${code(left)}, ${code(right)})`;
  return { node, operator: "boundary", after: `${text(left)} ${other} ${text(right)}`, write };
}

function removeStatement(node: Range): Edit {
  const write: Edit["write"] = (isOn, code) => `{ if (!${isOn}) { ${code(node)} } }`;
  return { node, operator: "statement", after: "(removed)", write };
}

/** Returns the declared type of a function's result, without `Promise`; "" if it has none. */
function returnTypeOf(node: Node, text: (range: Range) => string): string {
  const declared = "returnType" in node ? node.returnType?.typeAnnotation : undefined;
  return declared === undefined ? "" : text(declared).replace(/^Promise<(.*)>$/s, "$1");
}

function isAssertion(node: Node, text: (range: Range) => string): boolean {
  return node.type === "ExpressionStatement" && /^assert[.(]/.test(text(node));
}

function isBoolean(node: Node): boolean {
  if (node.type === "LogicalExpression") return isBoolean(node.left) || isBoolean(node.right);
  if (node.type === "UnaryExpression") return node.operator === "!";
  return node.type === "BinaryExpression" && node.operator in NEGATIONS;
}

function isText(node: Node): boolean {
  if (node.type === "BinaryExpression") return isText(node.left) || isText(node.right);
  return node.type === "TemplateLiteral" || ("value" in node && typeof node.value === "string");
}

function isNode(value: unknown): value is Node {
  return typeof value === "object" && value !== null && "type" in value;
}
