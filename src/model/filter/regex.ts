/**
 * Regular expressions in RE2's syntax (go.dev/s/re2syntax). They come from clients, and compiling
 * or matching one blocks the event loop, so a `RegexBudget` limits both.
 *
 * re2js matches most patterns with a DFA that it builds while it reads: a few nanoseconds a
 * character. Some patterns need more states than fit into the DFA's cache. Matching them takes up
 * to one step for each instruction of the program at each character. The budget limits these steps,
 * and separately those that build the DFA:
 *
 *     steps for n records  ≤  STEPS_MAX + n * STEPS_PER_RECORD
 */
import { RE2JS, RE2JSException, RE2Set } from "re2js";
import { messageOf, refused, type RollcallError } from "../../errors/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";

/**
 * The budget of steps for matching patterns. A step takes 50 to 100 ns, and an operator of a filter
 * 20 ns.
 */
const STEPS_MAX = LIMITS.filter_work.value / 10;
const STEPS_PER_RECORD = 4_000;
/** Maximum size of all patterns that share a budget. */
const INSTRUCTIONS_MAX = 10_000;
/** Copying the positions of this many groups counts as one more step. */
const GROUPS_PER_STEP = 32;
/**
 * The number of comparisons that count as one step. A new transition compares its character with
 * each instruction of its state.
 */
const COMPARISONS_PER_STEP = 8;
const DFA_MAX_BYTES = 1 << 20;

export class RegexBudget {
  #instructionsLeft = INSTRUCTIONS_MAX;
  readonly #stepsLeft = { search: STEPS_MAX, transition: STEPS_MAX };
  readonly #onSteps: (count: number) => void;

  /** @param onSteps can limit the steps of all records together, by throwing */
  constructor(onSteps: (count: number) => void = () => {}) {
    this.#onSteps = onSteps;
  }

  /**
   * Subtracts the instructions of a pattern from the budget for compiling.
   *
   * @returns the estimated size of the pattern
   * @throws {RollcallError} `request/refused`, with Go's error text
   */
  takeInstructions(pattern: string): number {
    const estimate = estimateInstructions(pattern);
    const isParsed = estimate <= this.#instructionsLeft && REPETITION.test(pattern);
    const size = isParsed ? Math.max(estimate, countInstructions(pattern)) : estimate;
    this.#instructionsLeft -= size;
    if (this.#instructionsLeft < 0) throw tooLarge(pattern);
    return size;
  }

  /** Allows more steps, for the next record. */
  nextRecord(): void {
    const left = this.#stepsLeft;
    left.search = Math.min(STEPS_MAX, left.search + STEPS_PER_RECORD);
    left.transition = Math.min(STEPS_MAX, left.transition + STEPS_PER_RECORD);
  }

  /**
   * Subtracts steps from the budget for matching.
   *
   * @throws {LimitError}
   */
  takeSteps(count: number, kind: "search" | "transition" = "search"): void {
    this.#stepsLeft[kind] -= count;
    if (this.#stepsLeft[kind] >= 0) return this.#onSteps(count);
    this.#stepsLeft[kind] = 0;
    throw new LimitError(
      "filter_work",
      "Filter takes too long: its regular expressions are too complex for these texts",
    );
  }
}

/**
 * Compiles a pattern that shares a budget with others.
 *
 * @returns whether a text contains a match; throws {LimitError} when the budget is used up
 * @throws {RollcallError} `request/refused`, with Go's error text
 */
export function compileRegex(pattern: string, budget: RegexBudget): (text: string) => boolean {
  const size = budget.takeInstructions(pattern);
  let lengthChars = 0;
  const compiled = weakly(() => {
    const { regex } = parse(pattern, size);
    // The one-pass engine takes a step for each group and assertion at each character, which the
    // budget would not notice.
    Reflect.set(regex.re2(), "onepass", null);
    const { dfa } = regex.re2();
    dfa.stateBudget = DFA_MAX_BYTES;
    dfa.memBudget = DFA_MAX_BYTES;
    const clearCache = dfa.clearCache.bind(dfa);
    dfa.clearCache = () => {
      budget.takeSteps(regex.programSize() * lengthChars);
      clearCache();
    };
    countTransitions(dfa, budget);
    return regex;
  });
  return (text) => {
    lengthChars = text.length;
    return compiled().test(text);
  };
}

/**
 * Makes the automaton charge each new transition to the budget. A new transition takes time, even
 * between states that are in the cache.
 */
function countTransitions(dfa: ReturnType<RE2JS["re2"]>["dfa"], budget: RegexBudget): void {
  const [step, closure] = [dfa.step.bind(dfa), dfa.closure.bind(dfa)];
  let comparedCount = 0;
  dfa.step = (state, characterClass, character, anchor) => {
    comparedCount = state.nfaStates.length;
    return step(state, characterClass, character, anchor);
  };
  dfa.closure = (instructions, flags) => {
    const reached = closure(instructions, flags);
    budget.takeSteps(
      reached.pcs.length + Math.ceil(comparedCount / COMPARISONS_PER_STEP),
      "transition",
    );
    return reached;
  };
}

/**
 * Calls `create` at once, and again whenever the garbage collector has removed its result. A
 * pattern of a hundred characters can need a megabyte, and thousands of blocking queries or
 * templates can each have one.
 */
function weakly<T extends object>(create: () => T): () => T {
  let reference = new WeakRef(create());
  return () => {
    const known = reference.deref();
    if (known !== undefined) return known;
    const created = create();
    reference = new WeakRef(created);
    return created;
  };
}

/**
 * Compiles a pattern with a budget of its own.
 *
 * @returns the same as `compileRegex`
 * @throws {RollcallError} `request/refused`, with Go's error text
 */
export function regexMatcher(pattern: string): (text: string) => boolean {
  const budget = new RegexBudget();
  const matches = compileRegex(pattern, budget);
  return (text) => {
    budget.nextRecord();
    return matches(text);
  };
}

/**
 * Compiles a pattern with capture groups.
 *
 * @returns a function that returns the groups of the leftmost match, or undefined without one.
 *   Group 0 is the whole match; a group that did not match is "". Throws {LimitError} when the
 *   budget is used up
 * @throws {RollcallError} `request/refused`, with Go's error text
 */
export function submatchFinder(pattern: string): (text: string) => readonly string[] | undefined {
  const size = new RegexBudget().takeInstructions(pattern);
  const compiled = weakly(() => parse(pattern, size));
  const groupCount = compiled().regex.groupCount();
  const { addedGroups } = compiled();
  const stepsPerChar = compiled().regex.programSize() * (1 + groupCount / GROUPS_PER_STEP);
  return (text) => {
    // Each text comes from a separate request, so it gets a budget of its own. The `+ 1` counts the
    // steps that even an empty text needs.
    new RegexBudget().takeSteps(stepsPerChar * (text.length + 1));
    const groups = compiled().regex.exec(text) as readonly (string | undefined)[] | null;
    if (groups === null) return undefined;
    return Array.from(groups, (group) => group ?? "").toSpliced(1, addedGroups);
  };
}

/**
 * The maximum size of a pattern that is sent to Envoy. RE2 allows about 700,000 instructions, and
 * needs several for each range of a class.
 */
const ENVOY_SIZE_MAX = 100_000;
/**
 * Matches an escape in a pattern. It captures the name of a Unicode class, or a character code
 * above 255. Later releases of Envoy match bytes, and refuse such a code.
 */
const ESCAPE = /\\(?:p\{\^?([^}]*)|(x\{0*[1-9a-f][\da-f]{2,}\}|[4-7][0-7]{2})|.)/gis;
/**
 * Matches the names of the Unicode classes that are accepted for Envoy. re2js has further classes
 * that RE2 does not know.
 */
const ENVOY_CLASS =
  /^(?!Cn|Lc)(?:[CLMNPSZ][a-z]?|Any|Arabic|Armenian|Bengali|Common|Cyrillic|Devanagari|Georgian|Greek|Han|Hangul|Hebrew|Hiragana|Katakana|Latin|Tamil|Thai)$/;

/**
 * Returns an error that starts with the name of the field, unless Envoy accepts the pattern. Only
 * parses it.
 */
export function validateEnvoyRegex(field: string, pattern: string): string | undefined {
  const fault = faultForEnvoy(pattern);
  return fault && `${field} is not a regular expression that Envoy accepts: ${fault}`;
}

function faultForEnvoy(pattern: string): string | undefined {
  // The parser reads a repeated part only once, and RE2 repeats at most 1,000 times.
  const parsedSize = estimateInstructions(pattern.replaceAll(/\{(?=\d)/g, "<"));
  if (parsedSize > INSTRUCTIONS_MAX) return "expression too large";
  for (const [escape, name, code] of pattern.matchAll(ESCAPE)) {
    if (code !== undefined) return `invalid escape sequence: ${escape}`;
    if (name !== undefined && !ENVOY_CLASS.test(name)) return `unsupported class: ${name}`;
  }
  try {
    const size = measureSyntax(pattern, ENVOY_SIZE_MAX, ({ runes }) => runes?.length || 1);
    return size > ENVOY_SIZE_MAX ? "expression too large" : undefined;
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    return messageOf(error);
  }
}

/**
 * The largest pattern that re2js may analyze for its one-pass engine. It does so for a pattern that
 * begins with `^`, which takes cubic time.
 */
const ONE_PASS_INSTRUCTIONS_MAX = 64;
/**
 * A prefix that keeps re2js from analyzing a pattern for its one-pass engine. It matches the empty
 * text, and a repetition after it is still an error.
 */
const EMPTY_GROUP = "()*?";

/**
 * Compiles a pattern with re2js, and returns how many capture groups were added to it.
 *
 * @param size the estimated number of instructions
 */
function parse(pattern: string, size: number): { regex: RE2JS; addedGroups: number } {
  if (size > ONE_PASS_INSTRUCTIONS_MAX) {
    try {
      const regex = RE2JS.compile(EMPTY_GROUP + pattern);
      // The prefilter searches for the literals of the pattern with `String.indexOf`, which can
      // take quadratic time.
      regex.re2().prefilter = null;
      return { regex, addedGroups: 1 };
    } catch {
      // The error text must quote the pattern as it was given.
    }
  }
  return { regex: compile(pattern), addedGroups: 0 };
}

function compile(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    const text = messageOf(error);
    throw refused(
      text.endsWith("trailing backslash at end of expression") ? `${text}: \`\`` : text,
    );
  }
}

/**
 * Matches at every position without backtracking, so that splitting a pattern takes linear time. A
 * class, name or quotation that the pattern does not close extends to its end.
 */
const TOKEN =
  /\\Q.*?(?:\\E|$)|\\[pPx]\{[^}]*\}?|\\.|\[\^?\]?(?:\\.?|\[:\^?[a-z]*:\]|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|./gsu;
/** Compiling a Unicode or POSIX class takes as long as this many other instructions. */
const NAMED_CLASS_COST = 30;
const NAMED_CLASS = /\\p|\[:/gi;
const IGNORE_CASE_FLAG = /\(\?[msU-]*i/;
/**
 * Matches whatever can be the end of a character range. The first group is its hexadecimal code,
 * and the second the character itself.
 */
const RANGE_END = /-(?=\\x\{?([0-9a-f]+)|([^\\]))/giu;
/** Ignoring the case of a range takes as long as one instruction for this many characters. */
const CHARACTERS_PER_INSTRUCTION = 100;
/** The highest code point that has upper and lower case. */
const CASED_CHARACTER_MAX = 0x1e943;

/** Bounds the work of the parser. Repetitions multiply: `(a{30}){30}` has 900 copies of `a`. */
function estimateInstructions(pattern: string): number {
  const groupStarts: number[] = [];
  let total = 0;
  /** Size of the last character, class or group, which a repetition multiplies. */
  let termSize = 0;
  for (const [token, min, max] of pattern.matchAll(TOKEN)) {
    if (min !== undefined) {
      const copies = Math.min(Math.max(1, Number(min), Number(max ?? 0)), 2 * INSTRUCTIONS_MAX);
      // re2js reads some of these tokens as literals.
      total += Math.max(token.length, termSize * (copies - 1));
      termSize *= copies;
    } else if (token === ")") {
      total += 1;
      termSize = total - (groupStarts.pop() ?? 0);
    } else {
      if (token === "(") groupStarts.push(total);
      termSize = token.length + NAMED_CLASS_COST * (token.match(NAMED_CLASS)?.length ?? 0);
      total += termSize;
    }
    // Infinity would lead to NaN, which exceeds no limit.
    if (total > INSTRUCTIONS_MAX) return total;
  }
  // Ranges are compiled once, however often they are repeated.
  return total + (IGNORE_CASE_FLAG.test(pattern) ? estimateRanges(pattern) : 0);
}

const REPETITION = /\{\d/;

/** A node of re2js's syntax tree. The copies of a repeated part are the same object. */
interface SyntaxNode {
  readonly op: number;
  readonly subs: readonly SyntaxNode[] | null;
  readonly runes: ArrayLike<number> | null;
}

/**
 * Counts the instructions with re2js's own parser, up to the first above `INSTRUCTIONS_MAX`. Only
 * it knows which part a repetition repeats: in `(abc)(?i){1000}`, it is the first group.
 *
 * @returns 0 for an invalid pattern
 */
function countInstructions(pattern: string): number {
  try {
    return measureSyntax(pattern, INSTRUCTIONS_MAX, ({ runes }, isLiteral) =>
      isLiteral ? (runes?.length ?? 1) : 1,
    );
  } catch {
    return 0;
  }
}

/**
 * Adds the sizes of all nodes, until they exceed `max`.
 *
 * @throws {RE2JSException} for an invalid pattern
 */
function measureSyntax(
  pattern: string,
  max: number,
  sizeOf: (node: SyntaxNode, isLiteral: boolean) => number,
): number {
  const parsed = new RE2Set();
  parsed.add("literal");
  parsed.add(pattern);
  const [literal, ...waiting] = parsed.regexps as SyntaxNode[];
  let size = 0;
  for (let node; size <= max && (node = waiting.pop()) !== undefined;) {
    size += sizeOf(node, node.op === literal?.op);
    for (const part of node.subs ?? []) waiting.push(part);
  }
  return size;
}

/**
 * Estimates the cost of the character ranges in a pattern, in instructions. It also counts hyphens
 * outside of classes, because only the parser knows where a class ends.
 */
function estimateRanges(pattern: string): number {
  let characters = 0;
  for (const [, code, character] of pattern.matchAll(RANGE_END)) {
    const end = code === undefined ? character?.codePointAt(0) : Number.parseInt(code, 16);
    characters += Math.min(end ?? 0, CASED_CHARACTER_MAX);
  }
  return Math.floor(characters / CHARACTERS_PER_INSTRUCTION);
}

const tooLarge = (pattern: string): RollcallError =>
  new LimitError("filter_work", `error parsing regexp: expression too large: \`${pattern}\``);
