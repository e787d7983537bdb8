/**
 * Reads reports of usage. Each report is a request to all servers, so a page reads it once and does
 * not poll.
 */
import type { Client, UsageReport } from "@rollcall/client";
import { useMemo } from "preact/hooks";
import { client, datacenter } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { token } from "../api/token.ts";
import { failureReason, NO_VERDICT, unknown, type Verdict } from "./usage.ts";

const TIMEOUT_MS = 15_000;

/** Either a report, or the reason why there is none. */
export type Usage = Readonly<{ report?: UsageReport; failure?: string }>;

export interface UsageQuestion {
  readonly question: "service" | "key" | "token" | "policy" | "services" | "keys" | "tokens";
  /** The name of a service, a prefix of keys, or the ID of a token or a policy. */
  readonly name?: string;
  readonly period: string;
}

function ask({ usage }: Client, { question, name = "", period }: UsageQuestion) {
  const options = { since: period, timeoutMs: TIMEOUT_MS };
  if (question === "services" || question === "keys" || question === "tokens") {
    return usage.list({ ...options, kind: question.slice(0, -1), prefix: name });
  }
  return usage[question](name, options);
}

function needsOf({ question, name = "" }: UsageQuestion): string {
  if (question.startsWith("key")) {
    const group = /^[^/]*\/[^/]*\//.exec(name)?.[0] ?? name;
    return `\`key:read\` on all keys${group && ` under \`${group}\``}`;
  }
  return question.startsWith("token") || question === "policy" ? "`acl:read`" : "`service:read`";
}

/**
 * Reads the usage report for a question, as a hook. Returns undefined while the report loads, and
 * without a question. It never returns the answer to an earlier question.
 */
export function useUsage(
  asked: UsageQuestion | undefined,
  reloadKey: unknown = "",
): Usage | undefined {
  const key = JSON.stringify([asked, datacenter.value, token.value, reloadKey]);
  const { value } = useLoaded(async () => {
    if (asked === undefined) return undefined;
    const usage = await ask(client.peek(), asked).then(
      (report): Usage => ({ report }),
      (error: Error): Usage => ({ failure: failureReason(error, needsOf(asked)) }),
    );
    return { key, usage };
  }, key);
  return value?.key === key ? value.usage : undefined;
}

/** Returns a function that gives the verdict on a service or a token of a list. */
export function useVerdicts(usage: Usage | undefined): (name: string) => Verdict {
  return useMemo(() => {
    const byName = new Map((usage?.report?.Verdicts ?? []).map((one) => [one.Name, one]));
    const missing = usage?.failure === undefined ? NO_VERDICT : unknown(usage.failure);
    return (name) => byName.get(name) ?? missing;
  }, [usage]);
}
