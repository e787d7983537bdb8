import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { CheckStatus } from "../model/index.ts";
import { definition } from "./testkit.ts";
import { countResult, initialStreak, thresholdsOf } from "./thresholds.ts";

const STATUS: Readonly<Record<string, CheckStatus>> = { p: "passing", w: "warning", c: "critical" };

/**
 * Returns the effect of each result: its own status, "w" for a warning, or "." if it is ignored.
 */
function effects(
  results: string,
  successBeforePassing: number,
  failuresBeforeCritical: number,
  failuresBeforeWarning = failuresBeforeCritical,
) {
  const thresholds = { successBeforePassing, failuresBeforeWarning, failuresBeforeCritical };
  let streak = initialStreak(thresholds);
  return results
    .split("")
    .map((letter) => {
      const counted = countResult(streak, STATUS[letter] ?? "critical", thresholds);
      streak = counted.streak;
      if (counted.decision === "warn") return "w";
      return counted.decision === "accept" ? letter : ".";
    })
    .join("");
}

describe("thresholds", () => {
  // p passing, w warning, c critical.
  test.each([
    // results, success before passing, failures before critical, effects
    ["pcpcwc", 0, 0, "pcpcwc"],
    ["pcpcwc", 1, 1, "pcpcwc"],
    // the first result always counts
    ["c", 3, 3, "c"],
    ["p", 3, 3, "p"],
    // later ones need enough consecutive results
    ["pcccp", 0, 3, "p..cp"],
    ["cpppc", 3, 0, "c..pc"],
    // warnings are successes
    ["cwpw", 3, 0, "c..w"],
    ["pwcwc", 1, 2, "pw.w."],
    // a result of the other kind resets the count
    ["pccpcccp", 1, 3, "p..p..cp"],
    // observed in Consul with exit codes 0 2 2 1 0
    ["pccwp", 2, 2, "p.c.p"],
    // the first result starts at the threshold, so the next ones also count
    ["pppp", 3, 3, "pppp"],
    ["cccc", 3, 3, "cccc"],
  ])(
    "%s with success_before_passing %i and failures_before_critical %i: %s",
    (results, success, failures, expected) => {
      expect(effects(results, success, failures)).toBe(expected);
    },
  );

  test.each([
    // results, failures before warning, failures before critical, effects
    ["pcccc", 2, 3, "p.wcc"],
    ["pcccc", 1, 4, "pwwwc"],
    ["pccpcc", 2, 3, "p.wp.w"],
    // the first result always counts
    ["cpc", 1, 3, "cpw"],
  ])(
    "%s with failures_before_warning %i and failures_before_critical %i: %s",
    (results, warn, fail, expected) => {
      expect(effects(results, 0, fail, warn)).toBe(expected);
    },
  );

  test("accept a result if its streak reaches the threshold or includes the first result", () => {
    const results = fc.array(fc.constantFrom("p", "w", "c"), { maxLength: 30 });
    const threshold = fc.integer({ min: 0, max: 5 });
    fc.assert(
      fc.property(results, threshold, threshold, (letters, success, failures) => {
        const text = letters.join("");
        const isFailure = (letter: string): boolean => letter === "c";
        const expected = letters.map((letter, at) => {
          let run = 1;
          while (at >= run && isFailure(letters[at - run] ?? "") === isFailure(letter)) run += 1;
          const includesFirst = run > at;
          return includesFirst || run >= (isFailure(letter) ? failures : success) ? letter : ".";
        });
        expect(effects(text, success, failures)).toBe(expected.join(""));
      }),
    );
  });

  test("treat negative values as 0", () => {
    expect(
      thresholdsOf(definition({ SuccessBeforePassing: -1, FailuresBeforeCritical: 2 })),
    ).toStrictEqual({
      successBeforePassing: 0,
      failuresBeforeWarning: 2,
      failuresBeforeCritical: 2,
    });
  });
});
