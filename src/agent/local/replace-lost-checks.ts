/**
 * Replaces the checks that a start could not restore with critical ones. Otherwise their services would count as healthy, and
 * a maintenance mode would end.
 *
 * The name of a damaged file is a hash of the check's ID. So only the IDs that the agent assigns itself can be found.
 */
import { RollcallError } from "../../errors/index.ts";
import { MINUTE } from "../../go/index.ts";
import {
  CheckDefinition,
  defaultSidecarChecks,
  NODE_MAINTENANCE,
  SERVICE_MAINTENANCE_PREFIX,
  zeroValue,
} from "../../model/index.ts";
import type { LocalServices } from "./local-services.ts";
import type { LocalState } from "./local-state.ts";
import { FILE_FORMATS } from "./registration-codec.ts";
import type { RegistrationStore } from "./registration-store.ts";

const NOTES =
  "The agent could not restore this check; its log has the reason. Register it again, or remove it.";

export async function replaceLostChecks(
  services: LocalServices,
  state: LocalState,
  { brokenChecks, checks }: Pick<RegistrationStore, "brokenChecks" | "checks">,
): Promise<void> {
  if (brokenChecks.size === 0) return;
  const isLost = (id: string): boolean =>
    !state.checks.has(id) &&
    Object.values(FILE_FORMATS).some(({ nameOf }) => brokenChecks.has(nameOf(id)));
  const replace = async (CheckID: string, ServiceID: string): Promise<void> => {
    const Token = state.services.get(ServiceID)?.token;
    if (Token === undefined || !isLost(CheckID)) return;
    const fields = { CheckID, Name: CheckID, ServiceID, Token, Notes: NOTES, TTL: MINUTE };
    await services
      .registerCheck({ ...zeroValue(CheckDefinition), ...fields }, "api")
      .catch(ignoreDisk);
  };
  const maintenance = { enable: true, reason: NOTES, token: "" };
  if (isLost(NODE_MAINTENANCE)) await services.setNodeMaintenance(maintenance).catch(ignoreDisk);
  for (const { id, record } of checks) await replace(id, record.check.ServiceID);
  for (const [id, { token }] of state.services) {
    if (isLost(SERVICE_MAINTENANCE_PREFIX + id)) {
      await services.setServiceMaintenance(id, { ...maintenance, token }).catch(ignoreDisk);
    }
    await replace(`service:${id}`, id);
    for (let number = 1; ; number += 1) {
      await replace(`service:${id}:${number}`, id);
      if (!state.checks.has(`service:${id}:${number}`)) break;
    }
  }
}

/** Consul 1.16 deletes the files of these checks at each start, and derives the checks from the sidecar. */
export async function addDefaultSidecarChecks(
  services: LocalServices,
  state: LocalState,
): Promise<void> {
  for (const [ServiceID, { service, token: Token, origin, isSidecar }] of state.services) {
    const hasCheck = state
      .checksOfService(ServiceID)
      .some(({ definition }) => definition !== undefined);
    if (origin !== "api" || !isSidecar || hasCheck) continue;
    for (const [at, check] of defaultSidecarChecks(
      service.Proxy.DestinationServiceID,
      service,
    ).entries()) {
      const CheckID = `service:${ServiceID}:${at + 1}`;
      await services
        .registerCheck({ ...check, CheckID, ServiceID, Token }, "api")
        .catch(ignoreDisk);
    }
  }
}

/** The agent starts with a full disk too. The check is registered then, and the next start finds the damaged file again. */
function ignoreDisk(error: unknown): void {
  if (!(error instanceof RollcallError) || error.code !== "disk/failed") throw error;
}
