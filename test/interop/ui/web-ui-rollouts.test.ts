/**
 * A stopped rollout, and the change that the UI offers to undo.
 *
 * @module-tag chromium
 */
import { Client } from "@rollcall/client";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { RUN_META, runKeyOf, settingsOf } from "../../../src/status/index.ts";
import { startDevAgent } from "../harness/index.ts";
import { openBrowser, openPage } from "./browser.ts";

const PREFIX = "config/orders/";
/** Disables polling, so that a page shows only what it reads in response to a change. */
const NO_POLLING = `{
  const start = setTimeout;
  globalThis.setTimeout = (run, ms) => (ms >= 4000 ? 0 : start(run, ms));
}`;

let browser: Browser;
let origin: string;
let api: Client;

beforeAll(async () => {
  origin = `http://${(await startDevAgent({ name: "s1" })).address}:8500`;
  api = new Client({ address: origin });
  browser = await openBrowser();
});
afterAll(() => browser?.close());

const readVersion = async () => settingsOf(PREFIX, await api.kv.list(PREFIX)).version;

function register(version: string, problem = "") {
  const Meta = {
    [RUN_META.prefix]: PREFIX,
    [RUN_META.version]: version,
    ...(problem && { [RUN_META.problem]: problem }),
  };
  return api.agent.register({ Name: "orders", Meta, Check: { TTL: "1h", Status: "passing" } });
}

beforeEach(async () => {
  await api.kv.put(`${PREFIX}currency`, "USD");
  await api.kv.delete(`${PREFIX}limit`);
  await api.kv.put(`${PREFIX}limit`, "5");
  await register(await readVersion());
});

async function rejectAnEdit(): Promise<void> {
  const good = await readVersion();
  await api.kv.put(`${PREFIX}currency`, "EURO");
  await api.kv.put(`${PREFIX}.note`, "Not a setting");

  const turn = { Node: "s1", Instance: "orders", Nonce: "", LimitMs: 1, Reason: "exit status 3" };
  await api.kv.put(
    runKeyOf({ prefix: PREFIX, service: "orders" }, "turn"),
    JSON.stringify({ ...turn, Version: await readVersion() }),
  );
  await register(good, "rejected by orders on s1: exit status 3");
}

async function visit(path: string) {
  const opened = await openPage(browser, origin);
  await opened.page.addInitScript(NO_POLLING);
  await opened.page.goto(`${origin}/ui/dc1/${path}`);
  const card = (name: string) => opened.page.getByRole("region", { name, exact: true });
  return { ...opened, card };
}

test("never offers to undo an earlier change beside a rejection", async () => {
  await using opened = await visit("services/orders");
  const card = opened.card("Settings");
  const earlier = card.getByRole("button", { name: `${PREFIX}limit` });
  await earlier.waitFor();

  await rejectAnEdit();
  await card.getByText("Rejected by orders on s1").waitFor();
  expect(await earlier.count()).toBe(0);
  await card.getByRole("button", { name: `${PREFIX}currency` }).waitFor();
  await card.getByText("USD → EURO").waitFor();
});

test("shows a rejection and its edit on Overview without waiting for a poll", async () => {
  await using opened = await visit("overview");
  const [changes, problems] = [opened.card("Recent changes"), opened.card("Problems")];
  await changes.getByRole("button", { name: `${PREFIX}limit` }).waitFor();
  await opened.card("Cluster").getByText("1 of 1 node alive").waitFor();

  await rejectAnEdit();
  await problems.getByText("The orders rollout has stopped").waitFor();
  await changes.getByText("USD to EURO").waitFor();
});

test("calls no instance outdated if the settings cannot be read", async () => {
  await register(await readVersion(), "stuck at orders on s2: it is unhealthy");
  await using opened = await visit("services");
  await opened.page.route(/v1\/kv\//, (route) => route.fulfill({ status: 403 }));
  await opened.page.goto(`${origin}/ui/dc1/services/orders`);
  await opened.page.getByText("Rollout stuck").waitFor();
  expect(await opened.card("Instances").innerText()).not.toContain("Outdated");
});
