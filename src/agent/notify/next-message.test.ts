/** The comparison, with verdicts that are written by hand. */
import { expect, test } from "vitest";
import type { ClusterVerdict, Level, Problem } from "../../status/index.ts";
import { nextMessage, type Comparison } from "./next-message.ts";
import { advanceStreaks, NO_STREAKS, type Selection } from "./open-problems.ts";

const DEFAULTS: Selection = {
  name: "ops",
  level: "critical",
  ignoredTopics: [],
  servicePrefixes: [],
  afterMs: 15_000,
  includesOutput: false,
};

/**
 * Returns a verdict for a state of the service `shop`. A `?` makes its topic unknown. With the
 * state `unknown`, the problem itself has that level, as a replication of ACLs can.
 */
function verdictOf(state: string): ClusterVerdict {
  const IsUnknown = state.endsWith("?") || state === "unknown";
  const level = state.replace("?", "");
  const texts = { Text: "", Runbook: "" };
  const Problems: Problem[] = [];
  if (level === "critical" || level === "warning" || level === "unknown") {
    Problems.push({ ...texts, ID: "services/shop", Service: "shop", Status: level });
  }
  if (state.endsWith("?")) Problems.push({ ...texts, ID: "services:unknown", Status: "unknown" });
  return {
    topics: [{ Name: "Services", Status: level as Level, IsUnknown, Summary: "", Problems }],
    outcomeOf(id) {
      const problem = Problems.find(({ ID }) => ID === id);
      if (problem !== undefined) return { kind: "open", problem };
      return IsUnknown ? { kind: "unknown" } : { kind: "resolved", text: "" };
    },
  };
}

/**
 * Returns the messages for a history such as `ok 20, critical 30`, in which each state lasts for
 * some seconds. During a state that begins with `!`, deliveries fail. `×3` repeats the history.
 */
function messagesOf(history: string, settings: Partial<Selection> = {}): string {
  const selection = { ...DEFAULTS, ...settings };
  let state: Pick<Comparison, "streaks" | "accepted" | "lastDelivery"> = {
    streaks: NO_STREAKS,
    accepted: new Map(),
    lastDelivery: "none",
  };
  const [steps = "", count = 1] = history.split(" ×");
  const messages: string[] = [];
  let atMs = 0;
  for (const step of Array.from({ length: Number(count) }, () => steps.split(", ")).flat()) {
    const [name = "", seconds] = step.split(" ");
    for (const endMs = atMs + 1000 * Number(seconds); atMs < endMs; atMs += 5000) {
      const observation = { verdict: verdictOf(name.replace("!", "")), atMs };
      const streaks = advanceStreaks(state.streaks, observation, selection, state.accepted);
      state = { ...state, streaks };
      const due = nextMessage({ ...state, observation, selection, startedAtMs: 0 });
      if (due === undefined) continue;
      if (name.startsWith("!")) {
        state = { ...state, lastDelivery: "failed" };
        continue;
      }
      state = { streaks, accepted: due.accepted, lastDelivery: "accepted" };
      const lines = due.message.lines.map((line) => `${line.state} ${line.level}`);
      messages.push(`${atMs / 1000} ${due.message.kind}: ${lines.join(", ") || "none"}`);
    }
  }
  return messages.join("; ");
}

const START = "15 summary: none";
const OPENED = "15 summary: new critical";

// oxfmt-ignore
test.each([
  ["says nothing about a short problem", "ok 30, critical 15, ok 100", START],
  ["opens a problem that has lasted", "ok 30, critical 20", `${START}; 45 change: new critical`],
  ["does not add up separate short problems", "ok 30, critical 10, ok 5, critical 15", START],
  ["ends a problem after a minute of absence", "critical 20, ok 65", `${OPENED}; 80 change: resolved ok`],
  ["starts that minute again after a relapse", "critical 20, ok 60, critical 5, ok 60", OPENED],
  ["says that a problem is only a warning now", "critical 20, warning 100, ok 100", `${OPENED}; 80 change: lowered warning`],
  ["repeats a critical problem every four hours", "critical 28820", `${OPENED}; 14415 reminder: open critical; 28815 reminder: open critical`],
  ["repeats a topic that the sender cannot read", "? 15000", "15 summary: new unknown; 14415 reminder: open unknown"],
  ["does not repeat a single unknown subject", "unknown 15000", "15 summary: new unknown"],
  ["resolves nothing of an unknown topic", "critical 20, ? 200, ok 65", `${OPENED}; 35 change: new unknown; 280 change: resolved ok, resolved ok`],
  ["lowers nothing of an unknown topic", "critical 20, warning? 200", `${OPENED}; 35 change: new unknown`],
  ["keeps an unknown problem open while it becomes critical", "unknown 30, critical 20", "15 summary: new unknown; 45 change: new critical"],
  ["opens a problem although every other reading fails", "critical 5, ? 5 ×3", "20 summary: new critical"],
  ["lets a new sender wait for a problem that it sees late", "? 10, critical 20", "25 summary: new critical"],
  ["does not let a new sender end a crash loop between two crashes", "critical 10, ok 10 ×6", "85 summary: new critical"],
  ["lets a new sender report health once the crashes have stopped", "critical 10, ok 10, critical 10, ok 70", "90 summary: none"],
  ["sends the newest state after failed deliveries", "ok 20, !critical 30, !ok 70, ok 5", `${START}; 120 summary: none`],
  ["does not resolve a problem that has returned during failed deliveries", "critical 20, !ok 70, critical 10", `${OPENED}; 90 summary: open critical`],
  ["does not resolve a problem whose topic became unknown during failed deliveries", "critical 20, !ok 70, ? 5", `${OPENED}; 90 summary: open critical`],
])("%s", (_, history, expected) => {
  expect(messagesOf(history)).toBe(expected);
});

test("a new sender waits at most a minute longer while problems come and go", () => {
  expect(messagesOf("ok 20, critical 15", { afterMs: 20_000 })).toBe("");
  const observation = { verdict: verdictOf("critical"), atMs: 75_000 };
  const [accepted, selection] = [new Map(), DEFAULTS];
  const streaks = advanceStreaks(NO_STREAKS, observation, selection, accepted);
  const comparison = { observation, selection, streaks, accepted, lastDelivery: "none" } as const;
  expect(nextMessage({ ...comparison, startedAtMs: 1 })).toBeUndefined();
  expect(nextMessage({ ...comparison, startedAtMs: 0 })?.message.kind).toBe("summary");
});

// oxfmt-ignore
test.each([
  ["reports a warning that becomes critical", "warning 30, critical 20", "15 summary: new warning; 45 change: new critical"],
  ["also reports that while the topic is unknown", "warning 30, critical? 20", "15 summary: new warning; 45 change: new critical, new unknown"],
  ["ignores a warning that is critical for a moment", "warning 30, critical 10, warning 100", "15 summary: new warning"],
  ["keeps a lowered problem open", "critical 20, warning 70, ok 65", `${OPENED}; 80 change: lowered warning; 150 change: resolved ok`],
  ["skips the warning on the way to health", "critical 20, warning 20, ok 65", `${OPENED}; 100 change: resolved ok`],
  ["does not repeat a warning", "warning 15000", "15 summary: new warning"],
])("with the level warning, %s", (_, history, expected) => {
  expect(messagesOf(history, { level: "warning" })).toBe(expected);
});

test.each<[Partial<Selection>, string]>([
  [{ ignoredTopics: ["services"] }, START],
  [{ servicePrefixes: ["cart"] }, START],
  [{ servicePrefixes: ["cart", "sh"] }, OPENED],
  [{ afterMs: 0 }, "0 summary: new critical"],
])("selects the problems with %j", (settings, expected) => {
  expect(messagesOf("critical 20", settings)).toBe(expected);
});

test("a receiver for some services still learns that their topic is unknown", () => {
  expect(messagesOf("? 20", { servicePrefixes: ["cart"] })).toBe("15 summary: new unknown");
});
