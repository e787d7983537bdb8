/**
 * The questions of somebody who is new to the web UI, during the demo's incidents. Each test starts
 * on the home page, and may click three times.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { readFile } from "node:fs/promises";
import { Client } from "@rollcall/client";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { innerCommandsOf } from "../../../src/cli/demo/inner-commands.ts";
import type { CliHost } from "../../../src/cli/index.ts";
import { startDemo, type Demo } from "../../../src/demo/index.ts";
import { DisposableScope } from "../../../src/platform/index.ts";
import { nodePlatform, startChild } from "../../../src/platform/node/index.ts";
import { revisionOf, rolloutOf } from "../../../src/status/index.ts";
import { eventually, ROLLCALL } from "../harness/index.ts";
import { openBrowser, openPage, screenshot } from "./browser.ts";

const WEB_UI = new URL("../../../dist/bin/web-ui.json", import.meta.url);
const DELAY_KEY = "config/payments/delay-ms";

const scope = new DisposableScope();
const ended = new AbortController();
let browser: Browser;
let demo: Demo;

beforeAll(async () => {
  browser = await openBrowser();
  const platform = nodePlatform();
  // The demo's commands use no other part of the host.
  const cli = { platform, program: ROLLCALL, startChild } as CliHost;
  demo = await startDemo({
    ...innerCommandsOf(cli),
    platform,
    scope,
    signal: ended.signal,
    host: "127.0.0.1",
    ports: { http: 0, dns: 0, shop: 0 },
    readWebUi: () => readFile(WEB_UI),
    log: () => {},
    onFailure: (error) => ended.abort(error),
  });
  await rollOutDelay();
  await play("Mistype a setting");
  await play("Crash an instance");
  await play("Fail payments over to dc2");
});
afterAll(async () => {
  await browser?.close();
  ended.abort();
  await scope[Symbol.asyncDispose]();
});

async function rollOutDelay(): Promise<void> {
  const { kv, health } = new Client({ address: new URL(demo.cluster.uiUrl).origin, isVisit: true });
  const [prefix, service] = ["config/payments/", "payments"];
  await kv.put(DELAY_KEY, "20");
  await eventually(
    "payments has applied the delay",
    async () => {
      const revision = revisionOf([{ prefix, entries: await kv.list(prefix) }]);
      return rolloutOf([prefix], await health.service(service), revision);
    },
    ({ state }) => state === "applied",
  );
}

async function play(label: string): Promise<void> {
  const step = demo.incidents.map((one) => one.nextStep()).find((one) => one.label === label);
  if (step === undefined) throw new Error(`The demo does not offer "${label}"`);
  for await (const sentence of step.run()) expect(sentence).not.toBe("");
}

async function openHome() {
  const { uiUrl } = demo.cluster;
  const opened = await openPage(browser, new URL(uiUrl).origin);
  await opened.page.goto(uiUrl);
  await opened.page.getByRole("heading", { name: "has failed over" }).waitFor();
  const card = (name: string) => opened.page.getByRole("region", { name, exact: true });
  return { ...opened, card };
}

test("what is down?", async () => {
  await using home = await openHome();
  expect(await home.page.locator("h1").textContent()).toMatch(/^payments is down in dc1/);
  await home.card("Problems").getByText("products is degraded").waitFor();
});

test("who is affected?", async () => {
  await using home = await openHome();
  const entry = home
    .card("Service map")
    .getByRole("listitem")
    .filter({ hasText: /^payments/ });
  await entry.getByText("called by checkout").waitFor();

  await home.page.getByRole("link", { name: "Open payments" }).click();
  const callers = home.page.getByRole("group", { name: "Called by" });
  expect(await callers.getByRole("link").textContent()).toMatch(/^checkout/);
  await screenshot(home.page, "demo-service");
});

test("where do its requests go now?", async () => {
  await using home = await openHome();
  const target = home.page.getByRole("group", { name: "Failover target in dc2" });
  await target.getByText("payments-dc2").waitFor();
  await target.getByText("Failed over").waitFor();
  expect(await demo.shop.order()).toMatchObject({ payments: "payments-dc2" });
});

test("what changed just before?", async () => {
  await using home = await openHome();
  const problem = home.card("Problems").getByRole("listitem").filter({ hasText: "is down" });
  expect(await problem.getByText(/^Changed .* earlier/).textContent()).toContain(DELAY_KEY);
  await home.card("Recent changes").getByText("5 to 20").waitFor();
  await home.card("Service map").getByText("payments-1").waitFor();
  await screenshot(home.page, "demo-incident");
  expect(home.faults).toEqual([]);
});

test("how do I undo it?", async () => {
  await using home = await openHome();
  await home.page.getByRole("button", { name: `Undo the change to ${DELAY_KEY}` }).click();
  await home.page.getByRole("dialog").getByRole("button", { name: "Undo", exact: true }).click();
  await home.card("Recent changes").getByText("20 to 5").waitFor();
  expect((await demo.cluster.connect("client-1").kv.get(DELAY_KEY))?.text()).toBe("5");
});

test("which instances run the new setting?", async () => {
  await play("Roll out a bad setting");
  await using home = await openHome();
  await home.page.getByRole("link", { name: "The checkout rollout has stopped" }).click();
  const rows = (hasText: string) => home.card("Instances").getByRole("row").filter({ hasText });
  await rows("Outdated").nth(1).waitFor();
  expect(await rows("Latest").count()).toBe(0);

  await play("Roll out the fix");
  await rows("Latest").nth(1).waitFor();
  await home.card("Settings").getByText("Applied by 2 of 2").waitFor();
});
