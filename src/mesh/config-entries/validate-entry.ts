/**
 * Normalizes config entries, and validates each by itself (Consul: agent/structs/config_entry*.go).
 */
import { formatErrorList, refused, messageOf, RollcallError } from "../../errors/index.ts";
import type { JsonValue } from "../../encoding/json/index.ts";
import {
  unknownFieldsOf,
  type ConfigEntry,
  type ConfigEntryKind,
  type ConfigEntryOf,
} from "../../model/index.ts";
import { GLOBAL } from "../discovery-chain/index.ts";
import { decodeConfigEntry } from "./decode-entry.ts";
import { newestFieldOf, unsupportedPartOf, validateScopesAndRanges } from "./later-fields.ts";
import { validatePatternsOfEntry } from "./regular-expressions.ts";
import {
  normalizeApiGateway,
  validateApiGateway,
  validateCertificateFiles,
  validateInlineCertificate,
} from "./validate-api-gateway.ts";
import {
  normalizeDefaults,
  validateAccessLogs,
  validateDefaults,
  validateFailoverPolicy,
  validateProxyMode,
} from "./validate-defaults.ts";
import { normalizeExportedServices, validateExportedServices } from "./validate-exports.ts";
import { validateIngress, validateTerminating } from "./validate-gateway.ts";
import { normalizeIntentions, validateIntentions, metaErrorsOf } from "../intentions/index.ts";
import { normalizeJwtProvider, validateJwtProvider } from "./validate-jwt-provider.ts";
import { validateMesh } from "./validate-mesh.ts";
import { normalizeResolver, validateLocality, validateResolver } from "./validate-resolver.ts";
import { normalizeRouter, validateRouter } from "./validate-router.ts";
import {
  normalizeHttpRoute,
  normalizeParents,
  validateHttpRoute,
  validateTcpRoute,
} from "./validate-routes.ts";
import { normalizeSplitter, validateSplitter } from "./validate-splitter.ts";

interface Rules<E> {
  readonly normalize?: (entry: E) => E;
  /** Returns Consul's text for the first error. */
  readonly validate?: (entry: E) => string | undefined;
}

const RULES: { readonly [K in ConfigEntryKind]?: Rules<ConfigEntryOf<K>> } = {
  "service-defaults": { normalize: normalizeDefaults, validate: validateDefaults },
  "proxy-defaults": {
    normalize: (entry) => ({ ...entry, Name: entry.Name || GLOBAL }),
    validate: (entry) =>
      entry.Name !== GLOBAL
        ? `invalid name ("${entry.Name}"), only "${GLOBAL}" is supported`
        : (validateProxyMode(entry) ??
          validateAccessLogs(entry) ??
          validateFailoverPolicy(entry) ??
          validateLocality(entry)),
  },
  "service-router": { normalize: normalizeRouter, validate: validateRouter },
  "service-splitter": { normalize: normalizeSplitter, validate: validateSplitter },
  "service-resolver": { normalize: normalizeResolver, validate: validateResolver },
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
  "jwt-provider": { normalize: normalizeJwtProvider, validate: validateJwtProvider },
  "api-gateway": { normalize: normalizeApiGateway, validate: validateApiGateway },
  "bound-api-gateway": { validate: () => "only the leader writes bound-api-gateway" },
  "http-route": { normalize: normalizeHttpRoute, validate: validateHttpRoute },
  "tcp-route": { normalize: normalizeParents, validate: validateTcpRoute },
  "inline-certificate": { validate: validateInlineCertificate },
  "file-system-certificate": { validate: validateCertificateFiles },
  "exported-services": { normalize: normalizeExportedServices, validate: validateExportedServices },
  "service-intentions": { normalize: normalizeIntentions, validate: validateIntentions },
  mesh: { normalize: (entry) => ({ ...entry, Name: MESH }), validate: validateMesh },
};

/** The name of the only entry of the kind `mesh`. */
const MESH = "mesh";

const rulesOf = <E extends ConfigEntry>({ Kind }: E) =>
  (RULES[Kind as ConfigEntryKind] ?? {}) as Rules<E>;

/** Reports whether the entry, as servers store it, has something that Consul 1.16 does not know. */
export const hasNewestFields = (entry: ConfigEntry): boolean =>
  newestFieldOf(rulesOf(entry).normalize?.(entry) ?? entry) !== undefined;

/**
 * Returns the entry as servers store it.
 *
 * @throws {RollcallError} `request/refused` with Consul's text; `request/bad` for another namespace
 */
export function normalizeConfigEntry<E extends ConfigEntry>(entry: E): E {
  const rules = rulesOf(entry);
  const normalized = rules.normalize?.(entry) ?? entry;
  // Intentions that were read can be written back: sources of peers, and requirements for JWTs,
  // allow no connection here.
  const isKept = entry.Kind === "service-intentions" && unknownFieldsOf(entry).length === 0;
  const unsupported = isKept ? undefined : unsupportedPartOf(normalized);
  if (unsupported !== undefined) {
    throw refused(`Rollcall does not support ${unsupported}: remove it from the config entry`);
  }
  const metaErrors = metaErrorsOf(entry.Meta);
  if (metaErrors.length > 0) throw refused(formatErrorList(metaErrors));
  const error =
    (normalized.Name === "" ? "Name is required" : undefined) ??
    rules.validate?.(normalized) ??
    validatePatternsOfEntry(normalized) ??
    (isKept ? undefined : validateScopesAndRanges(normalized));
  if (error !== undefined) throw refused(error);
  return normalized;
}

/**
 * Returns the entries of `config_entries.bootstrap` as servers store them. Validates each by
 * itself: only the leader knows the other entries.
 *
 * @throws {RollcallError} `config/invalid` with Consul's text
 */
export function parseBootstrapEntries(blocks: readonly object[]): readonly ConfigEntry[] {
  return blocks.map((block, index) => {
    try {
      return normalizeConfigEntry(decodeConfigEntry(block as JsonValue));
    } catch (error) {
      const text = `config_entries.bootstrap[${index}]: ${messageOf(error)}`;
      throw new RollcallError("config/invalid", text, { cause: error });
    }
  });
}
