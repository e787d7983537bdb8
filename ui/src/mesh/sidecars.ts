/** The sidecar proxies of a service, for the pages that show its instances. */
import type { CheckServiceNode } from "@rollcall/client";
import { client } from "../api/connection.ts";
import { instanceOf, type Instance } from "../../../src/status/index.ts";
import { polled, useLive } from "../api/live-query.ts";

/**
 * Reads the sidecar proxies of a service at intervals, as a hook. Returns undefined until the first
 * response, and none if they cannot be read.
 */
export function useSidecars(service: string, dc: string): readonly Instance[] | undefined {
  const { value, error } = useLive(
    `${dc} ${service}`,
    polled(async (options) => {
      const request = { ...options, path: service };
      const answer = await client.peek().call("GET /v1/health/connect/:service", request);
      const records = (answer.value ?? []) as readonly CheckServiceNode[];
      const proxies = records.filter(({ Service }) => Service.Kind === "connect-proxy");
      return { ...answer, value: proxies.map(instanceOf) };
    }),
  );
  return value ?? (error === undefined ? undefined : []);
}
