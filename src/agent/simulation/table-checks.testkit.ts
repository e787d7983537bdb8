/**
 * Compares a table of the state store with everything that is derived from its records: each
 * secondary index, the counts of properties, the queue and the size. The checks read the schemas in
 * `TABLES`, so they cover a new table or index without a change.
 */
import { isDeepStrictEqual } from "node:util";
import { Table, type TableSchema } from "../../server/state/table.ts";
import { counted, TABLE_NAMES, TABLES, type Tables } from "../../server/state/tables.ts";

export interface NamedTable {
  /** Such as `nodes`, or `east/nodes` in the catalog that was imported from the peer `east`. */
  readonly name: string;
  readonly table: Table<object, string>;
  readonly schema: TableSchema<object, string> & {
    readonly modifyIndexOf?: (record: object) => number;
  };
}

/** Returns all tables of a state, including those of the imported catalogs. */
export function namedTablesOf(tables: Tables, prefix = ""): readonly NamedTable[] {
  const own = TABLE_NAMES.map(
    (name) =>
      ({ name: prefix + name, table: tables[name], schema: TABLES[name] }) as unknown as NamedTable,
  );
  const imported = [...tables.imported].flatMap(([peer, one]) => namedTablesOf(one, `${peer}/`));
  return [...own, ...imported];
}

/**
 * Checks the entries of one record in the secondary indexes, and returns the problem that it finds.
 *
 * @param previous the record that had the key before the last command, if there was one
 */
export function validateIndexEntries(
  { name, table, schema }: NamedTable,
  key: string,
  previous?: object,
): string | undefined {
  const record = table.get(key);
  for (const [indexName, keysOf] of Object.entries(schema.indexes ?? {})) {
    const index = table.index(indexName);
    if (record !== undefined && keysOf(record).some((one) => index.get(one) !== record)) {
      return `the ${indexName} index of ${name} lacks the record ${JSON.stringify(key)}`;
    }
    if (previous === undefined || previous === record) continue;
    if (keysOf(previous).some((one) => index.get(one) === previous)) {
      return `the ${indexName} index of ${name} keeps an old version of ${JSON.stringify(key)}`;
    }
  }
  return undefined;
}

/** Checks a whole table, and returns the first problem that it finds. */
export function validateTable(named: NamedTable): string | undefined {
  const { name, table, schema } = named;
  const rebuilt = new Table(schema);
  for (const [key, record] of table.rows.entries()) {
    if (table.keyOf(record) !== key) return `${name} has another record at ${JSON.stringify(key)}`;
    const problem = validateIndexEntries(named, key);
    if (problem !== undefined) return problem;
    rebuilt.put(record);
  }

  const records = table.rows.values();
  for (const [indexName, keysOf] of Object.entries(schema.indexes ?? {})) {
    if (table.index(indexName).size === new Set(records.flatMap(keysOf)).size) continue;
    return `the ${indexName} index of ${name} has an entry that belongs to no record`;
  }

  for (const [part, read] of Object.entries(DERIVED_PARTS)) {
    if (isDeepStrictEqual(read(table), read(rebuilt))) continue;
    return `the records of ${name} do not match its ${part}`;
  }
  return undefined;
}

const DERIVED_PARTS: Readonly<Record<string, (table: Table<object, string>) => unknown>> = {
  counts: (table) => Object.values(counted).map((kind) => table.propertiesOf(kind)),
  queue: (table) => [...table.queue],
  size: (table) => table.sizeBytes,
};
