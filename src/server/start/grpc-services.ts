/** Creates the services that a server has on `ports.grpc` and `ports.grpc_tls`, at the first connection to one of them. */
import type { GrpcService } from "../../grpc/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import type { TokenResolver } from "../access/index.ts";
import type { RequestLimits } from "../routing/request-limits.ts";
import type { Store } from "../state/index.ts";
import type { ServerSetup } from "./server-setup.ts";

interface GrpcServicesOptions {
  readonly store: Store;
  readonly delegate: Delegate;
  readonly requestLimits: RequestLimits;
  /** Undefined if access control is disabled. */
  readonly tokens: TokenResolver | undefined;
}

export async function loadGrpcServices(
  _setup: ServerSetup,
  _parts: GrpcServicesOptions,
): Promise<readonly GrpcService[]> {
  return [];
}
