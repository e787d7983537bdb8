/**
 * The ways into the web UI: from a new secure cluster, a chat message, and the demo's shop.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { userInfo } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Client } from "@rollcall/client";
import {
  createDirectory,
  eventually,
  nextAddress,
  Program,
  ROLLCALL,
  run,
  startDevAgent,
} from "../harness/index.ts";
import { accessibilityFaults, openBrowser, openPage, screenshot, SIZES } from "./browser.ts";

let browser: Browser;
beforeAll(async () => void (browser = await openBrowser()));
afterAll(() => browser.close());

test("a new secure cluster serves the UI, which shows nodes without a login, but no keys", async () => {
  const [root, address] = [createDirectory(), nextAddress()];
  const { uid, gid } = userInfo();
  const shell = (script: string) => run(["sh", "-ec", `cd "$1"; ${script}`, ROLLCALL, root]);
  const installed = await shell(`
    "$0" secure init -config-dir="$1/etc" -data-dir="$1/data" ${address}
    "$0" secure export server-1 | "$0" secure install -config-dir="$1/etc" -owner=${uid}:${gid}`);
  expect(installed).toMatchObject({ code: 0, stderr: "" });
  expect(installed.stdout).toContain(`ssh -N -L 8500:127.0.0.1:8500 ${address}`);
  // The files leave HTTP on 127.0.0.1. All tests share that address, so a flag moves it.
  expect(readFileSync(join(root, "etc/agent.hcl"), "utf8")).not.toMatch(/client_addr|\bhttp =/);
  await using _agent = new Program([
    ROLLCALL,
    "agent",
    `-config-dir=${root}/etc`,
    `-client=${address}`,
  ]);
  const written = await shell(`
    "$0" secure create-tokens; . secure/operator/environment.sh; "$0" kv put motto hidden-value`);
  expect(written).toMatchObject({ code: 0 });

  const origin = `http://${address}:8500`;
  await using opened = await openPage(browser, origin);
  const { page } = opened;
  await page.goto(origin);
  expect(page.url()).toContain("/ui/");
  const main = page.getByRole("main");
  await main.getByRole("heading", { level: 1 }).waitFor();
  const strip = main.getByRole("region", { name: "Cluster" });
  await strip.getByText("Hidden from your token").first().waitFor();
  // The anonymous token may read all nodes, so none can be hidden.
  expect(await strip.innerText()).toContain("1 of 1 node alive");
  await screenshot(page, "entry-secure");
  await page
    .getByRole("link", { name: /^Nodes/ })
    .first()
    .click();
  await main.getByRole("link", { name: "server-1" }).waitFor();

  await page.goto(`${origin}/ui/dc1/kv/motto/edit`);
  await main.getByRole("button", { name: "Log in" }).first().waitFor();
  expect(await main.textContent()).not.toContain("hidden-value");
  expect(opened.faults).toEqual([]);
});

test("the links in chat messages open the service, its runbook and the home page", async () => {
  const messages: string[] = [];
  const chatAddress = nextAddress();
  await using chat = createServer((request, response) => {
    void json(request).then((body) => {
      messages.push((body as { text: string }).text);
      return response.end("ok");
    });
  });
  await once(chat.listen(8080, chatAddress), "listening");
  const linksOf = async (words: string): Promise<readonly string[]> => {
    const find = async () => messages.find((text) => text.includes(words));
    return (await eventually(words, find, Boolean))?.match(/http:\S+/g) ?? [];
  };

  const directory = createDirectory();
  const flags = [`-config-dir=${directory}`, "-ui-content-path=/a/b/"];
  await using agent = await startDevAgent({ name: "s1", flags });
  const origin = `http://${agent.address}:8500`;
  const Name = "shop (eu) *@1";
  await new Client({ address: origin }).agent.register({ Name, Check: { TTL: "1h" } });
  // After a reload, a server sends without the delay that follows its start.
  writeFileSync(
    join(directory, "notify.hcl"),
    `notify {
      ui_url = "${origin}/a/b"
      receiver "ops" { url = "http://${chatAddress}:8080" format = "slack" after = "0s" }
    }`,
  );
  expect(await run([ROLLCALL, "reload", `-http-addr=${origin}`])).toMatchObject({ code: 0 });

  await using opened = await openPage(browser, origin);
  const { page } = opened;
  const [service = "", runbook = ""] = await linksOf("CRITICAL shop");
  await page.goto(service);
  await page.getByRole("heading", { name: Name, level: 1 }).waitFor();
  await page.goto(runbook);
  expect(await page.locator(":target").textContent()).toBe("Find the check");

  await run([ROLLCALL, "notify", "test", `-http-addr=${origin}`]);
  const [home = ""] = await linksOf("test message");
  await page.goto(home);
  await page.getByRole("main").getByRole("link", { name: Name }).first().waitFor();
  expect(opened.faults).toEqual([]);
});

async function startDemo() {
  const argv = [ROLLCALL, "demo", "-http-port=0", "-dns-port=0", "-shop-port=0"];
  const demo = new Program(argv, { TMPDIR: createDirectory() });
  await eventually(
    "the demo runs",
    async () => demo.output,
    (output) => output.includes("The demo is running."),
  );
  const [ui = "", shop = ""] = demo.output.match(/http:\S+/g) ?? [];
  const { kv } = new Client({ address: new URL(ui).origin });
  return { demo, ui, shop, kv };
}

test("the demo's shop shows each order, follows the discount, and links to the UI", async () => {
  const { demo, ui, shop, kv } = await startDemo();
  await using _demo = demo;

  await using opened = await openPage(browser, new URL(shop).origin);
  const { page } = opened;
  await page.goto(shop);
  await page
    .getByRole("row", { name: /\$18.00 checkout-\d products-\d payments-\d/ })
    .first()
    .waitFor();
  await kv.put("shop/discount", "25");
  await page.getByText("25% off").waitFor();
  expect(await page.getByRole("link", { name: "web UI" }).getAttribute("href")).toBe(ui);

  await page.getByLabel("Order every second").uncheck();
  for (const [size, colorScheme] of [
    ["desktop", "light"],
    ["phone", "dark"],
  ] as const) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme });
    expect(await accessibilityFaults(page)).toEqual([]);
    await screenshot(page, `shop-${size}`);
  }

  await demo.kill("SIGINT");
  await page.getByRole("button", { name: "Buy now" }).press("Enter");
  await page.getByText("Order failed: the demo is not running").first().waitFor();
  expect(opened.faults).toEqual([]);
});

test("the demo's services report their settings, and the UI shows a rejection", async () => {
  const { demo, ui, kv } = await startDemo();
  await using _demo = demo;
  await using opened = await openPage(browser, new URL(ui).origin);
  const { page } = opened;
  for (const service of ["payments", "checkout"]) {
    await page.goto(`${ui}dc1/services/${service}`);
    await page.getByText("Applied by 2 of 2").waitFor();
    await screenshot(page, `demo-${service}`);
  }

  await kv.put("config/checkout/currency", "EURO");
  await page
    .getByText(/(rejected by|failed at) checkout-\d.*the app exited with status 1/i)
    .first()
    .waitFor();
  await screenshot(page, "demo-rejected");
  expect(opened.faults).toEqual([]);
});
