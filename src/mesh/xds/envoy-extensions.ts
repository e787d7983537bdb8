/**
 * Envoy extensions: they change the resources of a sidecar, in the order of their list (Consul
 * docs: "Envoy extensions").
 */
import { formatErrorList, messageOf, refused, RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  isBuiltExtension,
  oncePer,
  struct,
  text,
  type BuiltExtension,
  type EnvoyExtension,
} from "../../model/index.ts";
import {
  decodeArguments,
  DIRECTIONS,
  insertFilter,
  requireOneOf,
  type Extension,
} from "./extension.ts";
import {
  externalAuthorization,
  findAuthorizer,
  type Authorizer,
} from "./external-authorization.ts";
import { typed, type ResourceMessages } from "./messages.ts";
import { propertyOverride } from "./property-override.ts";
import type { ProxySnapshot } from "./proxy-snapshot.ts";

const LuaArguments = struct("Arguments", { ProxyType: text(), Listener: text(), Script: text() });

/** Runs a script for each HTTP request. */
function lua(given: EnvoyExtension): Extension {
  const { Listener: direction, Script } = decodeArguments(LuaArguments, given);
  if (Script === "") throw refused("missing Script value");
  requireOneOf("Listener", direction, DIRECTIONS);
  const typed_config = typed("envoy.extensions.filters.http.lua.v3.Lua", {
    default_source_code: { inline_string: Script },
  });
  const insertion = { direction, http: { name: "envoy.filters.http.lua", typed_config } };
  return { apply: (all) => ({ ...all, listener: insertFilter(all.listener, insertion) }) };
}

const BUILDERS: Readonly<Record<BuiltExtension, (given: EnvoyExtension) => Extension>> = {
  "builtin/ext-authz": externalAuthorization,
  "builtin/lua": lua,
  "builtin/property-override": propertyOverride,
};

/** Returns the extension, or why there is none. */
const build = oncePer((given: EnvoyExtension): Extension | string => {
  const { Name } = given;
  if (!isBuiltExtension(Name)) return `Rollcall does not support the ${goQuote(Name)} extension`;
  try {
    return BUILDERS[Name](given);
  } catch (error) {
    if (error instanceof RollcallError) return messageOf(error).trim();
    throw error;
  }
});

/** Matches a comparison with a version, such as `>= 1.26.0`. */
const CONSTRAINT = /^\s*(=|!=|[<>]=?|~>)?\s*v?\d+(\.\d+)*([-+~A-Za-z][\w.+~-]*)?\s*$/;

/**
 * Validates the extensions of a config entry. Their constraints of versions have no effect, as in
 * Consul 1.16.4.
 *
 * @throws {RollcallError} `request/refused`
 */
export function requireValidExtensions(extensions: readonly EnvoyExtension[]): void {
  const errors = extensions.flatMap((one, index) => {
    const name = `invalid EnvoyExtensions[${index}]`;
    for (const field of ["EnvoyVersion", "ConsulVersion"] as const) {
      const part = one[field].split(",").find((each) => !CONSTRAINT.test(each));
      if (one[field] !== "" && part !== undefined) {
        return `${name}.${field}: Malformed constraint: ${part}`;
      }
    }
    const built = build(one);
    return typeof built === "string" ? `${name}[${one.Name}]: ${built}` : [];
  });
  if (errors.length > 0) throw refused(formatErrorList(errors));
}

/** Returns why no proxy can apply the extension. */
export function faultOfExtension(one: EnvoyExtension): string | undefined {
  const built = build(one);
  return typeof built === "string" ? built.replace(/\s+/g, " ") : undefined;
}

/**
 * Whether a proxy must pass no traffic without the extension. External authorization restricts
 * access even if it is not required.
 */
export const isMissingRestriction = (one: EnvoyExtension): boolean =>
  (one.Required || one.Name === "builtin/ext-authz") && faultOfExtension(one) !== undefined;

/** Returns what keeps each extension of a proxy from working. */
export const faultsOfExtensions = (proxy: ProxySnapshot): readonly string[] =>
  (proxy.extensions ?? []).flatMap((one) => {
    const built = build(one);
    const fault = typeof built === "string" ? faultOfExtension(one) : built.faultOf?.(proxy);
    const result = isMissingRestriction(one) ? "; the proxy denies all traffic" : "";
    return fault === undefined ? [] : `${one.Name}: ${fault}${result}`;
  });

/** Returns the known upstreams that authorize the traffic of a proxy. */
export const authorizersOf = (proxy: ProxySnapshot): readonly Authorizer[] =>
  (proxy.extensions ?? []).flatMap((one) => {
    const built = build(one);
    const service = typeof built === "string" ? undefined : built.authorizer;
    return service ? (findAuthorizer(proxy, service) ?? []) : [];
  });

/** Returns the `authorizers` of a snapshot. */
export const authorizerClusters = (proxy: ProxySnapshot): ReadonlyMap<string, string> =>
  new Map(authorizersOf(proxy).map(({ service, cluster }) => [service, cluster]));

export const applyExtensions = (
  messages: ResourceMessages,
  proxy: ProxySnapshot,
): ResourceMessages =>
  (proxy.extensions ?? [])
    .map((one) => build(one))
    .reduce((all, built) => (typeof built === "string" ? all : built.apply(all, proxy)), messages);
