/** Routes decode a request before its caller is authenticated. */
import { expect, test } from "vitest";
import { streamRoute } from "./routes.ts";
import type { Call } from "./server-call.ts";

const MAP = { keyType: "string", type: "string", id: 1 };
const request = { name: "Login", file: { nested: { Login: { fields: { Meta: MAP } } } } };

test("a route refuses a request with very many entries in a map", async () => {
  const route = streamRoute({ path: "/a/b", request, response: request }, async () => {});
  const { signal } = new AbortController();
  const handle = (count: number) =>
    route.handle(Buffer.alloc(2 * count, "0a00", "hex"), {} as Call, signal);
  await handle(1000);
  await expect(handle(200_000)).rejects.toThrow("too many parts (limit query_size)");
});
