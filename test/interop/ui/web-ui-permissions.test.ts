/**
 * The UI disables each action that the token doesn't allow, and only those.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { Browser, Page, Request } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually } from "../harness/index.ts";
import { openBrowser, openPage, screenshot } from "./browser.ts";
import { ACL_FLAG, MapCluster } from "./map-cluster.ts";
import { startUiAgents } from "./settings/start-agents.ts";

const READ = `operator = "read"
  ${["key", "node", "session", "query"].map((kind) => `${kind}_prefix "" { policy = "read" }`).join("\n")}
  service_prefix "" { policy = "read" }`;
const WRITE = `${READ.replace('"read"', '"write"')}
  acl = "write"
  key_prefix "shop/" { policy = "write" }
  node "server-1" { policy = "write" }
  session "server-1" { policy = "write" }
  service "db" { policy = "write" intentions = "write" }`;

/** Effects, which ask for permissions, run after the next frame. */
const NEXT_FRAMES =
  "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))";

let browser: Browser;
let cluster: MapCluster;
const tokens = { reader: "", writer: "" };

beforeAll(async () => {
  browser = await openBrowser();
  const options = { name: "server-1", token: "root", flags: [ACL_FLAG], clients: ["lost"] };
  const { agents, agent } = await startUiAgents(options);
  cluster = new MapCluster(`http://${agent.address}:8500`);
  await eventually("ACLs work", () => cluster.send("GET acl/token/self"), Boolean);
  tokens.reader = await cluster.createToken("reader", READ);
  tokens.writer = await cluster.createToken("writer", WRITE);

  await cluster.set("db", ["passing"]);
  // The agent is real, because a leader soon removes a failed node that was never a member.
  const checks = () => cluster.send<{ Status: string }[]>("GET health/node/lost");
  await eventually("lost joins", checks, ([check]) => check?.Status === "passing");
  await agents.agent("lost").kill("SIGKILL");
  await eventually("lost fails", checks, ([check]) => check?.Status === "critical");
  await eventually("a session", () => cluster.send("PUT session/create", { Name: "s" }), Boolean);
  // The list of changes then has more Undo buttons than one request can ask about.
  for (let at = 0; at < 70; at++) await cluster.send(`PUT kv/shop/many/${at}`, 1);
  await cluster.send("PUT kv/shop/a", 1);
  await cluster.send("PUT config", { Kind: "service-defaults", Name: "db", Protocol: "http" });
  await cluster.send("PUT connect/intentions/exact?source=web&destination=db", { Action: "allow" });
});
afterAll(() => browser?.close());

const button = (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name, exact: true }).first();

async function copyFolder(page: Page): Promise<void> {
  await button(page, "Folder actions").click();
  await button(page, "Copy or move…").click();
  await page.getByRole("dialog").getByRole("textbox").fill("shop/copy/");
}

const importKey = async (page: Page): Promise<void> => {
  await button(page, "Import…").click();
  const buffer = Buffer.from('[{"key": "shop/new", "flags": 0, "value": "MQ=="}]');
  await page.setInputFiles("[type=file]", { name: "keys.json", mimeType: "text/plain", buffer });
};

const typeEntry = (page: Page): Promise<void> =>
  page.getByRole("textbox", { name: "Value" }).fill('{"Kind": "service-resolver", "Name": "db"}');

const open = (name: string) => (page: Page) => button(page, name).click();

test.for<[path: string, buttons: (string | RegExp)[], prepare?: (page: Page) => Promise<void>]>([
  ["", [/^Undo .* shop\/a$/]],
  ["changes", [/^Undo .* shop\/a$/, /^Undo .* db$/, /^Undo .* shop\/many\/50$/]],
  ["intentions?source=api&destination=db", ["Allow", "Deny", "Per request…", /^De\w+ web/]],
  ["config/service-defaults", ["Review"], typeEntry],
  ["kv/shop/create?name=b", ["Create"]],
  ["kv/shop/many/", ["Copy", "Move"], copyFolder],
  ["kv/shop/", ["Import 1 key"], importKey],
  ["services/db/instances", ["Deregister db-1"], open("Actions for db-1")],
  ["nodes/server-1", ["Destroy…"]],
  ["nodes/server-1?action=maintenance", ["Start maintenance"]],
  ["nodes/lost", ["Remove…"]],
  ["cluster", ["Save snapshot"]],
])("%j offers %s only to a token that may write", async ([path, buttons, prepare]) => {
  for (const role of ["reader", "writer"] as const) {
    await using opened = await openPage(browser, cluster.origin, { bypassCSP: true });
    const { page, faults } = opened;
    await page.addInitScript(`sessionStorage.setItem("rollcall-token", "${tokens[role]}")`);
    const asking = new Set<Request>();
    page.on("request", (one) => void (one.url().includes("/acl/authorize") && asking.add(one)));
    page.on("requestfinished", (one) => void asking.delete(one));
    page.on("requestfailed", (one) => void asking.delete(one));
    await page.goto(`${cluster.origin}/ui/dc1/${path}`);
    await prepare?.(page);
    for (const name of buttons) await button(page, name).waitFor();

    // A button is enabled until the servers deny it, so wait for their answers.
    await page.evaluate(NEXT_FRAMES);
    await expect.poll(() => asking.size).toBe(0);
    await page.evaluate(NEXT_FRAMES);
    for (const name of buttons) {
      const isDisabled = () => button(page, name).isDisabled();
      await expect.poll(isDisabled, { message: `${name}`, timeout: 5000 }).toBe(role === "reader");
    }
    await screenshot(page, `${role}-${path.replaceAll(/\W/g, "-")}`);
    expect(faults).toEqual([]);
  }
});
