/** Starts a check by its type. A new type needs a row here, and its name and fields in `model/`. */
import { checkTypeOf, type CheckType } from "../model/index.ts";
import { startAlias } from "./alias.ts";
import type { CheckContext, RunningCheck, StartCheck } from "./check-context.ts";
import { startDocker } from "./docker.ts";
import { startGrpc } from "./grpc.ts";
import { startH2ping } from "./h2ping.ts";
import { startHttp } from "./http.ts";
import { startOsService } from "./os-service.ts";
import { startScript } from "./script.ts";
import { startTcp } from "./tcp.ts";
import { startTtl } from "./ttl.ts";
import { startUdp } from "./udp.ts";

const START_BY_TYPE: Readonly<Record<CheckType, StartCheck>> = {
  alias: startAlias,
  docker: startDocker,
  grpc: startGrpc,
  h2ping: startH2ping,
  http: startHttp,
  os_service: startOsService,
  script: startScript,
  tcp: startTcp,
  ttl: startTtl,
  udp: startUdp,
};

/**
 * Starts a health check of the type that its definition selects.
 *
 * @throws {Error} for a definition without a type, which validation rejects
 */
export function startCheck(context: CheckContext): RunningCheck {
  const type = checkTypeOf(context.definition);
  if (type === undefined) throw new Error(`check ${context.checkId} has no type`);
  return START_BY_TYPE[type](context);
}
