/**
 * Writes a message as text for people. Anyone who may register a service chooses its name, so no
 * name may add a line, hide the rest of its line, or mention the members of a chat.
 */
import { groupBy } from "../../collections/index.ts";
import { TOOL_LIMITS } from "../../limits/index.ts";
import { VISIBLE_AGAIN, type Line, type Message } from "./next-message.ts";
import { overviewUrl, runbookUrl, serviceUrl, type Origin } from "./ui-links.ts";

/** The number of problems that a message names. It only counts the others. */
export const NAMED_MAX: number = TOOL_LIMITS.notify_problems.value;
const WORD_MAX_CHARS = TOOL_LIMITS.notify_word_length.value;
const LINE_MAX_CHARS = TOOL_LIMITS.notify_line_length.value;

/** Matches line breaks, control characters, and those that change the direction of the text. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;
const LONG_WORD = new RegExp(`(\\S{${WORD_MAX_CHARS}})\\S+`, "gu");
const LONG_LINE = new RegExp(`^(.{${LINE_MAX_CHARS}}).+`, "u");

/** Returns a text as one line of limited length, in which each name has a limited length too. */
export const shorten = (text: string): string =>
  text.replaceAll(INVISIBLE, " ").replaceAll(LONG_WORD, "$1…").replace(LONG_LINE, "$1…");

/** Matches the characters with which chat programs begin a mention, a link or a style. */
const MARKUP = /[<>@[\]*~`]/g;
/** The distance from an ASCII character to its full-width form in Unicode. */
const FULL_WIDTH_OFFSET = 0xfe_e0;

/**
 * Replaces markup with its full-width form, such as `＠`, which looks similar and has no effect.
 * Most chat programs have no way to escape these characters.
 */
const withoutMarkup = (text: string): string =>
  text.replaceAll(MARKUP, (mark) => String.fromCodePoint(mark.charCodeAt(0) + FULL_WIDTH_OFFSET));

/** Returns the text of a message that names its first `namedCount` problems. */
export function messageText(message: Message, origin: Origin, namedCount: number): string {
  const named = joinTopics(message.lines.slice(0, namedCount));
  const runbooks = named.map(({ state, runbook }) => (isOpen(state) ? runbook : ""));
  const lines = named.flatMap((line, at) => {
    const url = serviceUrl(origin, line);
    // Problems that follow each other and have the same runbook name it once.
    const hasRunbook = runbooks[at] !== "" && runbooks[at] !== runbooks[at + 1];
    return [
      withoutMarkup(lineText(line)),
      ...(url === "" ? [] : [`Open ${url}`]),
      ...(hasRunbook ? [`See ${runbookUrl(origin, line) || line.runbook}`] : []),
    ];
  });

  const others = message.lines.slice(namedCount);
  const counts = [...groupBy(others, labelOf)].map(([label, all]) => `${all.length} ${label}`);
  const title = `Rollcall ${origin.datacenter}: ${titleOf(message)} (from ${origin.server})`;
  const areAllLinked =
    named.length > 0 &&
    others.length === 0 &&
    named.every((line) => serviceUrl(origin, line) !== "");
  return [
    withoutMarkup(shorten(title)),
    ...lines,
    ...(others.length > 0 ? [`and ${others.length} more: ${counts.join(", ")}`] : []),
    ...(origin.uiUrl === "" || areAllLinked ? [] : [`Open ${overviewUrl(origin)}`]),
  ].join("\n");
}

/**
 * Joins the lines of topics that are unknown for the same reason, or are visible again. One fault
 * hides many topics, and their lines would bury the line about the fault.
 */
function joinTopics(lines: readonly Line[]): Line[] {
  const split = lines.map((line, at) => {
    const [, name = "", reason = ""] = /^(\w+): (.*)$/s.exec(line.text) ?? [];
    const isShared =
      name !== "" && (line.level === "unknown" || (reason === VISIBLE_AGAIN && !line.service));
    return { line, name, reason, key: isShared ? `${line.state} ${reason}` : String(at) };
  });
  return [...groupBy(split, ({ key }) => key).values()].flatMap(([first, ...others]) => {
    if (first === undefined || others.length === 0) return first?.line ?? [];
    const names = new Set([first, ...others].map(({ name }) => name));
    return { ...first.line, text: `${[...names].join(", ")}: ${first.reason}` };
  });
}

const isOpen = (state: Line["state"]): boolean => state === "new" || state === "open";

const problems = (count: number): string => (count === 1 ? "problem" : "problems");

function titleOf({ kind, lines, openCount }: Message): string {
  if (kind === "test") return "this is a test message";
  if (openCount === 0) return "no open problems";
  const newCount = lines.filter(({ state }) => state === "new").length;
  return newCount === 0
    ? `${openCount} open ${problems(openCount)}`
    : `${newCount} new ${problems(newCount)}, ${openCount} open`;
}

const labelOf = ({ state, level }: Line): string => (level === "ok" ? state : level).toUpperCase();

function lineText(line: Line): string {
  const start = `${labelOf(line)} ${shorten(line.text).replace(/\.$/, "")}`;
  const age = ageText(line.ageMs);
  switch (line.state) {
    case "new":
      return start;
    case "open":
      return `${start}, open for ${age}`;
    case "lowered":
      return `${start}, no longer critical after ${age}`;
    case "gone":
    case "resolved":
      return `${start}, after ${age}`;
  }
}

function ageText(ageMs: number): string {
  const minutes = Math.max(1, Math.round(ageMs / 60_000));
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`;
}
