/** The sidecar proxies of a service, for the pages that show its instances. */
import type { CheckServiceNode } from "@rollcall/client";
import { client } from "../api/connection.ts";
import { instanceOf, type Instance } from "../../../src/status/index.ts";
import { polled, useLive } from "../api/live-query.ts";

export const isSidecar = ({ record }: Instance): boolean => record.Service.Kind === "connect-proxy";

/**
 * Polls a service's sidecars, terminating gateways and native instances. Returns undefined until
 * the first response, and none if they cannot be read.
 */
export function useMeshEndpoints(service: string, dc: string): readonly Instance[] | undefined {
  const { value, error } = useLive(
    `${dc} ${service}`,
    polled(async (options) => {
      const request = { ...options, path: service };
      const answer = await client.peek().call("GET /v1/health/connect/:service", request);
      const records = (answer.value ?? []) as readonly CheckServiceNode[];
      return { ...answer, value: records.map(instanceOf) };
    }),
  );
  return value ?? (error === undefined ? undefined : []);
}
