/**
 * Runs Fabio and envconsul with the files and policies of docs/develop/integrations.md, against a
 * cluster with only TLS, and with ACLs that deny. scripts/test/peers.sh installs Fabio. envconsul
 * must already be in `PATH`.
 *
 * @module-tag root-namespaces
 * @module-tag curl
 * @module-tag nightly
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { SecureMachine } from "./secure-machine.ts";

let machine: SecureMachine;

beforeAll(() => (machine = new SecureMachine()).boot());
afterAll(() => machine[Symbol.asyncDispose]());

test("Fabio follows tags, health and manual routes", { tags: "fabio" }, async () => {
  const token = await machine.createToken("fabio");
  machine.write("fabio.properties", machine.readPage("fabio.properties", token));
  machine.start("fabio", "fabio", "-cfg=fabio.properties", "-insecure");
  const countFabios = async (query: string) =>
    String((await machine.api<object[]>(`health/service/fabio${query}`)).length);
  await machine.until("Fabio registers itself", () => countFabios("?passing"), "1");

  const serve =
    "for (const port of [8001, 8002]) http.createServer((_, response) => response.end(`${port}`)).listen(port)";
  machine.start("blog", process.execPath, "-e", serve);
  const register = (Port: number, Status: string) =>
    machine.api("agent/service/register", {
      ID: `blog-${Port}`,
      Name: "blog",
      Port,
      Tags: ["urlprefix-/blog"],
      Check: { TTL: "1h", Status },
    });
  await register(8001, "passing");
  await register(8002, "critical");

  const visit = (path: string) => machine.request(`http://127.0.0.1:9999${path}`);
  const readRoutes = async () =>
    (await machine.request("http://127.0.0.1:9998/api/routes?raw")).match(/:800\d/g)?.join();
  await machine.until("only the first instance has a route", readRoutes, ":8001");
  await machine.until("the first instance responds", () => visit("/blog"), "200 8001");

  await machine.api("agent/check/fail/service:blog-8001", "");
  await machine.api("agent/check/pass/service:blog-8002", "");
  await machine.until("only the second instance has a route", readRoutes, ":8002");
  expect(await visit("/blog")).toBe("200 8002");

  expect(await visit("/old")).toBe("404 ");
  await machine.api("kv/fabio/config", "route add old /old http://127.0.0.1:8001/");
  await machine.until("the manual route applies", () => visit("/old"), "200 8001");

  await machine.signal("fabio", "TERM");
  await machine.until("Fabio deregisters itself", () => countFabios(""), "0");
  await token.expectLeastPolicy();
});

test("envconsul restarts an app when its keys change", { tags: "envconsul" }, async () => {
  const token = await machine.createToken("envconsul");
  machine.write("envconsul.hcl", machine.readPage("envconsul.hcl", token));
  await machine.api("kv/shop/db/host", "one");

  const serve =
    "require('http').createServer((_, response) => response.end(process.env.DB_HOST)).listen(8003)";
  machine.write("app.cjs", serve);
  machine.start("envconsul", "envconsul", "-config=envconsul.hcl", process.execPath, "app.cjs");
  const visit = () => machine.request("http://127.0.0.1:8003");
  await machine.until("the app has the key", visit, "200 one");

  await machine.api("kv/shop/db/host", "two");
  await machine.until("the app has the new value", visit, "200 two");
  await token.expectLeastPolicy();

  await machine.replaceLeader();
  await machine.api("kv/shop/db/host", "three");
  await machine.until("the app has the new leader's value", visit, "200 three");
});
