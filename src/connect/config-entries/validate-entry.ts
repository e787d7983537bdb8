/** Normalizes config entries, and validates each by itself (Consul: agent/structs/config_entry*.go). */
import { formatErrorList, refused } from "../../errors/index.ts";
import {
  unknownFieldsOf,
  validateGatewayMode,
  type ConfigEntry,
  type ConfigEntryKind,
  type ConfigEntryOf,
} from "../../model/index.ts";
import { GLOBAL } from "../discovery-chain/index.ts";
import { unsupportedPartOf, validateScopesAndRanges } from "./later-fields.ts";
import { validateAccessLogs } from "./validate-access-logs.ts";
import { normalizeDefaults, validateDefaults, validateProxyMode } from "./validate-defaults.ts";
import { validateIngress, validateTerminating } from "./validate-gateway.ts";
import { normalizeIntentions, validateIntentions } from "../intentions/index.ts";
import { validateMesh } from "./validate-mesh.ts";
import { validateResolver } from "./validate-resolver.ts";
import { normalizeRouter, validateRouter } from "./validate-router.ts";
import { normalizeSplitter, validateSplitter } from "./validate-splitter.ts";

interface Rules<E> {
  readonly normalize?: (entry: E) => E;
  /** Returns Consul's text for the first error. */
  readonly validate?: (entry: E) => string | undefined;
}

const RULES: { readonly [K in ConfigEntryKind]?: Rules<ConfigEntryOf<K>> } = {
  "service-defaults": {
    normalize: normalizeDefaults,
    validate: (entry) => validateDefaults(entry) ?? validateGatewayMode(entry.MeshGateway.Mode),
  },
  "proxy-defaults": {
    normalize: (entry) => ({ ...entry, Name: entry.Name || GLOBAL }),
    validate: (entry) =>
      entry.Name !== GLOBAL
        ? `invalid name ("${entry.Name}"), only "${GLOBAL}" is supported`
        : (validateProxyMode(entry) ?? validateAccessLogs(entry)),
  },
  "service-router": { normalize: normalizeRouter, validate: validateRouter },
  "service-splitter": { normalize: normalizeSplitter, validate: validateSplitter },
  "service-resolver": { validate: validateResolver },
  "ingress-gateway": {
    normalize: (entry) => ({
      ...entry,
      Listeners:
        entry.Listeners &&
        entry.Listeners.map((listener) => ({
          ...listener,
          Protocol: listener.Protocol.toLowerCase() || "tcp",
        })),
    }),
    validate: validateIngress,
  },
  "terminating-gateway": { validate: validateTerminating },
  "service-intentions": { normalize: normalizeIntentions, validate: validateIntentions },
  mesh: { normalize: (entry) => ({ ...entry, Name: MESH }), validate: validateMesh },
};

/** The name of the only entry of the kind `mesh`. */
const MESH = "mesh";

const META_PAIRS_MAX = 64;
const META_KEY_MAX = 128;
const META_VALUE_MAX = 512;

/**
 * Returns the entry as servers store it.
 *
 * @throws {RollcallError} `request/refused` with Consul's text; `request/bad` for another namespace
 */
export function normalizeConfigEntry<E extends ConfigEntry>(entry: E): E {
  const rules = (RULES[entry.Kind as ConfigEntryKind] ?? {}) as Rules<E>;
  const normalized = rules.normalize?.(entry) ?? entry;
  // Intentions that were read can be written back: sources of peers, and requirements for JWTs, allow no connection here.
  const isKept = entry.Kind === "service-intentions" && unknownFieldsOf(entry).length === 0;
  const unsupported = isKept ? undefined : unsupportedPartOf(normalized);
  if (unsupported !== undefined)
    throw refused(`Rollcall does not support ${unsupported}: remove it from the config entry`);
  const metaErrors = validateMeta(entry.Meta ?? {});
  if (metaErrors.length > 0) throw refused(formatErrorList(metaErrors));
  const error =
    (normalized.Name === "" ? "Name is required" : undefined) ??
    rules.validate?.(normalized) ??
    (isKept ? undefined : validateScopesAndRanges(normalized));
  if (error !== undefined) throw refused(error);
  return normalized;
}

function validateMeta(meta: Readonly<Record<string, string>>): readonly string[] {
  const pairs = Object.entries(meta);
  if (pairs.length > META_PAIRS_MAX) {
    return [`Meta exceeds maximum element count ${META_PAIRS_MAX}`];
  }
  return pairs.flatMap(([key, value]) => [
    ...(key.length > META_KEY_MAX
      ? [`Meta key "${key}" exceeds maximum length ${META_KEY_MAX}`]
      : []),
    ...(value.length > META_VALUE_MAX
      ? [`Meta value for key "${key}" exceeds maximum length ${META_VALUE_MAX}`]
      : []),
  ]);
}
