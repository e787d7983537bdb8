/**
 * Notices that the token of an instance under `rollcall run` has stopped working.
 *
 * Other services reveal a bad token with their next refused write. A wrapper with a bad token can't
 * write to its agent at all, so its instance would stay healthy and in sync, while it no longer
 * receives settings or reports crashes.
 */
import type { PermissionSource } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { isProcessCheck } from "../../model/index.ts";
import { isForbidden } from "./refusals.ts";
import { tokenOf, type RegistrationContext } from "./registration-context.ts";

type Context = RegistrationContext & { readonly permissions?: PermissionSource | undefined };

/**
 * Marks the process check of each instance whose token seems to be denied, so that the sync writes
 * the check again. The servers then decide, and their refusal is reported like any other.
 */
export async function markDeniedWrappers(context: Context): Promise<void> {
  const { state, permissions } = context;
  if (permissions === undefined) return;

  const entries = [...state.checks.values()].filter(({ check }) => isProcessCheck(check));
  const marking = entries.map(async (entry) => {
    const { CheckID, ServiceName } = entry.check;
    const isDenied = await deniesWrite(permissions, tokenOf(context, entry), ServiceName);
    if (isDenied && state.checks.has(CheckID)) state.unsyncedChecks.add(CheckID);
  });
  await Promise.all(marking);
}

async function deniesWrite(
  permissions: PermissionSource,
  token: string,
  service: string,
): Promise<boolean> {
  try {
    return !(await permissions.resolve(token)).authorizer.allows("service", service, "write");
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    return isForbidden(error);
  }
}
