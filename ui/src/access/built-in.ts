/** The ACL records that every cluster has. The first page needs only this part of the folder. */

/** The ID of the built-in anonymous token. */
export const ANONYMOUS_ID = "00000000-0000-0000-0000-000000000002";
export const GLOBAL_MANAGEMENT_ID = "00000000-0000-0000-0000-000000000001";
/** A record that cannot be deleted, and a policy that cannot be edited. */
export const isBuiltIn = (id: string): boolean =>
  id === ANONYMOUS_ID || id === GLOBAL_MANAGEMENT_ID;
