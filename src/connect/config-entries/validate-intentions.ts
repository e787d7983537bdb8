/** Normalizes and validates `service-intentions`: the sources of a destination, and what each may request. */
import { foldCase, type ServiceIntentions } from "../../model/index.ts";
import {
  isAction,
  normalizePermissions,
  precedenceOf,
  validatePermissions,
  validateServiceName,
  WILDCARD,
} from "../intentions/index.ts";

type Source = NonNullable<ServiceIntentions["Sources"]>[number];

/** Sorts the sources by precedence, and completes them. */
export function normalizeIntentions(entry: ServiceIntentions): ServiceIntentions {
  const Sources = (entry.Sources ?? []).map((source) => ({
    ...source,
    Type: source.Type || "consul",
    Precedence: precedenceOf(source.Name, entry.Name),
    Permissions: normalizePermissions(source.Permissions),
    LegacyID: "",
    LegacyCreateTime: null,
    LegacyUpdateTime: null,
  }));
  return { ...entry, Sources: Sources.toSorted((a, b) => b.Precedence - a.Precedence) };
}

/** Approximate size of an intention without the name and the metadata of its entry. */
const INTENTION_BYTES = 1000;
/** Servers write the intentions of an entry at once, 0.1 ms for each, and each repeats the name and the metadata. */
const INTENTIONS_MAX_BYTES = 2_500_000;
/** Servers keep several copies of the name for each source. A longer name does not fit into the SNI of a connection anyway. */
const NAME_MAX = 256;

export function validateIntentions(entry: ServiceIntentions): string | undefined {
  const { Name, Sources, Meta } = entry;
  const nameError = validateName(Name);
  if (nameError !== undefined) return nameError;
  if (Name.length > NAME_MAX) return `Name exceeds maximum length ${NAME_MAX}`;
  if (!Sources?.length) return "At least one source is required";
  const sizeBytes = Sources.length * (INTENTION_BYTES + JSON.stringify([Name, Meta]).length);
  if (sizeBytes > INTENTIONS_MAX_BYTES) {
    return `The intentions for ${Sources.length} sources are larger than ${INTENTIONS_MAX_BYTES} bytes`;
  }
  const names = new Set<string>();
  for (const [i, source] of Sources.entries()) {
    const error = validateSource(source, Name);
    if (error !== undefined) return `Sources[${i}].${error}`;
    const name = foldCase(source.Name);
    if (names.has(name)) return `Sources[${i}] defines "${source.Name}" more than once`;
    names.add(name);
  }
  return undefined;
}

const DESCRIPTION_MAX = 512;

function validateName(name: string): string | undefined {
  if (name === "") return "Name is required";
  return name !== WILDCARD && name.includes(WILDCARD)
    ? "Name: wildcard character '*' cannot be used with partial values"
    : validateServiceName(name);
}

function validateSource(source: Source, destination: string): string | undefined {
  const { Name, Action, Type, Description, LegacyMeta } = source;
  const permissions = source.Permissions ?? [];
  const nameError = validateName(Name);
  if (nameError !== undefined) return nameError;
  if (Description.length > DESCRIPTION_MAX) {
    return `Description exceeds maximum length ${DESCRIPTION_MAX}`;
  }
  if (Object.keys(LegacyMeta ?? {}).length > 0) return "LegacyMeta must be omitted";
  if (permissions.length === 0 && !isAction(Action)) {
    return "Action must be set to 'allow' or 'deny'";
  }
  if (permissions.length > 0) {
    if (Action !== "") return "Action must be omitted if Permissions are specified";
    if (destination === WILDCARD) {
      return "Permissions cannot be specified on intentions with wildcarded destinations";
    }
  }
  if (Type !== "consul") return "Type must be set to 'consul'";
  return validatePermissions(permissions);
}
