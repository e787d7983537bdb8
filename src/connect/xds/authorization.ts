/**
 * Intentions as rules of Envoy's RBAC filters. Envoy evaluates them for each connection, or for each HTTP request.
 *
 * The filter gets its rules as a resource of its own, so that a new intention does not replace the listener: Envoy would
 * close all connections then. Only if a source loses its access, they must close. `nextGeneration` tells when.
 */
import { createHash } from "node:crypto";
import { LIMITS, memoryUpTo } from "../../limits/index.ts";
import { spiffeUri } from "../csr/index.ts";
import { foldCase, oncePer, requiresJwt } from "../../model/index.ts";
import { measurePermissions } from "../intentions/index.ts";
import { jwtRules } from "./jwt-filter.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import { escapeRegex, headerMatcher, methodMatcher, regexMatcher } from "./matchers.ts";
import type { HttpPermission, ProxySnapshot, SourceIntention } from "./proxy-snapshot.ts";

const FILTERS = {
  tcp: "envoy.extensions.filters.network.rbac.v3.RBAC",
  http: "envoy.extensions.filters.http.rbac.v3.RBAC",
} as const;
const WILDCARD = "*";
/** The memory of the rule for one source, without its name and permissions. */
const SOURCE_BYTES = 1024;

export type Access = Pick<ProxySnapshot, "intentions" | "isAllowedByDefault" | "trustDomain">;

/** Names a filter and the resource with its configuration. */
const nameOf = (layer: keyof typeof FILTERS, identity?: string): string =>
  identity === undefined ? `authorization-${layer}` : `authorization-${layer}:${identity}`;

/** The filter in a listener. @param identity that of the `ProxySnapshot` */
export const authorizationFilter = (layer: keyof typeof FILTERS, identity?: string): Message => ({
  name: nameOf(layer, identity),
  config_discovery: {
    config_source: { ads: {}, resource_api_version: "V3" },
    type_urls: [`type.googleapis.com/${FILTERS[layer]}`],
  },
});

export function authorizationConfig(
  layer: keyof typeof FILTERS,
  access: Access & Pick<ProxySnapshot, "identity">,
): TypedMessage {
  const policies = Object.fromEntries(
    decidingIntentions(access).flatMap((intention, index, all) => {
      const permission = permissionOf(intention, layer, access.isAllowedByDefault);
      if (permission === undefined) return [];
      const earlier = intention.SourceName === WILDCARD ? all.slice(0, index) : [];
      const others = earlier.map(({ SourceName }) => SourceName);
      const principal = principalOf(intention.SourceName, others, access.trustDomain);
      return [[`intention-${index}`, { permissions: [permission], principals: [principal] }]];
    }),
  );
  const stats = layer === "tcp" ? { stat_prefix: "connect_authz" } : {};
  return typed("envoy.config.core.v3.TypedExtensionConfig", {
    name: nameOf(layer, access.identity),
    typed_config: typed(FILTERS[layer], { rules: { action: "ALLOW", policies }, ...stats }),
  });
}

/** Returns how many of the first intentions fit into the rules of a service. */
const countFitting = oncePer((intentions: Access["intentions"]): number => {
  let sizeBytes = 0;
  const end = intentions.findIndex(({ SourceName, Permissions, JWT }) => {
    if (JWT) sizeBytes += memoryUpTo(JWT, Infinity);
    sizeBytes += SOURCE_BYTES + 2 * SourceName.length + measurePermissions(Permissions ?? []);
    return sizeBytes > LIMITS.intention_rules_size.value;
  });
  return end < 0 ? intentions.length : end;
});

/** Reports whether the rules deny sources because their intentions do not fit. */
export const hasTooManyRules = ({ intentions }: Pick<Access, "intentions">): boolean =>
  countFitting(intentions) < intentions.length;

/** Whether an intention decides about single requests. */
export const hasPermissions = oncePer(({ intentions }: Pick<ProxySnapshot, "intentions">) =>
  intentions.some(({ Permissions }) => (Permissions ?? []).length > 0),
);

/** Returns the access with `deny` for each source that has permissions. */
export const denyingPermissions = <T extends Pick<Access, "intentions">>(access: T): T => ({
  ...access,
  intentions: access.intentions.map((one) =>
    (one.Permissions ?? []).length > 0 ? { ...one, Action: "deny", Permissions: null } : one,
  ),
});

/** Returns one intention for each named source, and at last one for all others. Denies those that do not fit. */
function decidingIntentions(access: Access): readonly SourceIntention[] {
  const bySource = new Map<string, SourceIntention>();
  for (const intention of access.intentions.slice(0, countFitting(access.intentions))) {
    const source = foldCase(intention.SourceName);
    if (!bySource.has(source)) bySource.set(source, intention);
    // It applies to everything that is left.
    if (source === WILDCARD) return [...bySource.values()];
  }
  const Action = access.isAllowedByDefault && !hasTooManyRules(access) ? "allow" : "deny";
  return [...bySource.values(), { SourceName: WILDCARD, Action }];
}

/** Matches the SPIFFE ID of a service in any datacenter. @param others sources to which `*` does not apply */
function principalOf(source: string, others: readonly string[], trustDomain: string): Message {
  if (source !== WILDCARD) {
    const id = { kind: "service", trustDomain, datacenter: "", service: source } as const;
    const [, name = ""] = spiffeUri(id).split("/svc/");
    return serviceMatcher(escapeRegex(name), trustDomain);
  }
  const all = serviceMatcher("[^/]+", trustDomain);
  if (others.length === 0) return all;
  const not = others.map((other) => ({ not_id: principalOf(other, [], trustDomain) }));
  return { and_ids: { ids: [all, ...not] } };
}

/** Names of services are equal if they differ only in case. */
const serviceMatcher = (nameRegex: string, trustDomain: string): Message => ({
  authenticated: {
    principal_name: {
      safe_regex: regexMatcher(
        `spiffe://${escapeRegex(trustDomain)}/ns/default/dc/[^/]+/svc/(?i:${nameRegex})`,
      ),
    },
  },
});

/** Returns which requests an intention allows; undefined for none. Connections without HTTP have no permissions, and no tokens. */
function permissionOf(
  intention: SourceIntention,
  layer: keyof typeof FILTERS,
  isAllowedByDefault: boolean,
): Message | undefined {
  const allowed = allowedRequests(intention, layer, isAllowedByDefault);
  const tokens = jwtRules(intention.JWT);
  if (allowed === undefined || tokens.length === 0) return allowed;
  return layer === "tcp" ? undefined : allOf([allowed, ...tokens], []);
}

function allowedRequests(
  { Action, Permissions: given }: SourceIntention,
  layer: keyof typeof FILTERS,
  isAllowedByDefault: boolean,
): Message | undefined {
  const Permissions = given ?? [];
  if (Permissions.length === 0) return Action === "allow" ? { any: true } : undefined;
  if (layer === "tcp" || Permissions.some(({ HTTP }) => HTTP === null)) return undefined;
  const matchers = Permissions.map(({ HTTP }) => requestMatcher(HTTP ?? {}));
  const allowed = Permissions.flatMap((permission, index) =>
    permission.Action === "allow"
      ? [allOf([matchers[index] as Message, ...jwtRules(permission.JWT)], matchers.slice(0, index))]
      : [],
  );
  if (isAllowedByDefault) allowed.push(allOf([{ any: true }], matchers));
  return allowed.length === 0 ? undefined : { or_rules: { rules: allowed } };
}

/** Matches requests that all of the first matchers match, and none of the others. */
const allOf = (matchers: readonly Message[], except: readonly Message[]): Message => ({
  and_rules: { rules: [...matchers, ...except.map((not_rule) => ({ not_rule }))] },
});

function requestMatcher(http: HttpPermission): Message {
  const { PathExact, PathPrefix, PathRegex, Header, Methods } = http;
  const rules: Message[] = (Header ?? []).map((header) => ({ header: headerMatcher(header) }));
  if (PathExact) rules.push({ url_path: { path: { exact: PathExact } } });
  if (PathPrefix) rules.push({ url_path: { path: { prefix: PathPrefix } } });
  if (PathRegex) rules.push({ url_path: { path: { safe_regex: regexMatcher(PathRegex) } } });
  if (Methods && Methods.length > 0) rules.push({ header: methodMatcher(Methods) });
  return rules.length === 0 ? { any: true } : { and_rules: { rules } };
}

/** The access that open connections were accepted with. */
export interface Generation {
  readonly access: Access;
  readonly id: string;
}

/**
 * Returns the same generation as long as every source keeps the access that it had. A new one closes all open connections.
 * An agent that restarts continues the generation if the intentions have not changed since.
 */
export function nextGeneration(previous: Generation | undefined, access: Access): Generation {
  if (previous !== undefined && !losesAccess(previous.access, access)) {
    return { id: previous.id, access };
  }
  const content = JSON.stringify([decidingIntentions(access), access.isAllowedByDefault]);
  return { id: createHash("sha256").update(content).digest("hex").slice(0, 8), access };
}

function losesAccess(before: Access, after: Access): boolean {
  const hasSameDefault = before.isAllowedByDefault === after.isAllowedByDefault;
  if (hasSameDefault && before.intentions === after.intentions) return false;
  const [old, current] = [accessBySource(before), accessBySource(after)];
  const [oldRest, currentRest] = [old.get(WILDCARD), current.get(WILDCARD)];
  return [...old.keys(), ...current.keys()].some((source) => {
    const next = current.get(source) ?? currentRest;
    const last = old.get(source) ?? oldRest;
    if (next === "all" || last === "none") return false;
    // Whether some permissions allow more than others is not evaluated.
    return last !== next;
  });
}

const accessBySource = (access: Access): ReadonlyMap<string, string> =>
  new Map(decidingIntentions(access).map((one) => [foldCase(one.SourceName), accessOf(one)]));

function accessOf({ Action, Permissions, JWT = null }: SourceIntention): string {
  if (!Permissions?.length && Action !== "allow") return "none";
  return Permissions?.length || requiresJwt({ JWT }) ? JSON.stringify([Permissions, JWT]) : "all";
}
