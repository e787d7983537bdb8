/** Runs the detectors of the table of differences. */
import type { Detection, Detector, Detectors } from "./differences/row.ts";
import { ROWS } from "./differences/table.ts";
import type { Facts } from "./facts.ts";

/**
 * A blocker needs a change by the user. A wait ends when the servers are ready. A difference does
 * not prevent the move.
 */
export type Severity = "blocker" | "wait" | "difference";

export interface Finding {
  /** The ID of the row in the table of differences that this finding belongs to. */
  readonly ID: string;
  readonly Severity: Severity;
  readonly Text: string;
  /** The records, agents or settings that it applies to. */
  readonly Subjects: readonly string[];
}

/** A source that the check could not read. */
export interface Unchecked {
  readonly Text: string;
  /** The rows that need it. */
  readonly IDs: readonly string[];
}

const KINDS = ["allows", "blocker", "wait", "difference"] as const;

export function detectorsOf(row: Detection): (readonly [keyof Detectors, Detector])[] {
  return KINDS.flatMap((kind) => {
    const detector = (row as Detectors)[kind];
    return detector === undefined ? [] : [[kind, detector] as const];
  });
}

/** Whether the row can report that Rollcall allows what Consul denies. */
export const isAcceptable = (id: string): boolean =>
  ROWS.some(([other, row]) => other === id && "allows" in row);

/**
 * Runs all detectors on the facts, and collects what they found and what they could not check.
 *
 * @param accepted the rows whose changes from denied to allowed the user wants
 */
export function runDetectors(
  facts: Facts,
  accepted: readonly string[] = [],
): { readonly Findings: readonly Finding[]; readonly Unchecked: readonly Unchecked[] } {
  const findings: Finding[] = [];
  const unchecked = new Map<string, Set<string>>();
  for (const [ID, row] of ROWS) {
    for (const [kind, [text, find]] of detectorsOf(row)) {
      const subjects = new Set<string>();
      for (const found of find(facts)) {
        if (typeof found === "string") subjects.add(found);
        else unchecked.set(found.unread, (unchecked.get(found.unread) ?? new Set()).add(ID));
      }
      if (subjects.size === 0) continue;
      const finding = { ID, Text: text, Subjects: [...subjects] };
      if (kind !== "allows") findings.push({ ...finding, Severity: kind });
      else if (accepted.includes(ID)) findings.push({ ...finding, Severity: "difference" });
      else {
        const Text = `${text} To allow this access, pass -accept=${ID}.`;
        findings.push({ ...finding, Severity: "blocker", Text });
      }
    }
  }
  return {
    Findings: findings.toSorted((a, b) => KINDS.indexOf(a.Severity) - KINDS.indexOf(b.Severity)),
    Unchecked: [...unchecked].map(([Text, ids]) => ({ Text, IDs: [...ids] })),
  };
}
