/** Assigns ports to sidecars that define none: the first free one between `ports.sidecar_min_port` and `ports.sidecar_max_port`. */
import type { RuntimeConfig } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import type { ServiceEntry } from "./local-state.ts";

type PortRange = Pick<RuntimeConfig["ports"], "sidecarMin" | "sidecarMax">;

interface PortsInUse {
  readonly services: ReadonlyMap<string, ServiceEntry>;
  /** Ports of services that are not registered yet. They are assigned last, so that clients cannot prevent the start of an agent. */
  readonly reserved: Iterable<number>;
}

const refuse = (reason: string): RollcallError =>
  new RollcallError("request/bad", `Invalid SidecarService: no port provided for ${reason}`);

/**
 * Returns the port of the sidecar with this ID. It keeps its port when it is registered again.
 * @throws {RollcallError} `request/bad` if there is no free port
 */
export function sidecarPort(
  { services, reserved }: PortsInUse,
  id: string,
  { sidecarMin: min, sidecarMax: max }: PortRange,
): number {
  if (min < 1 || max < 1) throw refuse("sidecar_service and auto-assignment disabled in config");
  const current = services.get(id)?.service.Port ?? 0;
  if (current >= min && current <= max) return current;
  const used = Array.from(services.values(), ({ service }) => service.Port);
  for (const avoided of [new Set([...used, ...reserved]), new Set(used)]) {
    for (let port = min; port <= max; port += 1) if (!avoided.has(port)) return port;
  }
  throw refuse(`sidecar_service and none left in the configured range [${min}, ${max}]`);
}
