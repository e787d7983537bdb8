/** The DNS name of a prepared query, which commands accept in place of a service's name. */

export interface QueryName {
  readonly name: string;
  /** The datacenter that stores the query, or "" for the default. */
  readonly datacenter: string;
}

/**
 * Parses `NAME.query[.DATACENTER[.dc]].consul`, and returns undefined for any other text.
 * client/src/query-lookup.ts has the same rule.
 */
export function parseQueryName(text: string): QueryName | undefined {
  const [, name, datacenter = ""] =
    /^(.+)\.query(?:\.([\w-]+)(?:\.dc)?)?\.consul\.?$/.exec(text) ?? [];
  return name === undefined ? undefined : { name, datacenter };
}
