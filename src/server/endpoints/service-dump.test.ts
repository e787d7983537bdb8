/**
 * `/v1/internal/ui/services` joins the dump with the services of each gateway, and blocks on the
 * dump alone.
 */
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import { configEntryCommand } from "../state/index.ts";
import { endpointsUnderTest, query, register } from "./testkit.ts";

const writeEntry = (entry: object) =>
  configEntryCommand("upsert", decodeConfigEntry(JSON.stringify(entry)));
const gatewayFor = (Name: string) => ({
  Kind: "ingress-gateway",
  Name: "in",
  Listeners: [{ Port: 80, Protocol: "http", Services: [{ Name }] }],
});
const http = (Name: string) => ({ Kind: "service-defaults", Name, Protocol: "http" });

test.each([
  ["the entry of a gateway changes", gatewayFor("api")],
  ["a service gets the protocol of a gateway's wildcard", http("web")],
])("a blocking query returns when %s", async (_, entry) => {
  const { delegate, apply, platform } = endpointsUnderTest();
  const read = (MinQueryIndex: number) =>
    delegate.call("Internal.ServiceDump", query({ MinQueryIndex }));
  apply(register("n1", { service: { ID: "in", Service: "in", Kind: "ingress-gateway" } }));
  for (const one of [http("api"), gatewayFor("*")]) apply(writeEntry(one));
  const { Index } = (await read(0)).meta;
  const indexes: number[] = [];
  void read(Index).then(({ meta }) => indexes.push(meta.Index));

  apply(writeEntry(entry));
  await platform.clock.run(100);
  expect(indexes).toEqual([Index + 1]);
});

test("has the index of a gateway's entry before the gateway has an instance, as in Consul", async () => {
  const { delegate, apply, store } = endpointsUnderTest();
  apply(register("n1"));
  apply(writeEntry(gatewayFor("*")));
  expect((await delegate.call("Internal.ServiceDump", query({}))).meta.Index).toBe(store.lastIndex);
});
