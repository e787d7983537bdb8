import { Readable } from "node:stream";
import { text as readText } from "node:stream/consumers";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { nodeClock } from "../platform/node/clock.ts";
import { EntryDecoder } from "./entry-decoder.ts";

const decoder = new EntryDecoder(nodeClock);

async function decode(body: string, chunkBytes = 3) {
  const bytes = Buffer.from(body);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, at) =>
    bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes),
  );
  const decoding = decoder.start();
  const rest = await readText(decoding.filterBody(Readable.from(chunks)));
  return { rest, entries: await decoding.finish("db", null) };
}

test("finds each entry, whatever its texts contain and wherever the chunks end", async () => {
  const text = fc.string({ unit: fc.constantFrom(...Array.from('[]{}"\\,:\né✓ ')) });
  const inputs = [fc.array(text), text, fc.constantFrom(0, 2), fc.nat(200)] as const;
  const property = fc.asyncProperty(...inputs, async (ids, Service, indent, size) => {
    const Nodes = ids.map((ID) => ({ Service: { ID, Tags: [ID] }, Checks: [{ Output: ID }] }));
    const expected = ids.map((id) => ({ instance: { id, tags: [id], service: "db" } }));
    for (const wrap of [
      (list: object) => list,
      (list: object) => ({ Service, DNS: {}, Nodes: list, Later: [{}] }),
    ]) {
      const { rest, entries } = await decode(JSON.stringify(wrap(Nodes), null, indent), size + 1);
      expect(entries).toMatchObject(expected);
      expect(JSON.parse(rest)).toEqual(wrap([]));
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

test.each(["", "<html>", "[{}", "[{},", '[{"Node":{', '[{"Node":"'])(
  "does not turn the body %j into valid JSON",
  async (body) => {
    const { rest } = await decode(body);
    expect(() => void JSON.parse(rest)).toThrow(SyntaxError);
  },
);

test("refuses an entry of the wrong form", async () => {
  await expect(decode('[{"Node":1}]')).rejects.toThrow("cannot unmarshal");
});
