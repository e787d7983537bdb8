/** The type numbers of log commands and snapshot records that Rollcall does not know. */

/** Consul 1.16 ends at 43, and Consul Enterprise starts at 64. */
export const isLaterRecordType = (type: number): boolean => type >= 44 && type <= 63;

/**
 * Returns whether records and commands of an unknown type are dropped (`skip_record_types`). Called
 * once for each of them.
 */
export type SkipsType = (type: number) => boolean;
