/** Tables of the records that the state store does not interpret (`OpaqueRecord`). */
import { intentionsOf } from "../../connect/intentions/index.ts";
import { foldedNamesOf, type OpaqueRecord, type ServiceIntentions } from "../../model/index.ts";
import { foldCase, joinKey } from "./keys.ts";
import { getRecords, getText } from "./opaque-record.ts";
import { decodeIntention, decodeStoredEntry, decodeInAdvance } from "./record-decoder.ts";
import { sizeOfOpaqueRecord } from "./record-size.ts";
import { Table } from "./table.ts";

type OpaqueTable = Table<OpaqueRecord, "secondary">;

type KeyOf = (record: OpaqueRecord) => string;

/** @param secondaryKeyOf returns the keys in the secondary index, which leaves out "" */
function table(
  keyOf: KeyOf,
  secondaryKeyOf: (record: OpaqueRecord) => string | readonly string[] = () => "",
  onPut?: (record: OpaqueRecord) => void,
): () => OpaqueTable {
  const indexes = {
    secondary: (record: OpaqueRecord): readonly string[] =>
      [secondaryKeyOf(record)].flat().filter((key) => key !== ""),
  };
  return () => new Table({ key: keyOf, indexes, onPut, sizeOf: sizeOfOpaqueRecord });
}

const folded =
  (field: string): KeyOf =>
  (record) =>
    foldCase(getText(record, field));

/** Source and destination: unique among intentions. */
const intentionEnds: KeyOf = (intention) =>
  ["SourceNS", "SourceName", "DestinationNS", "DestinationName"]
    .map((field) => joinKey(foldCase(getText(intention, field)), ""))
    .join("");

/** Key of the only record in the table of the CA's configuration. */
export const CA_CONFIG_KEY = "";

const TABLES = {
  /** By secret: legacy tokens have no accessor. */
  aclTokens: table((token) => getText(token, "SecretID"), folded("AccessorID")),
  aclPolicies: table(folded("ID"), folded("Name")),
  aclRoles: table(folded("ID"), folded("Name")),
  aclBindingRules: table(folded("ID"), (rule) =>
    joinKey(foldCase(getText(rule, "AuthMethod")), foldCase(getText(rule, "ID"))),
  ),
  aclAuthMethods: table(folded("Name")),
  intentions: table(
    folded("ID"),
    intentionEnds,
    decodeInAdvance((record) => foldedNamesOf(decodeIntention(record))),
  ),
  caRoots: table((root) => getText(root, "ID")),
  caProviderStates: table((state) => getText(state, "ID")),
  caConfig: table(() => CA_CONFIG_KEY),
  configEntries: table(
    (entry) => joinKey(foldCase(getText(entry, "Kind")), foldCase(getText(entry, "Name"))),
    (entry) => getRecords(entry, "Sources").map((source) => getText(source, "LegacyID")),
    decodeInAdvance((record) => {
      const entry = decodeStoredEntry(record);
      if (entry?.Kind === "service-intentions")
        intentionsOf(entry as ServiceIntentions).map(foldedNamesOf);
    }),
  ),
  federationStates: table(folded("Datacenter")),
} as const;

export type OpaqueTableName = keyof typeof TABLES;
export type OpaqueTables = Readonly<Record<OpaqueTableName, OpaqueTable>>;

/** The rows of the index table that a change of each table bumps. */
export const OPAQUE_INDEX_ROWS: Readonly<Record<OpaqueTableName, readonly string[]>> = {
  aclTokens: ["acl-tokens"],
  aclPolicies: ["acl-policies"],
  aclRoles: ["acl-roles"],
  aclBindingRules: ["acl-binding-rules"],
  aclAuthMethods: ["acl-auth-methods"],
  intentions: ["connect-intentions"],
  caRoots: ["connect-ca-roots"],
  caProviderStates: ["connect-ca-builtin"],
  caConfig: [],
  configEntries: ["config-entries"],
  federationStates: ["federation-states"],
};

const NAMES = Object.keys(TABLES) as OpaqueTableName[];

const tablesBy = (create: (name: OpaqueTableName) => OpaqueTable): OpaqueTables =>
  Object.fromEntries(NAMES.map((name) => [name, create(name)])) as unknown as OpaqueTables;

export const emptyOpaqueTables = (): OpaqueTables => tablesBy((name) => TABLES[name]());
export const cloneOpaqueTables = (tables: OpaqueTables): OpaqueTables =>
  tablesBy((name) => tables[name].clone());
