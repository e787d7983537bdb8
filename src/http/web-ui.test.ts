/**
 * Serving the web UI. The redirects and the fallback to the start page are those of Consul 1.8.7.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { loadConfig } from "../config/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { headerOf, startTestServer, type TestServer } from "./testkit.ts";

const platform = nodePlatform();
const PAGE = '<head><meta name="rollcall" content="{}"></head>';
const FILES = { "index.html": PAGE, "assets/app-1.js": "run()", "icon.svg": "<svg/>" };
const readWebUi = async (): Promise<Uint8Array> => {
  const files = Object.entries(FILES).map(([name, text]) => [
    name,
    gzipSync(text).toString("base64"),
  ]);
  return Buffer.from(JSON.stringify(Object.fromEntries(files)));
};

/** Starts a server with the effect of these keys. */
async function serve(settings: Record<string, unknown>): Promise<TestServer> {
  const { config } = await loadConfig({ platform, argv: ["-dev"], settings });
  return startTestServer({ platform, readWebUi, config: { ui: config.ui, http: config.http } });
}

test("returns the start page for every path without a file, and a file with its type and cache policy", async () => {
  await using server = await serve({});
  const statuses = async (path: string): Promise<unknown[]> => {
    const response = await server.send({ path });
    const headers = ["Location", "Content-Type", "Cache-Control"];
    return [response.status, ...headers.map((name) => headerOf(response, name))];
  };
  const html = "text/html; charset=utf-8";
  const page = [200, undefined, html, "no-cache"];
  expect(await statuses("/")).toEqual([301, "/ui/", html, undefined]);
  expect(await statuses("/ui")).toEqual([301, "/ui/", html, undefined]);
  expect(await statuses("/ui/")).toEqual(page);
  expect(await statuses("/ui/dc1/kv/a%2Fb/edit")).toEqual(page);
  expect(await statuses("/ui/assets/app-1.js")).toEqual([
    200,
    undefined,
    "text/javascript; charset=utf-8",
    "public, max-age=31536000, immutable",
  ]);
  expect(await statuses("/ui/icon.svg")).toEqual([200, undefined, "image/svg+xml", "no-cache"]);
  expect((await server.send({ path: "/ui/assets/old.js" })).status).toBe(404);
  expect((await server.send({ path: "/robots.txt" })).body).toContain("Disallow: /");
});

test("sends files compressed to clients that accept it", async () => {
  await using server = await serve({});
  const path = "/ui/assets/app-1.js";
  const compressed = await server.send({ path, headers: { "Accept-Encoding": "gzip" } });
  expect(headerOf(compressed, "Content-Encoding")).toBe("gzip");
  expect(compressed.body).toBe("run()");
  const plain = await server.send({ path });
  expect(headerOf(plain, "Content-Encoding")).toBeUndefined();
  expect(plain.body).toBe("run()");
});

test("fills the settings of the agent into the start page, with ui_config.dashboard_url_templates", async () => {
  await using server = await serve({
    ui_config: { dashboard_url_templates: { service: 'https://x/{{Service.Name}}?"<' } },
  });
  const { body } = await server.send({ path: "/ui/dc1/services" });
  expect(body).toContain('<base href="/ui/"><meta name="rollcall" content="');
  const content = /content="([^"]*)"/.exec(body)?.[1] ?? "";
  const json = content.replace(/&#(\d+);/g, (_, code) => String.fromCharCode(Number(code)));
  expect(JSON.parse(json)).toMatchObject({
    consulVersion: "1.16.4",
    datacenter: "dc1",
    primaryDatacenter: "dc1",
    hasAcls: false,
    apiPath: "",
    dashboardUrl: 'https://x/{{Service.Name}}?"<',
  });
});

test.each([
  ["/consul", "/consul/ui/"],
  ["/a/b-c/", "/a/b-c/ui/"],
  ["//evil.example", "/ui/"],
  ['/"><script>', "/ui/"],
  ["https://evil.example", "/ui/"],
])("puts the prefix %s of a reverse proxy before its own path", async (prefix, expected) => {
  await using server = await serve({});
  const headers = { "X-Forwarded-Prefix": prefix };
  const redirect = await server.send({ path: "/", headers });
  expect(headerOf(redirect, "Location")).toBe(expected);
  const { body } = await server.send({ path: "/ui/", headers });
  expect(body).toContain(`<base href="${expected}">`);
});

test("allows only its own scripts, styles and API, unless response_headers says otherwise", async () => {
  const policyOf = async (settings: Record<string, unknown>): Promise<string[]> => {
    await using server = await serve(settings);
    const { headers } = await server.send({ path: "/ui/" });
    return headers
      .filter(([name]) => /^(Content-Security|Referrer)-Policy$/i.test(name))
      .map(([name, value]) => name + value);
  };
  const [policy, referrer] = await policyOf({});
  expect(policy).toMatch(/^Content-Security-Policydefault-src 'none'; script-src 'self';/);
  expect(referrer).toBe("Referrer-Policyno-referrer");
  const response_headers = { "content-security-policy": "default-src *" };
  expect(await policyOf({ http_config: { response_headers } })).toEqual([
    "Referrer-Policyno-referrer",
    "Content-Security-Policydefault-src *",
  ]);
});

test.each([
  ["ui", { ui: false }],
  ["ui_config.enabled", { ui_config: { enabled: false } }],
])("serves no UI if %s is false", async (_, settings) => {
  await using server = await serve(settings);
  const { body } = await server.send({ path: "/" });
  expect(body).toMatch(/^Consul Agent: UI disabled/);
  for (const path of ["/ui", "/ui/", "/ui/dc1/services"]) {
    expect(await server.send({ path })).toMatchObject({ status: 404, body });
  }
});

test.each([
  ["ui_content_path", { ui_content_path: "ops/console" }, "/ops/console/"],
  ["ui_config.content_path", { ui_config: { content_path: "/c/" } }, "/c/"],
])("serves the UI below %s", async (_, settings, path) => {
  await using server = await serve(settings);
  expect(headerOf(await server.send({ path: "/" }), "Location")).toBe(path);
  expect((await server.send({ path: `${path}dc1/nodes` })).body).toContain(`<base href="${path}">`);
  expect((await server.send({ path: "/ui/" })).status).toBe(404);
});

test("serves the UI at the root, without hiding unknown API endpoints", async () => {
  await using server = await serve({ ui_content_path: "/" });
  expect((await server.send({ path: "/" })).body).toContain('<base href="/">');
  expect((await server.send({ path: "/dc1/services" })).status).toBe(200);
  expect((await server.send({ path: "/v1/nope" })).status).toBe(404);
});

test.each(["ui_dir", "ui_config.dir"])("serves the files of %s unchanged", async (key) => {
  const dir = await mkdtemp(join(tmpdir(), "rollcall-ui-"));
  try {
    await writeFile(join(dir, "index.html"), "mine");
    await writeFile(join(dir, "a.css"), "b{}");
    const settings = key === "ui_dir" ? { ui_dir: dir } : { ui_config: { dir } };
    await using server = await serve({ ui: false, ...settings });
    expect((await server.send({ path: "/ui/" })).body).toBe("mine");
    expect((await server.send({ path: "/ui/dc1/services" })).body).toBe("mine");
    const style = await server.send({ path: "/ui/a.css" });
    expect([headerOf(style, "Content-Type"), style.body]).toEqual([
      "text/css; charset=utf-8",
      "b{}",
    ]);
    expect((await server.send({ path: "/ui/%2e%2e/%2e%2e/etc/passwd" })).status).toBe(301);
  } finally {
    await rm(dir, { recursive: true });
  }
});
