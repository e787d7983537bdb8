/** Thousands of reads can wait at the same time, so each must keep little memory. */
import { expect, test } from "vitest";
import type { RollcallError } from "../../errors/index.ts";
import { PreparedQuery, ZERO_TOKEN, zeroValue } from "../../model/index.ts";
import { measureHeap } from "../../platform/testkit.ts";
import { errorOfText } from "../../rpc/call-failure.ts";
import { missingMeta } from "../../rpc/index.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { endpointsUnderTest, query } from "./testkit.ts";

const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const statusOf = (reply: Promise<unknown>): Promise<number> =>
  reply.then(
    () => 200,
    // Another agent receives only the text.
    (error: RollcallError) => errorOfText(error.message).status,
  );

test("a filter for node metadata keeps no memory for each node", { tags: "ci" }, () => {
  const nodes = listOf(2000, (at) => ({ rack: `r${at}` }));
  const filters = listOf(500, (at) => ({ rack: `r${at}` }));
  const select = () => filters.map((wanted) => nodes.filter((meta) => !missingMeta(meta, wanted)));
  const beforeBytes = measureHeap();
  select();
  expect(measureHeap() - beforeBytes).toBeLessThan(5_000_000);
  expect(select().flat()).toEqual(filters);
});

test("limits the large prepared queries that wait for another datacenter", async () => {
  const { delegate, others, platform } = endpointsUnderTest();
  const { clock } = platform;
  others.executeInDc2 = () =>
    new Promise((_, reject) => clock.after(1000, () => reject(new Error("timeout"))));
  const zero = zeroValue(PreparedQuery);
  const Failover = { ...zero.Service.Failover, NearestN: 1 };
  for (const [Name, count] of Object.entries({ small: 0, large: 120 })) {
    const IgnoreCheckIDs = listOf(count, () => "c".repeat(4000));
    const Service = { ...zero.Service, Service: "web", Failover, IgnoreCheckIDs };
    const Query = { ...zero, Name, Service };
    await delegate.call("PreparedQuery.Apply", { Datacenter: "", Op: "create", Query });
  }
  const options = { Limit: 0, Connect: false, Source: { Node: "", Ip: "" }, Agent: { Node: "" } };
  const execute = (QueryIDOrName: string) =>
    statusOf(delegate.call("PreparedQuery.Execute", query({ ...options, QueryIDOrName })));
  const statuses = await clock.until(
    Promise.all([...listOf(200, () => execute("large")), execute("small")]),
  );
  expect([statuses[50], statuses[199], statuses[200]]).toEqual([200, 503, 200]);
  expect(await clock.until(execute("large"))).toBe(200);
});

test("limits the summaries of the catalog for tokens with different permissions", async () => {
  const { call, delegate, platform } = await aclUnderTest();
  const secrets: string[] = [];
  for (let at = 0; at < 200; at += 1) {
    const ACLToken = { ...ZERO_TOKEN, NodeIdentities: [{ NodeName: `n${at}`, Datacenter: "dc1" }] };
    secrets.push((await call("ACL.TokenSet", { ACLToken, Create: true })).SecretID);
  }
  const summarize = (Token: string) =>
    statusOf(delegate.call("Internal.CatalogSummary", query({ Token })));
  const summarizeAll = () => platform.clock.until(Promise.all(secrets.map(summarize)));
  expect((await summarizeAll()).filter((status) => status === 503)).toHaveLength(200 - 128);
  expect(new Set(await summarizeAll())).toEqual(new Set([200]));
});
