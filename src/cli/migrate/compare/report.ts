/** Counts and groups the results of a comparison, and prints them without secrets. */
import { escapePath } from "../../../encoding/go/index.ts";
import { JsonNumber } from "../../../encoding/json/index.ts";
import { VERSION } from "../../../model/index.ts";
import type { Caller } from "./callers.ts";
import { FREE_FORM, type Mismatch } from "./mismatches.ts";
import type { Question } from "./questions.ts";

/** A mismatch as it is reported. Only `Example` has names or values. */
export interface Finding {
  /** The ID of the documented difference; undefined if there is none. */
  readonly ID: string | undefined;
  readonly Route: string;
  readonly Field: string;
  /** The types on both sides, such as `number` or `missing`. For the status, the status itself. */
  readonly Consul: string;
  readonly Rollcall: string;
  readonly Example?: Readonly<Record<"Request" | "Difference", string>> | undefined;
}

/** The result of a comparison. All numbers count requests. */
export interface ComparisonReport extends Readonly<Record<Outcome | "Requests", number>> {
  readonly ConsulVersion: string;
  readonly RollcallVersion: string;
  readonly DocumentedByID: Readonly<Record<string, number>>;
  readonly Differences: readonly (Finding & { readonly Count: number })[];
  readonly NotCompared: readonly string[];
}
type Outcome = "Equal" | "Changed" | "Documented" | "Different";

const NEVER_COMPARED = [
  "your apps' own requests, such as those with filters or tags",
  "the agent's own endpoints, DNS over UDP, and reverse lookups",
  "writes, waiting in blocking queries, Envoy's configuration, and the protocols between agents",
];
/** Any other text can be a secret, such as a key's value or a check's output. */
const PRINTABLE_FIELDS =
  /^(status|headers\..*)$|\.(Node|(Service)?(Name|Kind|Address)|Service|Status|Type|Protocol|Action|Target|Datacenter)$/;
/** The IDs of sessions and prepared queries grant access, like the secrets of tokens. */
const UUID = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/gi;

export const formatCount = (count: number): string =>
  String(count).replace(/\B(?=(\d{3})+$)/g, ",");

function typeOf(value: unknown): string {
  if (value === undefined) return "missing";
  if (value === null) return "null";
  if (value instanceof JsonNumber) return "number";
  return Array.isArray(value) ? "list" : typeof value;
}

/** Describes a mismatch, and drops every value that could be a secret. */
export function describeMismatch(
  question: Question,
  caller: Caller,
  { path, field, consul, rollcall }: Mismatch,
): Omit<Finding, "ID"> {
  const isFreeForm = path.some((key) => FREE_FORM.test(String(key)));
  const show = (value: unknown): string => {
    if (value === undefined || value === null) return typeOf(value);
    if (value instanceof JsonNumber && !isFreeForm) return value.text;
    const isSecret = typeof value === "string" && value !== "" && !PRINTABLE_FIELDS.test(field);
    const isHidden = isFreeForm || isSecret || typeof value === "object";
    return isHidden ? `<${typeOf(value)}>` : JSON.stringify(value);
  };

  const place = path
    .map((key) => (typeof key === "number" ? `[${key}]` : `.${escapePath(key.toWellFormed())}`))
    .join("")
    .slice(1);
  const values =
    Array.isArray(consul) && Array.isArray(rollcall)
      ? "the order differs"
      : `Consul ${show(consul)}, Rollcall ${show(rollcall)}`;
  const token = caller.secret === "" ? "" : `, with ${caller.label}`;
  const summarize = field === "status" ? String : typeOf;
  return {
    Route: question.route,
    Field: field,
    Consul: summarize(consul),
    Rollcall: summarize(rollcall),
    Example: {
      Request: `${formatRequest(question)}${token}`.replace(UUID, "<id>"),
      Difference: `${place}: ${values}`.replace(UUID, "<id>"),
    },
  };
}

function formatRequest(question: Question): string {
  if (question.kind === "dns") return `DNS ${question.type} ${question.name}`;
  const query = question.query.map(([key, value]) => escapePath(key) + (value && "=…")).join("&");
  return `GET ${escapePath(question.path)}${query && "?"}${query}`;
}

/** Collects the results of a run. */
export class Tally {
  /** The HTTP requests with the user's own token, by whether their data could be compared. */
  readonly ownReads = { compared: 0, missed: 0 };
  readonly #counts = { Requests: 0, Equal: 0, Changed: 0, Documented: 0, Different: 0 };
  readonly #documented: Record<string, number> = {};
  readonly #groups = new Map<string, Finding & { Count: number }>();
  readonly #gaps = new Set<string>();

  /** Counts a request. Its findings are undefined if its data has changed since the snapshot. */
  add(findings: readonly Finding[] | undefined): void {
    const ids = new Set(findings?.map(({ ID }) => ID));
    let outcome: Outcome = findings === undefined ? "Changed" : "Equal";
    if (ids.size > 0) outcome = ids.has(undefined) ? "Different" : "Documented";
    this.#counts.Requests += 1;
    this.#counts[outcome] += 1;
    for (const id of ids) {
      if (id !== undefined) this.#documented[id] = (this.#documented[id] ?? 0) + 1;
    }

    const counted = new Set<string>();
    for (const finding of findings ?? []) {
      const key = JSON.stringify({ ...finding, Example: undefined });
      const group = this.#groups.get(key) ?? { ...finding, Count: 0 };
      if (!counted.has(key)) group.Count += 1;
      counted.add(key);
      this.#groups.set(key, group);
    }
  }

  /** Records something that this run has not compared. */
  addGap(text: string): void {
    this.#gaps.add(text);
  }

  toReport(ConsulVersion: string): ComparisonReport {
    return {
      ConsulVersion,
      RollcallVersion: VERSION,
      ...this.#counts,
      DocumentedByID: this.#documented,
      Differences: [...this.#groups.values()].toSorted((a, b) => b.Count - a.Count),
      NotCompared: [...this.#gaps, ...NEVER_COMPARED],
    };
  }
}

export function formatJson(report: ComparisonReport, hasDetails: boolean): string {
  const keep = (key: string, value: unknown) =>
    key === "Example" && !hasDetails ? undefined : value;
  return `${JSON.stringify(report, keep, 4)}\n`;
}

/** Formats the report for a person. Documented differences get examples only with `hasDetails`. */
export function formatText(report: ComparisonReport, hasDetails: boolean): string {
  const total = formatCount(report.Requests);
  const row = (count: number | undefined, text: string): string =>
    `  ${(count === undefined ? "" : formatCount(count)).padStart(total.length)}  ${text}`;
  const differ = (count: number): string => (count === 1 ? "differs" : "differ");
  const ids = Object.entries(report.DocumentedByID).map(
    ([id, count]) => `${id} (${formatCount(count)})`,
  );

  const counts: readonly (readonly [number, string])[] = [
    [report.Equal, "equal"],
    [report.Changed, "not comparable: the data changed during the run"],
    [report.Documented, `${differ(report.Documented)} as documented: ${ids.join(", ")}`],
    [report.Different, differ(report.Different)],
  ];
  const groups = report.Differences.filter(({ ID }) => hasDetails || ID === undefined).flatMap(
    ({ Count, ID, Example }) => [
      row(Count, `${Example?.Request}${ID === undefined ? "" : ` (${ID})`}`),
      row(undefined, `  ${Example?.Difference}`),
    ],
  );
  return [
    `Compared ${total} requests with Consul ${report.ConsulVersion}.`,
    ...counts.filter(([count]) => count > 0).map(([count, text]) => row(count, text)),
    ...(groups.length > 0 ? ["", "Differences by route and field, with one example each:"] : []),
    ...groups,
    "",
    "Not compared:",
    ...report.NotCompared.map((text) => `  - ${text}`),
    "",
  ].join("\n");
}
