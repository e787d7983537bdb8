/** Which config entries the servers of a cluster can store. */
import { newestFieldOf } from "../../mesh/config-entries/index.ts";
import type { ConfigEntry } from "../../model/index.ts";
import type { Gates } from "./feature-gates.ts";

/**
 * Returns why a server that runs Consul would stop at the entry, or drop a part of it; undefined if
 * none would.
 */
export function faultBesideConsul(gates: Gates, entry: ConfigEntry): string | undefined {
  const consul = gates.blockerOf("config entries after Consul 1.16");
  const newest = consul === undefined ? undefined : newestFieldOf(entry);
  return newest && `Server ${consul} runs a version of Consul that may not support ${newest}`;
}
