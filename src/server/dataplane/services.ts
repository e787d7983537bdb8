/** Groups the methods for dataplanes into services, behind the limits of the server. */
import { routeCalls, type GrpcService, type Route } from "../../grpc/index.ts";
import { checkRequest, heapFull, LimitLog, type MemoryBudget } from "../../limits/index.ts";
import type { Logger, Meter, Scheduler } from "../../platform/index.ts";
import { requireOwnState, type DataplaneContext } from "./dataplane-context.ts";
import { dataplaneRoutes } from "./routes.ts";
import { TOKEN_METADATA, type CallLimits, type Rate } from "../../rpc/index.ts";

interface DataplaneOptions extends DataplaneContext {
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly memory: MemoryBudget;
  readonly requestLimits: CallLimits;
}

export function dataplaneServices(options: DataplaneOptions): readonly GrpcService[] {
  const byRate = dataplaneRoutes(options);
  const routes = (["read", "write"] as const).flatMap((rate) =>
    byRate[rate].map((route) => withLimits(route, rate, options)),
  );
  const refusalOf = (path: string): string => `unknown method ${path}`;
  const start = routeCalls({ ...options, limitLog: new LimitLog(options), routes, refusalOf });
  const names = new Set(routes.map(({ path }) => path.split("/")[1] ?? ""));
  return [...names].map((name) => ({ name, start }));
}

const withLimits = (route: Route, rate: Rate, options: DataplaneOptions): Route => ({
  ...route,
  handle: async (request, call, signal) => {
    const { memory, requestLimits } = options;
    if (memory.isHeapFull) throw heapFull();
    // A read replica is listed to dataplanes before it has any data, so it must refuse them until
    // then.
    requireOwnState(options);
    // Check the size before the request is decoded, because the port itself accepts the much larger
    // requests of Envoy.
    checkRequest(undefined, request.length, "query");
    return requestLimits.run(
      { name: route.path, rate },
      () => route.handle(request, call, signal),
      { source: call.from, token: call.header(TOKEN_METADATA) },
    );
  },
});
