import { ApiError, type Client } from "@rollcall/client";
import { expect, test } from "vitest";
import { readTopology } from "./read-topology.ts";

/** Reads the topology from an empty cluster, in which one endpoint fails. */
function readWithError(failing: string, status: number, text: string) {
  const call = async (endpoint: string) => {
    if (endpoint.includes(failing)) throw new ApiError(status, text, endpoint);
    return { value: endpoint.endsWith("check") ? { Allowed: true } : null, isPartial: false };
  };
  const api = { call, health: { service: async () => [] } } as unknown as Client;
  return readTopology(api, {}, { service: "web", dc: "dc1" });
}

test.each([
  ["exported-services", 403, "Permission denied", true],
  ["config", 403, "Permission denied", true],
  ["exported-services", 404, "", false],
  ["config", 500, "invalid config entry kind: bound-api-gateway", false],
])("if %s responds with %i %j, isPartial is %s", async (failing, status, text, isPartial) => {
  expect(await readWithError(failing, status, text)).toMatchObject({ isPartial });
});

test("fails instead of dropping the peers during an outage", async () => {
  const reading = readWithError("exported-services", 500, "No cluster leader");
  await expect(reading).rejects.toThrow("No cluster leader");
});
