/**
 * The `Policies` topic of `rollcall status`: the stored ACL policies whose rules are cut short by a
 * syntax mistake. Without any, it is omitted.
 */
import type { Facts } from "./facts.ts";
import { problem, unread, type Findings } from "./findings.ts";

const NAMES_MAX = 10;

export function judgePolicies({ reports }: Facts): Findings {
  // The topics `Certificates` and `Disks` already show this error.
  if (reports.error !== undefined) return { ...unread("policies", reports), isOmitted: true };

  // All servers have the same policies, but those of Consul and of 3.0.0 report none.
  const lists = (reports.value.Servers ?? []).map((report) => report.CutPolicies ?? []);
  const names = lists.find(({ length }) => length > 0) ?? [];
  if (names.length === 0) return { Summary: "", Problems: [], isOmitted: true };

  const count = names.length === 1 ? "1 policy" : `${names.length} policies`;
  const listed = names.slice(0, NAMES_MAX).join(", ") + (names.length > NAMES_MAX ? ", …" : "");
  const text = names.includes("")
    ? `A syntax mistake cuts off the rules of ${count}. You need acl:read to see which`
    : `A syntax mistake cuts off the rules of ${count}: ${listed}`;
  const runbook = "docs/runbooks/tokens.md#a-policy-is-cut-short";
  return {
    Summary: `${count} cut short`,
    Problems: [problem("policies:cut-short", "warning", text, runbook)],
  };
}
