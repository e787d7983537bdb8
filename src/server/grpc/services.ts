/** The gRPC methods of port 8300, which Consul's agents call since version 1.10. */
import { requireAccess, type AclAccess, type AclResource } from "../../acl/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import {
  GrpcError,
  GrpcServer,
  routeCalls,
  streamRoute,
  unaryRoute,
  type Call,
  type Route,
} from "../../grpc/index.ts";
import { MILLISECOND, parseDuration } from "../../go/index.ts";
import { LimitLog, type MemoryBudget } from "../../limits/index.ts";
import { requireLocalScope } from "../../model/index.ts";
import { pause, type DisposableScope, type Logger, type Meter } from "../../platform/index.ts";
import { TOKEN_METADATA, TRANSFER_LEADER } from "../../rpc/index.ts";
import type { TokenResolver } from "../access/index.ts";
import { PEERING_LIST, PEERING_READ, TRUST_BUNDLE_LIST_BY_SERVICE } from "./peering-proto.ts";
import { SUBSCRIBE } from "./subscribe-proto.ts";
import { Subscriptions, type SubscriptionsOptions } from "./subscriptions.ts";

/** A request has a few names and a token. */
const REQUEST_MAX_BYTES = 16_384;
/** The memory budget applies instead. At this one, a client would wait without an error. */
const ANY_NUMBER_OF_CALLS = 2 ** 31 - 1;

export interface GrpcServicesOptions extends SubscriptionsOptions {
  readonly scope: DisposableScope;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly memory: MemoryBudget;
  readonly requestLimits: {
    run<T>(name: string, call: () => Promise<T>, from: string): Promise<T>;
  };
  readonly config: Pick<RuntimeConfig, "enableStreaming" | "maxQueryTimeMs">;
  /** Undefined if access control is disabled. */
  readonly tokens: Pick<TokenResolver, "resolve"> | undefined;
}

export function createGrpcServer(options: GrpcServicesOptions): GrpcServer {
  const { clock, scheduler, memory, logger, config, delegate } = options;
  const routes = [
    ...(config.enableStreaming ? [subscribeRoute(options)] : []),
    ...peeringRoutes(options),
    unaryRoute(TRANSFER_LEADER, async ({ ID }, call, signal) => {
      const args = { Datacenter: "", ID, Token: call.header(TOKEN_METADATA) };
      await delegate.call("Operator.RaftTransferLeader", args, { signal });
      return { Success: true };
    }),
  ].map((route) => withRateLimit(route, options.requestLimits));
  return new GrpcServer({
    clock,
    scheduler,
    memory,
    start: routeCalls({ scheduler, logger, limitLog: new LimitLog(options), routes, refusalOf }),
    messageMaxBytes: REQUEST_MAX_BYTES,
    callsMax: ANY_NUMBER_OF_CALLS,
  });
}

const withRateLimit = (route: Route, limits: GrpcServicesOptions["requestLimits"]): Route => ({
  ...route,
  handle: (request, call, signal) =>
    limits.run(route.path, () => route.handle(request, call, signal), call.from),
});

function refusalOf(path: string): string {
  if (path === SUBSCRIBE.path) {
    return "rpc.enable_streaming is false on the server; set use_streaming_backend = false on this agent";
  }
  const reason = path.includes(".peer") ? "cluster peering" : "this method";
  return `Rollcall does not support ${reason}: ${path}`;
}

function subscribeRoute(options: GrpcServicesOptions): Route {
  const subscriptions = new Subscriptions(options);
  options.scope.use(options.store.observe(subscriptions));
  return streamRoute(SUBSCRIBE, (...call) => subscriptions.subscribe(...call));
}

/** The index of results that never change. */
const Index = 1;

/**
 * Responds like a server without peerings. Each sidecar of Consul waits for its list of trust bundles. With an empty one it accepts
 * no peer, which is also right for the peerings of a former Consul cluster: they are stored, but inactive.
 */
function peeringRoutes({ clock, config, store, tokens }: GrpcServicesOptions): readonly Route[] {
  const query = async (
    call: Call,
    signal: AbortSignal,
    ...permission: [AclResource, string, AclAccess]
  ): Promise<void> => {
    if (tokens !== undefined) {
      requireAccess(await tokens.resolve(call.header(TOKEN_METADATA)), ...permission);
    }
    if (Number(call.header("min-query-index")) >= Index) {
      const waitMs = (parseDuration(call.header("max-query-time")) ?? 0) / MILLISECOND || Infinity;
      await pause(clock, Math.min(waitMs, config.maxQueryTimeMs), signal);
    }
    call.sendMetadata({ index: String(Index) });
  };
  const queryPeerings = async (Partition: string, call: Call, signal: AbortSignal) => {
    requireLocalScope({ Partition });
    await query(call, signal, "peering", "", "read");
    if (store.view().peeringCount() === 0) return;
    const text = "Rollcall does not support cluster peering, and only stores the existing peerings";
    throw new GrpcError("unimplemented", text);
  };
  return [
    unaryRoute(TRUST_BUNDLE_LIST_BY_SERVICE, async ({ ServiceName, ...scope }, call, signal) => {
      requireLocalScope(scope);
      await query(call, signal, "service", ServiceName, "write");
      return { Index };
    }),
    unaryRoute(PEERING_LIST, async ({ Partition }, call, signal) => {
      await queryPeerings(Partition, call, signal);
      return { Index };
    }),
    unaryRoute(PEERING_READ, async ({ Partition }, call, signal) => {
      await queryPeerings(Partition, call, signal);
      return {};
    }),
  ];
}
