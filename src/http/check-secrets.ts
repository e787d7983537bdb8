/**
 * Hides the credentials in the definitions of checks from callers who may only read these checks.
 *
 * Only a check that was registered directly in the catalog has a definition there. A caller who may
 * write the check gets it unchanged, because consul-esm runs it, and Terraform compares it.
 */
import type { Authorizer } from "../acl/index.ts";
import { mapValues } from "../collections/index.ts";
import { RollcallError } from "../errors/index.ts";
import { hideCredentials } from "../http-client/index.ts";
import { oncePer, type HealthCheck } from "../model/index.ts";
import type { MethodName } from "../rpc/index.ts";
import { callerOf } from "./permission.ts";
import type { HttpRequest } from "./request.ts";

/** A check, an instance or a node with its checks, or a result of a transaction. */
type Item =
  | HealthCheck
  | { readonly Checks: readonly HealthCheck[] | null }
  | { readonly Check: HealthCheck | null };

/** The list with the checks, for each method whose result a route returns with definitions. */
const LISTS: Readonly<Partial<Record<MethodName, string>>> = {
  "Health.ChecksInState": "HealthChecks",
  "Health.NodeChecks": "HealthChecks",
  "Health.ServiceChecks": "HealthChecks",
  "Health.ConnectNodes": "Nodes",
  "Health.IngressNodes": "Nodes",
  "Health.ServiceNodes": "Nodes",
  "PreparedQuery.Execute": "Nodes",
  "Internal.NodeDump": "Dump",
  "Internal.NodeInfo": "Dump",
  "Txn.Apply": "Results",
  "Txn.Read": "Results",
};
const HIDDEN = "***";
const HIDDEN_IN_URL = /(^|\/\/)\*{3}@|[?#]\*{3}$/;

/**
 * Returns the reply of a method as the request's token may see it. The result is a promise only if
 * the reply has credentials.
 */
export function hideCheckSecrets<R>(
  request: HttpRequest,
  method: MethodName,
  reply: R,
): R | Promise<R> {
  const name = LISTS[method];
  if (name === undefined || request.context.permissions === undefined) return reply;
  const { value } = reply as { readonly value: Readonly<Record<string, readonly Item[] | null>> };
  const items = value[name] ?? [];
  const checks = findChecksWithSecrets(items);
  if (checks.length === 0) return reply;

  return findAuthorizer(request).then((authorizer) => {
    const writable = new Set(checks.filter((check) => authorizer && canWrite(authorizer, check)));
    // The two usual cases return the same list for the same result, whose encoding is then cached.
    if (writable.size === checks.length) return reply;
    const shown = writable.size === 0 ? hideAll(items) : hideExcept(items, writable);
    return { ...reply, value: { ...value, [name]: shown } };
  });
}

/**
 * Refuses a check that one token has read and another writes back, which would lose its
 * credentials.
 *
 * @throws {RollcallError} `request/bad`
 */
export function rejectHiddenSecrets({ Definition }: HealthCheck): void {
  const { HTTP, Header, Body, ScriptArgs } = Definition;
  const field = Object.entries({
    HTTP: HIDDEN_IN_URL.test(HTTP),
    Header: Object.values(Header ?? {}).some((values) => values?.includes(HIDDEN)),
    Body: Body === HIDDEN,
    ScriptArgs: ScriptArgs?.includes(HIDDEN),
  }).find(([, isHidden]) => isHidden)?.[0];
  if (field === undefined) return;
  throw new RollcallError(
    "request/bad",
    `The check has ${HIDDEN} in place of credentials in Definition.${field}. To get them, read the check with a token that can write it`,
  );
}

/** Runs for each lookup, so it calls no function for an ordinary check. */
function findChecksWithSecrets(items: readonly Item[]): readonly HealthCheck[] {
  const found: HealthCheck[] = [];
  for (const item of items) {
    const checks = "Checks" in item ? item.Checks : ["Check" in item ? item.Check : item];
    for (const check of checks ?? []) {
      if (check === null) continue;
      const { HTTP, Header, Body, ScriptArgs } = check.Definition;
      if (Header || Body || ScriptArgs || (HTTP && /[@?#]/.test(HTTP))) found.push(check);
    }
  }
  return found;
}

/** Returns undefined for a token that only the datacenter of the result knows. */
async function findAuthorizer(request: HttpRequest): Promise<Authorizer | undefined> {
  try {
    return (await callerOf(request)).authorizer;
  } catch (error) {
    if (error instanceof RollcallError) return undefined;
    throw error;
  }
}

/** Uses `explain`, because `allows` would add `write` to the recorded needs of a mere reader. */
const canWrite = (authorizer: Authorizer, { Node, ServiceName }: HealthCheck): boolean =>
  authorizer.explain(ServiceName === "" ? "node" : "service", ServiceName || Node, "write")
    .isAllowed;

function hideExcept(items: readonly Item[], kept: ReadonlySet<HealthCheck>): readonly Item[] {
  const hide = (check: HealthCheck) => (kept.has(check) ? check : withoutSecrets(check));
  return items.map((item) => {
    if ("Checks" in item) return { ...item, Checks: item.Checks?.map(hide) ?? null };
    return "Check" in item ? { ...item, Check: item.Check && hide(item.Check) } : hide(item);
  });
}

const hideAll = oncePer((items: readonly Item[]) => hideExcept(items, new Set()));

function withoutSecrets(check: HealthCheck): HealthCheck {
  const { HTTP, Header, Body, ScriptArgs } = check.Definition;
  const Definition = {
    ...check.Definition,
    HTTP: hideCredentials(HTTP),
    Header: Header && mapValues(Header, (values) => values?.map(() => HIDDEN) ?? null),
    Body: Body && HIDDEN,
    ScriptArgs: ScriptArgs?.map(() => HIDDEN) ?? null,
  };
  return { ...check, Definition };
}
