/** The oldest version of Consul whose servers can share a datacenter with this release. */
import { isAtLeast } from "./version.ts";

export const isSupportedConsul = (version: string): boolean => isAtLeast(version, "1.16.0");

/** Returns the error text for a server with an older version. */
export const oldServerText = (name: string, version: string): string =>
  `Server '${name}' runs Consul ${version}, but this version of Rollcall needs Consul 1.16 or later on all servers in its datacenter: ` +
  "first upgrade the servers to Consul 1.16, or replace them with Rollcall 3.0.0";
