/**
 * Apps under `rollcall run`: a stopped rollout, the change that the UI offers to undo, and crashes.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { Client } from "@rollcall/client";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import {
  formatCrash,
  PLANNED_OUTPUTS,
  revisionOf,
  RUN_META,
  runCheckId,
} from "../../../src/status/index.ts";
import { openBrowser, openPage, screenshot } from "./browser.ts";
import { SETTING } from "./settings/setting.ts";
import { startUiAgent } from "./settings/start-agents.ts";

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
  origin = `http://${(await startUiAgent({ name: "s1" })).address}:8500`;
  api = new Client({ address: origin });
  browser = await openBrowser();
});
afterAll(() => browser?.close());

const readRevision = async () =>
  revisionOf([{ prefix: PREFIX, entries: await api.kv.list(PREFIX) }]);

/** Registers an instance whose `result`, such as "applied", is for the current revision. */
async function register(result: string, more: Record<string, string> = {}, ID = "orders") {
  const Meta = {
    [RUN_META.prefixes]: PREFIX,
    [RUN_META.version]: "0123456789ab",
    [RUN_META.result]: `${await readRevision()} ${result}`,
    ...more,
  };
  const Check = { CheckID: runCheckId(ID), Name: "Process", TTL: "1h", Status: "passing" };
  await api.agent.register({ ID, Name: "orders", Meta, Check });
}

beforeEach(async () => {
  await api.kv.put(`${PREFIX}currency`, "USD");
  await api.kv.delete(`${PREFIX}limit`);
  await api.kv.put(`${PREFIX}limit`, "5");
  await register("applied");
});

async function rejectAnEdit(): Promise<void> {
  await api.kv.put(`${PREFIX}currency`, "EURO");
  await api.kv.put(`${PREFIX}.note`, "Not a setting");

  const problem = "rejected by orders on s1: exit status 3";
  await register("rejected exit status 3", { [RUN_META.problem]: problem });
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
  await register("applied", { [RUN_META.problem]: "blocked by orders on s2: it is unhealthy" });
  await using opened = await visit("services");
  await opened.page.route(/v1\/kv\//, (route) => route.fulfill({ status: 403 }));
  await opened.page.goto(`${origin}/ui/dc1/services/orders`);
  await opened.page.getByText("Rollout blocked").waitFor();
  expect(await opened.card("Instances").innerText()).not.toContain("Outdated");
});

/** Makes the process check of a second instance critical. */
async function addFailingInstance(Output: string, meta: Record<string, string> = {}) {
  await register("applied", meta, "orders-2");
  onTestFinished(() => api.agent.deregister("orders-2"));
  const body = JSON.stringify({ Status: "critical", Output });
  await fetch(`${origin}/v1/agent/check/update/${runCheckId("orders-2")}`, { method: "PUT", body });
}

test("shows a crash loop with its exit code, also while the app is healthy", async () => {
  const crashes = formatCrash("exited with status 37", 4);
  await register("applied", { [RUN_META.crashes]: crashes });
  await addFailingInstance(formatCrash("exited with status 37", 1));

  await using opened = await visit("services/orders");
  const row = (name: RegExp) => opened.page.getByRole("row", { name });
  await row(/^orders-2.*status 37 \(once/).waitFor();
  await row(/^orders\b.*status 37 \(4 times.*Keeps crashing/).waitFor();
  await screenshot(opened.page, "crash-loop");

  await fetch(`${origin}/v1/agent/check/pass/${runCheckId("orders-2")}`, { method: "PUT" });
  await opened.page.goto(`${origin}/ui/dc1/overview`);
  await opened.card("Problems").getByText("status 37 (4 times in 5 minutes)").waitFor();
  await screenshot(opened.page, "crash-loop-overview");
});

test("shows a failed trial and ignored keys, but no problem for a planned restart", async () => {
  const note = `${PREFIX}limit doesn't reach the app, because -env doesn't list LIMIT`;
  await register(`applied ${note}`);
  await addFailingInstance(PLANNED_OUTPUTS.restarting);
  await using opened = await visit("overview");
  const nodes = SETTING === "consul" ? "2 of 2 nodes alive" : "1 of 1 node alive";
  await opened.card("Cluster").getByText(nodes).waitFor();
  if (SETTING === "consul") {
    // Without the time at which it began, a restart can't be told from one that is stuck.
    await opened.card("Problems").getByText("Restarting with other settings on orders-2").waitFor();
  } else {
    expect(await opened.page.getByRole("main").innerText()).not.toContain("orders is degraded");
  }
  await screenshot(opened.page, "planned-restart");

  await register("failed the app exited with status 3", {}, "orders-2");
  await opened.page.goto(`${origin}/ui/dc1/services/orders`);
  await opened.page.getByText("Rollout failed").waitFor();
  await opened.card("Settings").getByText("Failed at orders-2 on s1").waitFor();
  await opened.card("Settings").getByText(note).waitFor();
  await screenshot(opened.page, "failed-trial");

  await opened.page.goto(`${origin}/ui/dc1/kv/${PREFIX}`);
  await opened.card("Readers").getByText(note).waitFor();
  await screenshot(opened.page, "failed-trial-folder");
});
