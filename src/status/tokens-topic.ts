/**
 * The `Tokens` topic of `rollcall status`: the tokens in use that expire soon or have expired.
 * The servers select them (src/server/usage/expiring-tokens.ts). Without any, it is omitted.
 */
import type { ExpiringToken } from "@rollcall/client";
import type { Facts } from "./facts.ts";
import { gone, problem, unread, type Findings, type Problem } from "./findings.ts";

const [HOUR_S, DAY_S] = [3600, 86_400];
/** A token with a shorter lifetime gets only a warning, because its owner knows of its expiry. */
const CRITICAL_LIFETIME_MIN_S = 7 * DAY_S;
const CRITICAL_LEFT_S = DAY_S;

export function judgeTokens({ reports }: Facts): Findings {
  // The topics `Certificates` and `Disks` already show this error.
  if (reports.error !== undefined) return { ...unread("tokens", reports), isOmitted: true };

  // Each server reports the tokens of the calls that it has received.
  const reported = (reports.value.Servers ?? []).flatMap((report) => report.ExpiringTokens ?? []);
  const keyOf = (token: ExpiringToken): string =>
    [token.CreateIndex, token.AccessorID, token.LifetimeSeconds].join();
  // The map keeps the last report of each token, so the worst one must be last.
  const worstLast = reported.toSorted((a, b) => worstFirst(b, a));
  const tokens = [...new Map(worstLast.map((token) => [keyOf(token), token])).values()];
  // The tokens that a secondary datacenter has replicated together share their index, and so their
  // problem, which names them all.
  const problems = new Map<number, Problem>();
  for (const token of tokens.toSorted(worstFirst)) {
    const [worse, own] = [problems.get(token.CreateIndex), problemOf(token)];
    problems.set(token.CreateIndex, worse ? { ...worse, Text: `${worse.Text}. ${own.Text}` } : own);
  }
  return {
    Summary: summaryOf(tokens),
    Problems: [...problems.values()],
    isOmitted: tokens.length === 0,
    outcomeOf: (name) =>
      name === "" ? undefined : gone("The expiring token is no longer in use or was deleted"),
  };
}

function summaryOf(tokens: readonly ExpiringToken[]): string {
  const expiredCount = tokens.filter(({ SecondsLeft }) => SecondsLeft < 0).length;
  if (expiredCount === 1) return "1 token in use has expired";
  if (expiredCount > 1) return `${expiredCount} tokens in use have expired`;
  const { length } = tokens;
  return length === 1 ? "1 token in use expires soon" : `${length} tokens in use expire soon`;
}

const isCritical = ({ SecondsLeft, LifetimeSeconds }: ExpiringToken): boolean =>
  SecondsLeft < CRITICAL_LEFT_S && LifetimeSeconds >= CRITICAL_LIFETIME_MIN_S;

const worstFirst = (a: ExpiringToken, b: ExpiringToken): number =>
  Number(isCritical(b)) - Number(isCritical(a)) || a.SecondsLeft - b.SecondsLeft;

function problemOf(token: ExpiringToken): Problem {
  const { CreateIndex, AccessorID, Description, SecondsLeft } = token;
  const [unit, unitS] = SecondsLeft < 2 * DAY_S ? ["hours", HOUR_S] : ["days", DAY_S];
  const count = Math.floor(SecondsLeft / unitS);
  const when = count < 2 ? "within 2 hours" : `in ${count} ${unit}`;
  const expiry = SecondsLeft < 0 ? "has expired" : `expires ${when}`;
  const text =
    AccessorID === ""
      ? `A token in use ${expiry}. You need acl:read to see which one`
      : `Token ${AccessorID}${Description && ` (${Description})`} ${expiry}${SecondsLeft < 0 ? " but was used within the last hour" : ""}`;
  const runbook = "docs/runbooks/tokens.md#a-token-expires";
  return problem(
    `tokens/${CreateIndex}`,
    isCritical(token) ? "critical" : "warning",
    text,
    runbook,
  );
}
