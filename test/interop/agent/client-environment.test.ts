/**
 * @rollcall/client reads the variables of Consul's Go client.
 *
 * @module-tag ci
 */
import { once } from "node:events";
import { truncateSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { Client, type ClientOptions, type Runtime } from "@rollcall/client";
import { expect, test } from "vitest";
import { systemRuntime } from "../../../client/src/runtime.ts";
import { createDirectory } from "../harness/index.ts";

type Variables = Readonly<Record<string, string>>;

async function requestOf(variables: Variables, options: ClientOptions = {}): Promise<unknown> {
  const fetch: Runtime["fetch"] = async (url, { headers }) =>
    Response.json({ origin: new URL(url).origin, ...(headers as object) });
  const runtime = { ...systemRuntime, fetch, env: (name: string) => variables[name] };
  return (await new Client({ ...options, runtime }).call("GET /v1/status/leader", {})).value;
}

test.each([
  [{}, "http://127.0.0.1:8500"],
  [{ CONSUL_HTTP_SSL: "true", CONSUL_HTTP_ADDR: "http://a:1" }, "https://a:1"],
  [{ CONSUL_HTTP_SSL: "true" }, "https://a:1", "a:1"],
  [{ CONSUL_HTTP_SSL: "true" }, "http://a:1", "http://a:1"],
])("%j selects %s", async (variables, origin, address?: string) => {
  expect(await requestOf(variables, address ? { address } : {})).toEqual({ origin });
});

test("the option comes before the token file, and the file before CONSUL_HTTP_TOKEN", async () => {
  const file = `${createDirectory()}/token`;
  const variables = { CONSUL_HTTP_TOKEN_FILE: file, CONSUL_HTTP_TOKEN: "of-variable" };
  await expect(requestOf(variables)).rejects.toThrow("ENOENT");
  writeFileSync(file, "of-file\n");
  expect(await requestOf(variables)).toMatchObject({ "X-Consul-Token": "of-file" });
  expect(await requestOf(variables, { token: "own" })).toMatchObject({ "X-Consul-Token": "own" });
});

test("names a token file that is UTF-16, has more than the secret, or is too large", async () => {
  const file = `${createDirectory()}/token`;
  const variables = { CONSUL_HTTP_TOKEN_FILE: file };
  for (const content of [Buffer.from("\ufeffsecret", "utf16le"), "AccessorID: a\nSecretID: b"]) {
    writeFileSync(file, content);
    await expect(requestOf(variables)).rejects.toThrow(
      `${file} must contain only the secret, saved as UTF-8`,
    );
  }
  truncateSync(file, 2 ** 30);
  await expect(requestOf(variables)).rejects.toThrow(`${file} is larger than the limit of 32 MiB`);
});

test("sends CONSUL_HTTP_AUTH", async () => {
  const Authorization = `Basic ${Buffer.from("ü:b:c").toString("base64")}`;
  expect(await requestOf({ CONSUL_HTTP_AUTH: "ü:b:c" })).toMatchObject({ Authorization });
});

test("connects to a Unix socket", { tags: ["linux"] }, async () => {
  const path = `${createDirectory()}/s`;
  await using server = createServer(({ url }, response) => response.end(url));
  await once(server.listen(path), "listening");
  const { text } = await new Client(`unix://${path}`).call("GET /v1/status/leader", {});
  expect(text).toBe("/v1/status/leader");
});
