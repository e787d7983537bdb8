/** `liveConfig` with the keys that `kv sync` and `rollcall run` write. */
import { expect, test } from "vitest";
import { parse } from "yaml";
import { z } from "zod";
import { startCluster } from "./index.ts";

test("drops one final line break from a text", async () => {
  await using cluster = await startCluster({ servers: 1 });
  const client = cluster.client();
  const files = {
    level: "info\n",
    dos: "a\r\n",
    two: "a\n\n",
    quoted: '"a\\n"\n',
    pin: "20\n",
    size: "20\n",
  };
  for (const [name, text] of Object.entries(files)) await client.kv.put(`app/${name}`, text);

  const schema = z.looseObject({
    level: z.enum(["info", "debug"]),
    pin: z.string(),
    size: z.number(),
  });
  await using config = await client.liveConfig("app/", schema);
  expect(config.value).toEqual({
    level: "info",
    dos: "a",
    two: "a\n",
    quoted: "a\n",
    pin: "20",
    size: 20,
  });
});

test("parses YAML with the given parser, and keeps the last value after a syntax error", async () => {
  await using cluster = await startCluster({ servers: 1 });
  const client = cluster.client();
  await client.kv.put("app/cart.yml", "items: 3\n");
  await client.kv.put("app/note", "a: b\n");
  await using config = await client.liveConfig("app/", z.unknown(), { parsers: { ".yml": parse } });

  await client.kv.put("app/cart.yml", "password: [hunter2\n");
  await cluster.advance("1s");
  expect(config.value).toEqual({ "cart.yml": { items: 3 }, note: "a: b" });
  expect(config.error?.message).toContain("app/cart.yml: YAMLParseError");
  expect(config.error?.message).not.toContain("hunter2");
});

test.each([
  ["config/orders/", { level: "debug" }],
  ["config/", { orders: { level: "debug" } }],
])("neither returns nor reports the retry key below %s", async (prefix, expected) => {
  await using cluster = await startCluster({ servers: 1 });
  const client = cluster.client();
  await client.kv.put("config/orders/level", "info");
  await client.kv.put("config/orders/.retry", new Uint8Array([0xff]));
  await using config = await client.liveConfig(prefix, z.unknown());
  const updates: unknown[] = [];
  config.subscribe((value) => updates.push(value));

  await client.kv.put("config/orders/.retry", "{}");
  await cluster.advance("1s");
  await client.kv.put("config/orders/level", "debug");
  await cluster.advance("1s");
  expect(updates).toEqual([expected]);
});
