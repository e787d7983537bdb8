import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { measureHeap, startCpuTimer } from "../../platform/testkit.ts";
import { compileRegex as compile, RegexBudget, regexMatcher, submatchFinder } from "./regex.ts";

const compileRegex = (pattern: string) => compile(pattern, new RegexBudget());

describe("matches", () => {
  test.each([
    ["", "anything", true],
    ["n1", "xn1y", true],
    ["^n1$", "n1", true],
    ["^n1$", "n1\n", false],
    ["n.1", "n\n1", false],
    ["(?s)n.1", "n\n1", true],
    ["(?m)^b$", "a\nb\nc", true],
    ["(?i)WEB", "a web b", true],
    ["(?i)straße", "STRAßE", true],
    ["(?i)k", "\u212a", true],
    ["(?i)[^k]", "K", false],
    ["(?i)a(?-i)b", "AB", false],
    ["(?i:a)b", "Ab", true],
    ["(?i:a)b", "AB", false],
    ["((?i)a)b", "AB", false],
    ["a|bc|", "x", true],
    ["^(?:a|bc)+$", "abcbca", true],
    ["^(a*)*$", "aaaa", true],
    ["^(a*)*$", "aab", false],
    ["^a{2,3}$", "a", false],
    ["^a{2,3}$", "aaa", true],
    ["^a{2,3}$", "aaaa", false],
    ["^a{2,}$", "aaaaa", true],
    ["^a{0}$", "", true],
    ["a{,3}", "a{,3}", true],
    ["a{x}", "a{x}", true],
    ["x{01}", "x{01}", true],
    ["^[a-c]+$", "abccba", true],
    ["^[^a-c]$", "\n", true],
    ["^[]a]+$", "]a", true],
    ["^[a-]+$", "a-", true],
    ["^[\\d-z]+$", "5-z", true],
    ["^[[:alpha:]_]+$", "aZ_", true],
    ["^[[:^alpha:]]$", "5", true],
    ["^[[:punct:]]+$", "!/:@[`{~", true],
    ["^\\d\\D\\s\\S\\w\\W$", "5x yz!", true],
    ["\\s", "\v", false],
    ["^\\pL\\PL$", "é5", true],
    ["^\\p{Greek}+$", "αβγ", true],
    ["^[\\p{Lu}\\PL]+$", "A5", true],
    ["^\\p{^Greek}$", "a", true],
    ["\\bweb\\b", "a web-1", true],
    ["\\bweb\\b", "cobweb", false],
    ["\\Bweb", "cobweb", true],
    ["\\Aa\\z", "a", true],
    ["\\Qa.b\\E.", "a.bx", true],
    ["\\Qa.b\\E.", "axbx", false],
    ["\\Qa.", "a.", true],
    ["^\\x41\\x{1F600}\\101\\07\\t$", "A😀A\u0007\t", true],
    ["^.$", "😀", true],
    ["^(?P<name>a)$", "a", true],
    ["(?U)a+?", "a", true],
    ["\\.\\-\\_", ".-_", true],
    ["a^b", "ab", false],
    ["a$b", "ab", false],
    ["$^", "", true],
  ])("%j in %j: %j", (pattern, text, expected) => {
    expect(compileRegex(pattern)(text)).toBe(expected);
  });
});

// Error texts of Consul 1.8.7, without its prefix.
describe("rejects", () => {
  test.each([
    ["n[", "missing closing ]: `[`"],
    ["a[b-", "missing closing ]: `[b-`"],
    ["[z-a]", "invalid character class range: `z-a`"],
    ["[[:nope:]]", "invalid character class range: `[:nope:]`"],
    ["n1(", "missing closing ): `n1(`"],
    ["n1)", "unexpected ): `n1)`"],
    ["*", "missing argument to repetition operator: `*`"],
    ["a|*", "missing argument to repetition operator: `*`"],
    ["(+?)", "missing argument to repetition operator: `+?`"],
    ["(?i)*", "missing argument to repetition operator: `*`"],
    ["a**", "invalid nested repetition operator: `**`"],
    ["a++", "invalid nested repetition operator: `++`"],
    ["x{2}{3}", "invalid nested repetition operator: `{2}{3}`"],
    ["a{1001}", "invalid repeat count: `{1001}`"],
    ["a{2,1}", "invalid repeat count: `{2,1}`"],
    ["(a{30}){40}", "invalid repeat count: `{40}`"],
    ["\\", "trailing backslash at end of expression: ``"],
    ["\\1", "invalid escape sequence: `\\1`"],
    ["\\8", "invalid escape sequence: `\\8`"],
    ["\\C", "invalid escape sequence: `\\C`"],
    ["\\Z", "invalid escape sequence: `\\Z`"],
    ["\\é", "invalid escape sequence: `\\é`"],
    ["\\xzz", "invalid escape sequence: `\\xzz`"],
    ["\\x{zz}", "invalid escape sequence: `\\x{z`"],
    ["\\x{110000}", "invalid escape sequence: `\\x{110000`"],
    ["\\p", "invalid character class range: `\\p`"],
    ["\\p{Nope}", "invalid character class range: `\\p{Nope}`"],
    ["\\p{Letter}", "invalid character class range: `\\p{Letter}`"],
    ["\\p{Greek", "invalid character class range: `\\p{Greek`"],
    ["(?=x)", "invalid or unsupported Perl syntax: `(?=`"],
    ["(?>a)", "invalid or unsupported Perl syntax: `(?>`"],
    ["(?iz)", "invalid or unsupported Perl syntax: `(?iz`"],
    ["(?i-)", "invalid or unsupported Perl syntax: `(?i-)`"],
    ["(?i-s-m)", "invalid or unsupported Perl syntax: `(?i-s-`"],
    ["(?P=n)", "invalid or unsupported Perl syntax: `(?P`"],
    ["(?P<n", "invalid named capture: `(?P<n`"],
    ["(?P<a b>x)", "invalid named capture: `(?P<a b>`"],
  ])("%j", (pattern, error) => {
    expect(() => compileRegex(pattern)).toThrow(
      expect.objectContaining({
        code: "request/refused",
        message: `error parsing regexp: ${error}`,
      }),
    );
  });
});

// Go accepts these named groups since 1.22; Consul 1.8.7 does not.
test("accepts (?<name>...)", () => {
  expect(compileRegex("^(?<n>a)$")("a")).toBe(true);
});

test("limits size and nesting", () => {
  expect(() => compileRegex("(".repeat(1100) + ")".repeat(1100))).toThrow("nests too deeply");
  expect(() => compileRegex("(abcdefghijk){1000}")).toThrow("expression too large");
  expect(() => compileRegex("(a{0}){999}".repeat(20))).toThrow("expression too large");
  expect(() => compileRegex("(abcdefghijk\\Q(\\E[[:alpha:](]){1000}")).toThrow(
    "expression too large",
  );
  expect(() => compileRegex("(?i:[\\pL])".repeat(1000))).toThrow("expression too large");
  expect(compileRegex(`^${"a?".repeat(500)}${"a".repeat(500)}$`)("a".repeat(500))).toBe(true);
});

test.each(["GROUP(?i){1000}", "GROUP\\Q\\E{1000}", "GROUP*(?s){1000}", "[!-[:a:]GROUP{1000}]"])(
  "limits the size of the repetition in %s",
  (form) => {
    const patternOf = (length: number): string =>
      form.replace("GROUP", `(?:${"a".repeat(length)})`);
    expect(() => compileRegex(patternOf(500))).toThrow("expression too large");
    expect(() => compileRegex(patternOf(2))).not.toThrow();
  },
);

test("a long text does not use up the budget of later captures", () => {
  const find = submatchFinder("^(a{100})");
  expect(() => find("a".repeat(100_000))).toThrow("takes too long");
  expect(find("a".repeat(100))).toHaveLength(2);
});

// Splitting the first pattern must not take cubic time. Each "(?i)[a-\\x{ffff}]" compares 65,000
// characters.
test.each([
  "[:",
  "[[:a]",
  "\\p{",
  "\\Q",
  "(",
  "{1,",
  "[\\pL",
  "(?i)[a-\\x{ffff}]",
  "(?i)[a-\uffff]",
])("rejects 64 KB of %s before compiling it", (part) => {
  const pattern = part.repeat(65_536 / part.length);
  expect(() => compileRegex(pattern)).toThrow("expression too large");
});

test.each(["[!-[:a:][]a-aRANGES]", "[RANGES]"])(
  "limits ranges that ignore the case in %s",
  (form) => {
    for (const range of ["B-\u{1E942}", "--\u{1E942}"]) {
      const pattern = form.replace("RANGES", range.repeat(20));
      expect(() => compileRegex(`(?s-m)(?Ui)${pattern}`)).toThrow("expression too large");
      expect(() => compileRegex(pattern)).not.toThrow();
    }
  },
);

test(
  "the time for each character does not grow with the groups of a pattern",
  { tags: "ci" },
  () => {
    const text = "a".repeat(5_000_000);
    const durationOf = (groupCount: number): number => {
      const matches = compileRegex(`^${"(".repeat(groupCount)}[^!]${")".repeat(groupCount)}*!?$`);
      const start = process.cpuUsage();
      expect(matches(text)).toBe(true);
      return process.cpuUsage(start).user;
    };
    expect(durationOf(24) / durationOf(0)).toBeLessThan(4);
  },
);

// A backtracking engine needs exponential time for each.
test.each(["^(a+)+$", "^(a|a)*$", "^(a|aa)+$", "^(.*)*x$", "(x+x+)+y"])(
  "matches %s in linear time",
  (pattern) => {
    expect(compileRegex(pattern)(`${"a".repeat(2_000)}!`)).toBe(false);
    expect(compileRegex(pattern)(`${"x".repeat(2_000)}!`)).toBe(false);
  },
);

/** Patterns with the same meaning in JavaScript, small enough for its backtracking engine. */
const { pattern: safePattern } = fc.letrec<{ pattern: string; atom: string }>((tie) => ({
  atom: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(
      "a",
      "b",
      "é",
      "😀",
      ".",
      "[ab]",
      "[^a]",
      "[a-é]",
      "\\d",
      "\\W",
      "\\b",
      "\\B",
      "^",
      "$",
    ),
    tie("pattern").map((pattern) => `(${pattern})`),
    tie("pattern").map((pattern) => `(?:${pattern})`),
  ),
  pattern: fc
    .array(
      fc.array(
        fc.tuple(tie("atom"), fc.constantFrom("", "", "", "*", "+", "?", "*?", "{2}", "{1,2}")),
        { maxLength: 3 },
      ),
      { minLength: 1, maxLength: 2 },
    )
    .map((branches) =>
      branches
        .map((parts) =>
          // JavaScript does not allow repeated assertions.
          parts
            .map(([atom, count]) => (/^(?:\^|\$|\\[bB])$/.test(atom) ? atom : atom + count))
            .join(""),
        )
        .join("|"),
    ),
}));
const shortText = fc.string({
  unit: fc.constantFrom("a", "b", "c", "é", "😀", "5", " ", "\n"),
  maxLength: 7,
});

test.each(["", "i", "m", "s", "ims"])(
  "matches like JavaScript, flags %j",
  { tags: "ci" },
  (flags) => {
    fc.assert(
      fc.property(safePattern, shortText, (pattern, text) => {
        const ours = compileRegex(flags === "" ? pattern : `(?${flags})${pattern}`);
        expect(ours(text)).toBe(new RegExp(pattern, `u${flags}`).test(text));
      }),
      { numRuns: 300 },
    );
  },
);

test("compiles or rejects any pattern", () => {
  const parts = fc.constantFrom(
    ..."()[]{}*+?|^$.\\-:,<>Pix19dpaé".split(""),
    "(?",
    "[[:",
    ":]",
    "\\p{",
    "\\x{",
    "\\Q",
  );
  fc.assert(
    fc.property(fc.array(parts, { maxLength: 12 }), shortText, (pieces, text) => {
      try {
        expect(typeof compileRegex(pieces.join(""))(text)).toBe("boolean");
      } catch (error) {
        expect(error).toMatchObject({ code: "request/refused" });
        expect((error as Error).message).toMatch(/^error parsing regexp: /);
      }
    }),
    { numRuns: 2000 },
  );
});

describe("captures like Go", () => {
  test.each<readonly [pattern: string, text: string, captured: readonly string[] | undefined]>([
    ["^geo-(.*?)-([^\\-]+?)$", "geo-web-v1", ["geo-web-v1", "web", "v1"]],
    ["^geo-(.*?)-([^\\-]+?)$", "geo-a-b-c", ["geo-a-b-c", "a-b", "c"]],
    ["(a+)(b+)", "xxaabbb", ["aabbb", "aa", "bbb"]],
    ["(a+?)(a*)", "aaa", ["aaa", "a", "aa"]],
    ["(?U)(a+)(a*?)", "aaa", ["aaa", "a", "aa"]],
    ["(a|ab)(c|bcd)?", "abcd", ["abcd", "a", "bcd"]],
    ["(x)?(y)", "y", ["y", "", "y"]],
    ["(?P<name>b)(?:c)(d)", "abcd", ["bcd", "b", "d"]],
    ["((a)|b)*", "ab", ["ab", "b", "a"]],
    ["(a){2}", "aaa", ["aa", "a"]],
    ["(?i)(É)", "é", ["é", "é"]],
    ["(😀)(.)", "a😀b", ["😀b", "😀", "b"]],
    ["(\\b)", "a b", ["", ""]],
    ["", "abc", [""]],
    ["^$", "abc", undefined],
    ["zzz", "abc", undefined],
  ])("%s on %j", (pattern, text, captured) => {
    expect(submatchFinder(pattern)(text)).toEqual(captured);
  });
});

test("finds the same match as a backtracking engine", () => {
  const part = fc.constantFrom("a", "b", ".", "[ab]", "(a|b)", "(ab|a)", "(?:b)", "(a(b)?)");
  const count = fc.constantFrom("", "", "*", "+", "?", "*?", "+?", "??", "{2}", "{1,2}");
  const branch = fc.array(fc.tuple(part, count), { minLength: 1, maxLength: 4 });
  const pattern = fc
    .array(branch, { minLength: 1, maxLength: 2 })
    .map((branches) => branches.map((parts) => parts.flat().join("")).join("|"));
  const text = fc.string({ unit: fc.constantFrom("a", "b", "c"), maxLength: 8 });
  fc.assert(
    fc.property(pattern, text, (source, on) => {
      expect(submatchFinder(source)(on)?.[0]).toBe(new RegExp(source, "u").exec(on)?.[0]);
    }),
    { numRuns: 500 },
  );
});

test("captures in linear time", () => {
  expect(submatchFinder("^((a+)+)$")("a".repeat(2000) + "!")).toBeUndefined();
  expect(submatchFinder("((x+)(x+))y")("x".repeat(400))).toBeUndefined();
});

test("rejects invalid patterns of captures with Go's error text", () => {
  expect(() => submatchFinder("(")).toThrow("error parsing regexp: missing closing ): `(`");
});

test("counts thousands of groups, whose positions each step would copy", () => {
  expect(() => submatchFinder("(.*)".repeat(2300))("a".repeat(10))).toThrow("(limit: filter_work)");
  expect(submatchFinder("(.)".repeat(100))("a".repeat(100))).toHaveLength(101);
});

test(
  "compiles anchored patterns with hundreds of optional characters in linear time",
  { tags: "ci" },
  () => {
    const optional = Array.from({ length: 450 }, (_, at) =>
      String.fromCharCode(0x100 + 2 * at, 63),
    );
    const budget = new RegexBudget();
    const cpuSeconds = startCpuTimer();
    for (let i = 0; i < 10; i += 1) {
      const matches = compile(`^${optional.join("")}$`, budget);
      expect([matches("\u0100\u0104"), matches("\u0104\u0100")]).toEqual([true, false]);
    }
    // The one-pass analysis would take about 7 s.
    expect(cpuSeconds()).toBeLessThan(2);
  },
);

test("a long pattern has the same groups and errors as a short one", () => {
  const long = "x".repeat(100);
  expect(submatchFinder(`^(a)(b)?${long}|(c)`)(`a${long}`)).toEqual([`a${long}`, "a", "", ""]);
  expect(() => submatchFinder(`(${long}`)).toThrow(`missing closing ): \`(${long}\``);
  for (const repetition of ["*", "+", "?", "{2}"]) {
    expect(() => submatchFinder(repetition + long)).toThrow("missing argument to repetition");
  }
});

test("an unused pattern keeps no compiled program in memory", { tags: "ci" }, async () => {
  const usedBytes = async (): Promise<number> => {
    await yieldToEventLoop();
    return measureHeap();
  };
  const before = await usedBytes();
  const patterns = Array.from({ length: 40 }, (_, at) => `${"a{1000}".repeat(9)}|b${at}`);
  const matchers = patterns.map(regexMatcher);
  const finders = patterns.map(submatchFinder);
  expect((await usedBytes()) - before).toBeLessThan(5_000_000);
  expect([matchers[7]?.("b7"), matchers[7]?.("b8"), finders[7]?.("b7")]).toEqual([
    true,
    false,
    ["b7"],
  ]);
});

test.each([
  ["an infinite count", `{0${"9".repeat(400)}}`],
  ["an infinite product", `a${"{0999}".repeat(200)}{01}`],
])("counts the rest of a pattern after %s", (_, start) => {
  const pattern = `${start}(?i)[${"B-\u{1E942}".repeat(20)}]`;
  expect(() => new RegexBudget().takeInstructions(pattern)).toThrow("expression too large");
});

test("counts repetitions that are literals", () => {
  expect(() => new RegexBudget().takeInstructions("{01}".repeat(5000) + "(")).toThrow(
    "expression too large",
  );
});

test("counts the transitions between a few large states", () => {
  const characters = (length: number, step: number): string =>
    Array.from({ length }, (_, i) => String.fromCodePoint(0x4e00 + step * i)).join("");
  const matches = compileRegex(`${"x?".repeat(2500)}![${characters(2000, 2)}]`);
  expect(() => matches(characters(4000, 1))).toThrow("Filter takes too long");
});

test("matches thousands of IDs with a list of 50", () => {
  const ids = fc.sample(fc.uuid(), { numRuns: 3000, seed: 1, unbiased: true });
  expect(ids.filter(regexMatcher(ids.slice(0, 50).join("|")))).toHaveLength(50);
});
