import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ApiResponse } from "../api/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { EntryDecoder } from "./entry-decoder.ts";

const { clock } = simPlatform({ seed: "entries" });
const responseOf = (body: string, status = 200) =>
  new ApiResponse({ status, body, headers: new Map() });

test("finds each entry, whatever its texts contain", async () => {
  const text = fc.string({ unit: fc.constantFrom(...Array.from('[]{}"\\,:\né ')) });
  const decoder = new EntryDecoder(clock);
  const inputs = [fc.array(text), text, fc.constantFrom(0, 2)] as const;
  const property = fc.asyncProperty(...inputs, async (ids, Service, indent) => {
    const Nodes = ids.map((ID) => ({ Service: { ID, Tags: [ID] }, Checks: [{ Output: ID }] }));
    const of = (json: object) => responseOf(JSON.stringify(json, null, indent));
    const expected = ids.map((id) => ({ instance: { id, tags: [id], service: Service } }));
    expect(await decoder.decodeHealth(of(Nodes), Service)).toMatchObject(expected);
    expect(await decoder.decodeQuery(of({ DNS: {}, Nodes, Service }))).toMatchObject(expected);
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

test.each(["", "<html>", "{}", "[{}", "[{},", '[{"Node":{', '[{"Node":"', '[{"Node":1}]', "[[]]"])(
  "does not take the body %j for a list",
  async (body) => {
    await expect(new EntryDecoder(clock).decodeHealth(responseOf(body), "db")).rejects.toThrow(/./);
  },
);

test("takes null for an empty list, but not an error response", async () => {
  const decoder = new EntryDecoder(clock);
  expect(await decoder.decodeHealth(responseOf("null"), "db")).toEqual([]);
  await expect(decoder.decodeHealth(responseOf("[]", 500), "db")).rejects.toThrow("500");
});
