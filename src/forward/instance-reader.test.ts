import { expect, test } from "vitest";
import { Api } from "../api/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { InstanceReader } from "./instance-reader.ts";
import { parseUpstream } from "./upstream-settings.ts";

test("does not take a service that recovers between two requests for one that fails open", async () => {
  const { clock } = simPlatform({ seed: "recovery" });
  const statuses = ["passing", "critical", "passing"];
  const api = new Api(async () => {
    const Checks = [{ CheckID: "serfHealth", Status: statuses.shift() }];
    const body = JSON.stringify([{ Node: { Node: "a" }, Service: { ID: "db" }, Checks }]);
    return { status: 200, body, headers: new Map([["x-consul-index", "1"]]) };
  });
  const settings = parseUpstream("db:9191");
  const reader = new InstanceReader(
    { clock, api, settings, isMesh: false, connected: () => [] },
    [],
  );
  const read = () =>
    clock.until(reader.read({ index: 0, allowsStale: false }, new AbortController().signal));

  expect([(await read()).state, (await read()).state]).toEqual(["healthy", "last-healthy"]);
});
