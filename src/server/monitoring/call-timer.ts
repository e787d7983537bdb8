/**
 * The metric `rpc.server.call`: the duration of each call that enters a server (Consul docs:
 * "Server workload").
 */
import type { RuntimeConfig } from "../../config/index.ts";
import type { Labels, Timing } from "../../platform/index.ts";
import { consulNameOf, METHODS, type Delegate, type QueryOptions } from "../../rpc/index.ts";

const METRIC = "rpc.server.call";

interface CallTimerOptions extends Timing {
  /** Returns the settings since the last reload. */
  readonly config: () => Pick<RuntimeConfig, "datacenter" | "telemetry">;
  readonly isLeader: () => boolean;
}

/**
 * Wraps a delegate so that it measures the duration of each call. The metric has many label sets.
 * So, as in Consul, only a rule of `telemetry.prefix_filter` with its whole name enables it.
 */
export function timeCalls(options: CallTimerOptions, next: Delegate): Delegate {
  const { clock, meter, config, isLeader } = options;
  const rule = `+${config().telemetry.metricsPrefix}.${METRIC}`;
  return {
    call(method, args, callOptions) {
      if (!config().telemetry.prefixFilter.includes(rule)) {
        return next.call(method, args, callOptions);
      }
      const startedAt = clock.now();
      const name = consulNameOf(method, args);
      const { rate, routing } = METHODS[method];
      const isWrite = rate === "exempt" ? routing === "leader" : rate === "write";
      const record = (hasFailed: boolean): void =>
        meter.sample(METRIC, clock.now() - startedAt, [
          ["method", name],
          ["errored", String(hasFailed)],
          ["request_type", isWrite ? "write" : "read"],
          ["rpc_type", "net/rpc"],
          ["leader", String(isLeader())],
          ...labelsOfArgs(args, config().datacenter),
        ]);
      const reply = next.call(method, args, callOptions);
      void reply.then(
        () => record(false),
        () => record(true),
      );
      return reply;
    },
  };
}

function* labelsOfArgs(args: Partial<QueryOptions>, own: string): Generator<Labels[number]> {
  const { Consistency, MinQueryIndex, Datacenter } = args;
  if (MinQueryIndex !== undefined) {
    yield ["allow_stale", String(Consistency === "stale")];
    yield ["blocking", String(MinQueryIndex > 0)];
  }
  if (Datacenter === undefined) return;
  const target = Datacenter || own;
  yield ["target_datacenter", target];
  yield ["locality", target === own ? "local" : "forwarded"];
}
