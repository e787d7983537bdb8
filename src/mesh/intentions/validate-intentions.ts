/**
 * Normalizes and validates `service-intentions`: the sources of a destination, and what each may
 * request.
 */
import { formatErrorList } from "../../errors/index.ts";
import { encodeKeyText, goQuote } from "../../encoding/go/index.ts";
import {
  foldCase,
  META_KEY_MAX_CHARS,
  META_PAIRS_MAX,
  META_VALUE_MAX_BYTES,
  type JwtRequirement,
  type ServiceIntentions,
  type SourceIntention,
} from "../../model/index.ts";
import { validateServiceName } from "./intention-names.ts";
import { precedenceOf, WILDCARD } from "./match-intentions.ts";
import {
  isAction,
  normalizePermissions,
  requireFewPermissions,
  validatePermissions,
} from "./validate-permissions.ts";

/** How a write identifies its intention. Only writes by ID keep the legacy fields. */
export type WriteStyle = "by ID" | "by name";

/** Sorts the sources by precedence, and completes them. */
export function normalizeIntentions(
  entry: ServiceIntentions,
  style: WriteStyle = "by name",
): ServiceIntentions {
  const Sources = (entry.Sources ?? []).map((source) => normalizeSource(source, entry.Name, style));
  return { ...entry, Sources: Sources.toSorted((a, b) => b.Precedence - a.Precedence) };
}

/** Returns the same object if it is complete, so that a write converts only changed sources. */
function normalizeSource(
  source: SourceIntention,
  destination: string,
  style: WriteStyle,
): SourceIntention {
  const isById = style === "by ID";
  // Keep metadata that is not empty, so that the validation refuses it. The write would lose it.
  const keptMeta = countOf(source.LegacyMeta) === 0 ? null : source.LegacyMeta;
  const fields = {
    Type: source.Type || "consul",
    Precedence: precedenceOf(source.Name, destination),
    Permissions: normalizePermissions(source.Permissions),
    LegacyID: isById ? source.LegacyID : "",
    LegacyMeta: isById ? (source.LegacyMeta ?? {}) : keptMeta,
    LegacyCreateTime: isById ? source.LegacyCreateTime : null,
    LegacyUpdateTime: isById ? source.LegacyUpdateTime : null,
  };
  let name: keyof typeof fields;
  for (name in fields) if (fields[name] !== source[name]) return { ...source, ...fields };
  return source;
}

type Meta = ServiceIntentions["Meta"];
const countOf = (meta: Meta): number => (meta === null ? 0 : Object.keys(meta).length);

/**
 * Returns the first error of an entry that a client writes: Consul's rules, and those of the
 * leader.
 *
 * @throws {LimitError}
 */
export function validateIntentions(entry: ServiceIntentions): string | undefined {
  const { Name } = entry;
  const sources = entry.Sources ?? [];
  const error = validateServiceName(Name) ?? validateEntry(entry, "by name");
  if (error !== undefined) return error;
  const names = new Set<string>();
  for (const [i, source] of sources.entries()) {
    requireFewPermissions(source);
    const fault = validateServiceName(source.Name);
    if (fault !== undefined) return `Sources[${i}].${fault}`;
    const name = `${source.Peer}/${foldCase(source.Name)}`;
    if (names.has(name)) return `Sources[${i}] defines ${goQuote(source.Name)} more than once`;
    names.add(name);
  }
  return undefined;
}

/**
 * Returns Consul's first error for a normalized entry. The state machine uses it, so it has no
 * further rules.
 */
export function validateEntry(entry: ServiceIntentions, style: WriteStyle): string | undefined {
  const { Name, Sources, JWT, Meta } = entry;
  const error = validateName(Name) ?? validateJwt(JWT);
  if (error !== undefined) return error;
  if (style === "by ID" && countOf(Meta) > 0) {
    return "Meta must be omitted for legacy intention writes";
  }
  if (metaErrorsOf(Meta).length > 0) return formatErrorList(metaErrorsOf(Meta));
  if (!Sources?.length) return "At least one source is required";
  const seen = new Set<string>();
  for (const [i, source] of Sources.entries()) {
    const fault =
      validateSourceNames(source) ??
      descriptionErrorOf(source.Description) ??
      validateLegacyFields(source, style) ??
      validateDecision(source, Name, style);
    if (fault !== undefined) return `Sources[${i}].${fault}`;
    const jwtFault = source.Permissions?.map((one) => validateJwt(one.JWT)).find(Boolean);
    if (jwtFault !== undefined) return jwtFault;
    const key = keyOfSource(source);
    if (seen.has(key)) return `Sources[${i}] defines ${quoteSource(source)} more than once`;
    seen.add(key);
  }
  return undefined;
}

export const keyOfSource = ({ Peer, Name }: SourceIntention): string =>
  `${Peer.length} ${Peer}${Name}`;

/** Names a source in an error. Long names are cut off. */
export const quoteSource = ({ Peer, Name }: SourceIntention): string =>
  `${Peer === "" ? "" : `peer(${goQuote(Peer)}) `}${goQuote(Name)}`;

function validateName(name: string): string | undefined {
  if (name === "") return "Name is required";
  return name !== WILDCARD && name.includes(WILDCARD)
    ? "Name: wildcard character '*' cannot be used with partial values"
    : undefined;
}

function validateSourceNames({ Name, Peer, SamenessGroup }: SourceIntention): string | undefined {
  if (Name !== "" && SamenessGroup !== "") {
    return "SamenessGroup: Sameness groups are a Consul Enterprise feature. ";
  }
  return (
    validateName(Name) ??
    (Peer.includes(WILDCARD) ? "Peer: cannot use wildcard '*' in peer" : undefined)
  );
}

function validateJwt(jwt: JwtRequirement): string | undefined {
  const unnamed = jwt?.Providers?.filter(({ Name }) => Name === "") ?? [];
  if (unnamed.length === 0) return undefined;
  return formatErrorList(unnamed.map(() => "JWT provider name is required"));
}

function validateLegacyFields(source: SourceIntention, style: WriteStyle): string | undefined {
  if (style === "by name") {
    return source.LegacyMeta === null ? undefined : "LegacyMeta must be omitted";
  }
  if (source.Peer !== "") return "Peer cannot be set by legacy intentions";
  const missing = (["LegacyCreateTime", "LegacyUpdateTime", "LegacyID"] as const).find(
    (field) => !source[field],
  );
  return metaErrorsOf(source.LegacyMeta)[0] ?? (missing && `${missing} must be set`);
}

function validateDecision(
  { Action, Permissions, Type }: SourceIntention,
  destination: string,
  style: WriteStyle,
): string | undefined {
  const permissions = Permissions ?? [];
  if ((style === "by ID" || permissions.length === 0) && !isAction(Action)) {
    return "Action must be set to 'allow' or 'deny'";
  }
  if (permissions.length > 0) {
    if (Action !== "") return "Action must be omitted if Permissions are specified";
    if (destination === WILDCARD) {
      return "Permissions cannot be specified on intentions with wildcarded destinations";
    }
  }
  return Type === "consul" ? validatePermissions(permissions) : "Type must be set to 'consul'";
}

const isLonger = (text: string, maxBytes: number): boolean =>
  3 * text.length > maxBytes && encodeKeyText(text).length > maxBytes;

export const descriptionErrorOf = (description: string): string | undefined =>
  isLonger(description, META_VALUE_MAX_BYTES)
    ? `Description exceeds maximum length ${META_VALUE_MAX_BYTES}`
    : undefined;

export function metaErrorsOf(meta: Meta): readonly string[] {
  const pairs = Object.entries(meta ?? {});
  if (pairs.length > META_PAIRS_MAX) {
    return [`Meta exceeds maximum element count ${META_PAIRS_MAX}`];
  }
  return pairs.flatMap(([key, value]) => [
    ...(isLonger(key, META_KEY_MAX_CHARS)
      ? [`Meta key ${goQuote(key)} exceeds maximum length ${META_KEY_MAX_CHARS}`]
      : []),
    ...(isLonger(value, META_VALUE_MAX_BYTES)
      ? [`Meta value for key ${goQuote(key)} exceeds maximum length ${META_VALUE_MAX_BYTES}`]
      : []),
  ]);
}
