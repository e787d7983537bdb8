/** The local ports of `rollcall forward` and `rollcall run -upstream`. */
import type { Api } from "../api/index.ts";
import { DisposableScope, hostPort, type Logger, type Platform } from "../platform/index.ts";
import { ConnectionSlots } from "./connection-slots.ts";
import { DrainingInstances } from "./draining-instances.ts";
import type { InstanceList } from "./instance-reader.ts";
import type { StateFile } from "./saved-instances.ts";
import type { TrafficTable } from "./traffic.ts";
import { labelOf, type UpstreamSettings } from "./upstream-settings.ts";
import { Upstream } from "./upstream.ts";

export interface LocalPortsOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly traffic: TrafficTable;
  readonly api: Api;
  readonly upstreams: readonly UpstreamSettings[];
  /** How long open connections may take to finish when the ports close. */
  readonly drainMs: number;
  /** Returns the file for the latest instances of an upstream. */
  readonly fileOf: (upstream: string) => StateFile | undefined;
}

/** Disposing closes the ports, and gives open connections time to finish. */
export interface LocalPorts extends AsyncDisposable {
  /**
   * Waits about two seconds at most for the first instances, and returns a line for each port:
   * `Forwarding 127.0.0.1:9191 to orders (2 healthy instances)`.
   */
  describe(signal: AbortSignal): Promise<readonly string[]>;
}

/**
 * Opens a local port for each upstream. It does not wait for the agent.
 *
 * @throws {RollcallError} `net/bind`; no connection has been forwarded then
 */
export async function openLocalPorts(options: LocalPortsOptions): Promise<LocalPorts> {
  const { platform, logger, api } = options;
  const slots = new ConnectionSlots(platform, logger);
  const scope = new DisposableScope();
  const draining = scope.use(new DrainingInstances(platform.clock, api));
  const shared = { platform, logger, api, slots, draining };
  const ports: { readonly title: string; readonly upstream: Upstream }[] = [];
  try {
    for (const settings of options.upstreams) {
      const label = labelOf(settings);
      const own = { settings, traffic: options.traffic.of(label), file: options.fileOf(label) };
      const upstream = scope.use(await Upstream.listen({ ...shared, ...own }));
      ports.push({ title: `Forwarding ${hostPort(settings.listen)} to ${label}`, upstream });
    }
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
  for (const { upstream } of ports) upstream.start();
  draining.start();

  return {
    describe: (signal) =>
      Promise.all(
        ports.map(
          async ({ title, upstream }) =>
            `${title} (${summaryOf(await upstream.readFirstList(signal))})`,
        ),
      ),
    async [Symbol.asyncDispose]() {
      await Promise.all(ports.map(({ upstream }) => upstream.drain(options.drainMs)));
      await scope[Symbol.asyncDispose]();
    },
  };
}

function summaryOf(list: InstanceList | undefined): string {
  if (list === undefined) return "waiting for the agent";
  const count = list.instances.length;
  if (count === 0) return "no healthy instances";
  const noun = count === 1 ? "instance" : "instances";
  if (list.state === "warning") return `${count} ${noun} with a warning`;
  if (list.state === "fail-open") return `${count} failing ${noun}`;
  return `${count} ${list.state === "healthy" ? "healthy" : "saved"} ${noun}`;
}
