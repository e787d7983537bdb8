/**
 * What the web UI says about the reports of `rollcall run` on a secure cluster: calls, a restart, a
 * rejected setting, a database without instances, and the loss of all servers. The tests share one
 * story, in their order.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { createSocket } from "node:dgram";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { query } from "../../../src/dns/testkit.ts";
import { descriptionOfService } from "../../../src/cli/secure/service-policy.ts";
import { PLANNED_OUTPUTS, RUN_META, runCheckId } from "../../../src/status/index.ts";
import { Cluster, eventually, startDevAgent, type AgentProcess } from "../harness/index.ts";
import { openBrowser, screenshot, type CheckedPage } from "./browser.ts";
import { ACL_FLAG, MapCluster } from "./map-cluster.ts";

const READ_ALL = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }';

let browser: Browser;
let cluster: MapCluster;
let server: AgentProcess;
let opened: CheckedPage;
let page: Page;
const tokens = new Map<string, string>();

/** Sets the process check of an instance. Without an output, the check passes. */
function report(Service: string, ID: string, Output = "", Meta = {}) {
  const Status = Output === "" ? "passing" : "critical";
  const Check = { CheckID: runCheckId(ID), Name: "Process", ServiceID: ID, Status, Output };
  const body = { Node: "app-1", Address: "10.0.0.1", Service: { ID, Service, Meta }, Check };
  return cluster.send("PUT catalog/register", body, tokens.get(Service));
}

const open = (path: string) => page.goto(`${cluster.origin}/ui/dc1/${path}`);
const heading = (name: string) => page.getByRole("heading", { name, level: 1 }).waitFor();
const card = (name: string) => page.getByRole("region", { name, exact: true });
const mapCard = (text: RegExp) => page.locator(".map-card").filter({ hasText: text });
const badgesOf = (section: string) =>
  page
    .getByRole("navigation", { name: "Pages" })
    .getByRole("link", { name: section })
    .locator(".problem-count")
    .allTextContents();

beforeAll(async () => {
  server = await startDevAgent({ name: "s1", flags: [ACL_FLAG] });
  cluster = new MapCluster(`http://${server.address}:8500`);
  for (const Name of ["shop", "checkout-worker", "postgres"]) {
    const Rules = `service "${Name}" { policy = "write" } node "app-1" { policy = "write" } ${READ_ALL}`;
    await cluster.send("PUT acl/policy", { Name, Rules });
    const token = { Description: descriptionOfService(Name), Policies: [{ Name }] };
    tokens.set(Name, (await cluster.send<{ SecretID: string }>("PUT acl/token", token)).SecretID);
  }
  for (const id of ["shop-1", "shop-2"]) await report("shop", id);
  for (const name of ["postgres", "checkout-worker"]) await report(name, name);

  browser = await openBrowser();
  opened = await cluster.visit(browser);
  ({ page } = opened);
});
afterAll(async () => {
  cluster?.[Symbol.dispose]();
  await browser?.close();
});

test("shows the whole name of a service that made a change", async () => {
  const author = page.locator(".overview-author", { hasText: /^checkout-worker$/ });
  await author.waitFor();
  const isCut = `[...document.querySelectorAll(".overview-author")].some((one) => one.scrollWidth > one.clientWidth)`;
  expect(await page.evaluate(isCut)).toBe(false);
});

test("tells callers that use DNS what would draw arrows, and draws those of tokens", async () => {
  await fetch(`${cluster.origin}/v1/agent/token/dns`, {
    method: "PUT",
    headers: { "X-Consul-Token": "root" },
    body: JSON.stringify({ Token: "root" }),
  });
  await using socket = createSocket("udp4");
  socket.send(query("postgres.service.consul", "A"), 8600, server.address);
  await new Promise((resolve) => socket.once("message", resolve));
  await open("overview");
  await page.getByText(/Your callers use DNS.*rollcall run -upstream/).waitFor();
  await screenshot(page, "real-app-dns");

  await cluster.send("GET health/service/postgres", undefined, tokens.get("shop"));
  await open("overview");
  await page.getByText("Lookups in the last 24 hours").waitFor();
  expect(await page.getByText("Arrows appear once").count()).toBe(0);
});

test("shows a planned restart as such on every page, and keeps an earlier outage", async () => {
  for (const output of ["[crashed] The app exited with status 3 (once in 5 minutes)", ""]) {
    for (const id of ["shop-1", "shop-2"]) await report("shop", id, output);
  }
  await report("shop", "shop-1", PLANNED_OUTPUTS.restarting);
  await open("overview");
  await heading("Everything is healthy");
  await mapCard(/^shopRestarting/).waitFor();
  await page.getByText("shop recovered").waitFor();
  expect(await badgesOf("Services")).toEqual([]);
  await screenshot(page, "real-app-restart");

  await open("services/shop");
  await page.getByText("1 of 2 instances is restarting.").waitFor();
  await page
    .getByRole("list", { name: "Health by instance" })
    .getByLabel(/^Restarting/)
    .waitFor();
  expect(await page.getByRole("main").innerText()).not.toContain("Degraded");
  await screenshot(page, "real-app-restart-service");

  await report("shop", "shop-1");
  await open("overview");
  await card("No open problems").getByText("Down in dc1").waitFor();
  expect(await card("No open problems").innerText()).not.toContain("Degraded");
});

test("files a rejected rollout under its service, and not under Cluster", async () => {
  const problem = "rejected by shop-1 on app-1: the app exited with status 3";
  await report("shop", "shop-1", "", { [RUN_META.problem]: problem });
  await open("cluster");
  await heading("The dc1 cluster is healthy");
  await page.getByText("1 rollout needs attention").waitFor();
  expect([await badgesOf("Services"), await badgesOf("Cluster")]).toEqual([["1"], []]);

  await open("services");
  await card("Needs attention").getByText(`Rollout ${problem}`).waitFor();
  await screenshot(page, "real-app-rejected");

  await open("overview");
  await heading("The shop rollout has stopped");
  expect(await mapCard(/^shop/).getAttribute("class")).toContain("is-degraded");
  expect(await mapCard(/^shop/).textContent()).toMatch(/^shopRollout stopped/);
  await report("shop", "shop-1");
});

test("shows a database without instances as down on every page while it is watched", async () => {
  const watch = "GET health/service/postgres?index=99999999";
  // The request ends with an error when the test does.
  cluster.send(watch, undefined, tokens.get("shop")).catch(() => {});
  await cluster.send("PUT catalog/deregister", { Node: "app-1", ServiceID: "postgres" });
  await open("overview");
  await heading("postgres is down in dc1");
  await mapCard(/^postgresNo instances/).waitFor();
  expect(await badgesOf("Services")).toEqual(["1"]);
  await screenshot(page, "real-app-lost");

  await open("services");
  await card("Needs attention").getByText("Lost its last instance").waitFor();
  await open("services/postgres");
  await page.getByText("Down in dc1").waitFor();
  await screenshot(page, "real-app-lost-service");
  expect(opened.faults).toEqual([]);
});

test("says that no server is left, and doesn't blame the agent that serves the page", async () => {
  await using agents = new Cluster("c1", {
    peers: () => [server.address],
    flags: [ACL_FLAG, "-ui"],
  });
  const client = agents.agent("c1");
  await eventually("c1 knows the leader", () => client.fetchLeader(), Boolean);
  await using onClient = await new MapCluster(`http://${client.address}:8500`).visit(browser);
  await onClient.page.getByText("2 of 2 nodes alive").waitFor();
  const greenMarks = onClient.page.locator(".service-map :is(.passing, .is-passing, .is-healthy)");
  await greenMarks.first().waitFor();

  await server.kill("SIGKILL");
  const name = "This agent cannot reach any server";
  await onClient.page.getByRole("heading", { name, level: 1 }).waitFor();
  expect(await onClient.page.getByText("The agent has not responded").count()).toBe(0);
  expect(await greenMarks.count()).toBe(0);
  await screenshot(onClient.page, "real-app-no-server");
});
