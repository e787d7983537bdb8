/** The type numbers of log commands and snapshot records that Rollcall does not know. */

/**
 * Whether a type number can belong to a Consul after 1.16, whose types end at 43. Those of Consul
 * Enterprise start at 64.
 */
export const isLaterRecordType = (type: number): boolean => type >= 44 && type <= 63;

/**
 * Returns whether records and commands of an unknown type are dropped (`skip_record_types`). Called
 * once for each of them.
 */
export type SkipsType = (type: number) => boolean;
