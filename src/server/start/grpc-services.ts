/**
 * Creates the services that a server has on `ports.grpc` and `ports.grpc_tls`, at the first
 * connection to one of them.
 */
import type { GrpcService } from "../../grpc/index.ts";
import { onThreads } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import { useOfToken } from "../../rpc/top/index.ts";
import type { CatalogInstances } from "./catalog-instances.ts";
import type { AnswerDns } from "../dataplane/index.ts";
import { usesOwnState } from "../routing/condition-guard.ts";
import type { RequestLimits } from "../routing/request-limits.ts";
import type { ServerPermissions } from "../routing/server-permissions.ts";
import type { Store } from "../state/index.ts";
import type { RaftParts } from "./create-raft.ts";
import type { ServerSetup } from "../server-setup.ts";

interface GrpcServicesOptions {
  readonly store: Store;
  readonly instances: CatalogInstances;
  readonly raft: RaftParts;
  readonly answerDns: AnswerDns | undefined;
  readonly delegate: Delegate;
  readonly requestLimits: RequestLimits;
  /** Resolves the tokens of calls. Undefined if access control is disabled. */
  readonly tokens: ServerPermissions | undefined;
}

export async function loadGrpcServices(
  { platform: { clock, scheduler }, logger, meter, memory, config, lookup, recorder }: ServerSetup,
  { raft, instances, tokens, ...parts }: GrpcServicesOptions,
): Promise<readonly GrpcService[]> {
  const { dataplaneServices } = await onThreads(clock, import("../dataplane/index.ts"));
  return dataplaneServices({
    ...parts,
    tokens: tokens && {
      resolve: (secret) => {
        recorder.usage?.end(useOfToken(secret));
        return tokens.resolve(secret);
      },
    },
    clock,
    scheduler,
    meter,
    memory,
    config,
    logger: logger.named("grpc"),
    findInstance: instances.find,
    usesOwnState: () => usesOwnState(raft.consensus),
    readyServers: () =>
      raft.consensus.members.flatMap(({ id, isVoter }) => {
        const server = lookup.byId(id);
        return server?.status === "alive" && (isVoter || server.tags.NonVoter) ? [server] : [];
      }),
  });
}
