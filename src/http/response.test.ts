/** @module-tag extended */
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { int, jsonEncoder, list, struct, text, type Static } from "../model/index.ts";
import {
  bytesBody,
  cachedJsonBody,
  EncodingCache,
  GZIP,
  PRETTY,
  type Encoded,
  type LargeEncoding,
  type Variant,
} from "./response.ts";

const CACHE_BYTES = 3_000_000;
const Lists = struct("Lists", { Names: list(text()), Numbers: list(int()) });
const value = { Names: ["<ä>", "b"], Numbers: Array.from({ length: 200_000 }, (_, i) => i) };
const bodyOf = (lists: Static<typeof Lists>) =>
  cachedJsonBody(Lists, (same: Static<typeof Lists>) => same)(lists);

test("encodes a long text in portions, with the same bytes as at once", async () => {
  const body = bodyOf(value);
  let pauses = 0;
  const bytesOf = async (variant: Variant) => {
    const encoding = body.encode(variant) as LargeEncoding;
    return Buffer.from((await encoding(async () => void (pauses += 1))).data);
  };
  expect((await bytesOf(0)).toString()).toBe(jsonEncoder(Lists)(value));
  expect(pauses).toBeGreaterThan(20);
  expect((await bytesOf(PRETTY)).toString()).toBe(`${jsonEncoder(Lists, "pretty")(value)}\n`);
  expect(gunzipSync(await bytesOf(GZIP)).toString()).toBe(jsonEncoder(Lists)(value));
});

test("encodes a long text once for all clients, also if the first one disconnects", async () => {
  const cache = new EncodingCache(CACHE_BYTES);
  const body = bodyOf(value);
  const encoding = body.encode(0, cache) as LargeEncoding;
  const disconnected = (): Promise<void> => Promise.reject(new Error("disconnected"));
  await expect(encoding(disconnected)).rejects.toThrow("disconnected");
  const encoded = await encoding(async () => {});
  expect(await encoding(disconnected)).toBe(encoded);
  expect(body.encode(0, cache)).toBe(encoded);
});

test("refuses a body above 512 MB", { tags: "extended" }, async () => {
  const Names = Array<string>(600).fill("x".repeat(1024 * 1024));
  const encoding = bodyOf({ Names, Numbers: [] }).encode(0) as LargeEncoding;
  await expect(encoding(async () => {})).rejects.toThrow("(limit: reply_size)");
});

test("caches a limited size of bodies, although their values are still in use", () => {
  const cache = new EncodingCache(CACHE_BYTES);
  const Names = ["x".repeat(1_000_000)];
  const first = bodyOf({ Names, Numbers: [] });
  const encoded = first.encode(0, cache);
  expect(first.encode(0, cache) === encoded).toBe(true);
  for (let i = 0; i < 5; i += 1) void bodyOf({ Names, Numbers: [] }).encode(0, cache);
  expect(first.encode(0, cache) === encoded).toBe(false);
});

test("keeps no encoding beyond the cache for a client that still waits", async () => {
  const cache = new EncodingCache(CACHE_BYTES);
  const Names = ["x".repeat(1_000_000)];
  const encoding = bodyOf({ ...value }).encode(0, cache) as LargeEncoding;
  const first = await encoding(async () => {});
  for (let i = 0; i < 5; i += 1) void bodyOf({ Names, Numbers: [] }).encode(0, cache);
  const second = await encoding(async () => {});
  expect([second === first, second.sizeBytes]).toEqual([false, first.sizeBytes]);
});

test("compresses few bodies at the same time, and sends the others without waiting", async () => {
  const bytes = Buffer.alloc(100_000, "value");
  const encode = () => bytesBody(bytes, "").encode(GZIP) as Encoded | Promise<Encoded>;
  const encodings = Array.from({ length: 100 }, encode);
  expect(encodings.filter((one) => one instanceof Promise)).toHaveLength(32);
  for (const one of encodings) expect(gunzipSync((await one).data).equals(bytes)).toBe(true);
  expect((await encode()).sizeBytes).toBeLessThan(1000);
});

test("does not cache a body whose compression was skipped", async () => {
  const Names = ["x".repeat(100_000)];
  const last = bodyOf({ Names, Numbers: [] });
  const others = Array.from({ length: 32 }, () => bodyOf({ Names, Numbers: [] }));
  const sizeOf = async (body: typeof last) => ((await body.encode(GZIP)) as Encoded).sizeBytes;
  expect((await Promise.all([...others, last].map(sizeOf))).at(-1)).toBeGreaterThan(100_000);
  expect(await sizeOf(last)).toBeLessThan(1000);
});
