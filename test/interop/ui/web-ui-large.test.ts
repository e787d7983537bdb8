/**
 * The web UI with 300 services and long names: names are whole, each list has a filter, and a
 * filter searches all that it claims to.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ENTRY_ROWS, openBrowser } from "./browser.ts";
import {
  BIG,
  faultsOfLooks,
  FOLDER,
  keyName,
  LargeCluster,
  nodeName,
  SERVICES,
} from "./large-cluster.ts";

const LONGEST = "platform-ingest-canary-ap-southeast-1-reconciliation";
const PEER = "production-ap-southeast-1-disaster-recovery";

describe("web UI with real names and numbers", () => {
  let browser: Browser;
  let cluster: LargeCluster;

  beforeAll(async () => {
    browser = await openBrowser();
    cluster = await LargeCluster.start(browser);
    await cluster.send("PUT kv/early/feature-flag", "on");
    // With the registrations, these writes push the first key out of the latest 1,000 changes.
    for (let at = 0; at < 12; at++) {
      await cluster.writeKeys(Array.from({ length: 60 }, (_, i) => `many/${at}/${i}`));
    }
    await cluster.fill();
    await cluster.send("PUT acl/policy", { Name: LONGEST, Rules: 'key "" { policy = "write" }' });
    for (const name of SERVICES.slice(200, 225)) {
      const Description = `Deployment of ${name}`;
      await cluster.send("PUT acl/token", { Description, Policies: [{ Name: LONGEST }] });
    }
    await cluster.send("PUT config", { Kind: "service-defaults", Name: LONGEST });
    const Sources = SERVICES.slice(1, 13).map((Name) => ({ Name, Action: "allow" }));
    await cluster.send("PUT config", { Kind: "service-intentions", Name: BIG, Sources });
    await cluster.send("POST peering/token", { PeerName: PEER });
    const Services = [BIG, LONGEST, ...SERVICES.slice(1, 9)].map((Name) => ({
      Name,
      Consumers: [{ Peer: PEER }],
    }));
    await cluster.send("PUT config", { Kind: "exported-services", Name: "default", Services });
    for (const name of [BIG, LONGEST]) {
      const session = { Node: nodeName(5), Name: `leader of ${name}`, NodeChecks: [] };
      await cluster.send("PUT session/create", session);
    }
    await cluster.send("DELETE kv/many/0/?recurse");
  });
  afterAll(() => Promise.all([browser?.close(), cluster?.[Symbol.asyncDispose]()]));

  const rowsOf = (page: Page, name: string) =>
    page
      .getByRole("table", { name, exact: true })
      .locator(ENTRY_ROWS)
      .or(page.getByRole("region", { name, exact: true }).locator(".list > li"));

  test.each([
    ["services", "services", "Healthy"],
    ["service", `services/${BIG}`, "Instances"],
    ["instances", `services/${BIG}/instances`, "Instances"],
    ["lookup", `services/${BIG}/lookup?as=passing`, "Returned"],
    ["nodes", "nodes", "Nodes"],
    ["node", `nodes/${nodeName(5)}`, "Sessions"],
    ["keys", `kv/${FOLDER}`, "Keys"],
    ["changes", "changes?filter=ingest-canary", "Changes"],
    ["tokens", "acls/tokens", "Tokens"],
    ["policies", "acls/policies", "Policies"],
    ["intentions", "intentions", "Intentions"],
    ["config-entries", "config", "Config entries"],
    ["peerings", "peers", "Peerings"],
    ["peering", `peers/${PEER}`, "Exported services"],
    ["servers", "overview/server-status", "Servers"],
  ])("shows whole names on the page %s", async (name, path, table) => {
    await using opened = await cluster.visit(path);
    await rowsOf(opened.page, table).first().waitFor();
    expect(await faultsOfLooks(opened, `large-${name}`)).toEqual([]);
  });

  test("shows a name that a phone cuts as the tooltip of its row", async () => {
    await using opened = await cluster.visit(`services?filter=${LONGEST}`);
    await opened.page.setViewportSize({ width: 390, height: 800 });
    const row = rowsOf(opened.page, "Healthy");
    await row.hover();
    expect(await row.getAttribute("title")).toContain(LONGEST);
  });

  test.each([
    ["instances by tag", `services/${BIG}/instances`, "Instances", "green", 4],
    ["instances by node", `services/${BIG}/instances`, "Instances", "7-12.eu", 1],
    ["instances of a lookup", `services/${BIG}/lookup?as=passing`, "Returned", "green", 3],
    ["instances of a node", `nodes/${nodeName(5)}`, "Instances", BIG, 1],
    ["sessions of a node", `nodes/${nodeName(5)}`, "Sessions", BIG, 1],
    ["services of a peering", `peers/${PEER}`, "Exported services", "canary", 1],
    ["tokens by their remarks", "acls/tokens", "Tokens", "your token", 1],
  ])("filters the %s", async (_, path, table, text, count) => {
    await using opened = await cluster.visit(path);
    const { page } = opened;
    await rowsOf(page, table).first().waitFor();
    expect(await page.getByRole("searchbox").count()).toBe(1);
    await page.getByRole("searchbox").fill(text);
    await expect.poll(() => rowsOf(page, table).count()).toBe(count);
  });

  test("filters a folder, and finds keys beside an open key", async () => {
    await using opened = await cluster.visit(`kv/${FOLDER}`);
    const { page } = opened;
    await page.getByLabel("Filter this folder").fill("shard-2");
    await page.getByRole("link", { name: keyName(0) }).waitFor({ state: "detached" });
    expect(await rowsOf(page, "Keys").count()).toBe(11);

    await page.goto(cluster.urlOf(`kv/${FOLDER}${keyName(1)}/edit`));
    await page.getByRole("link", { name: keyName(0) }).waitFor();
    await page.getByLabel("Find a key").fill("shard-2");
    const matches = page.locator(".key-matches a");
    await matches.first().waitFor();
    expect(await matches.count()).toBe(11);
    expect(await faultsOfLooks(opened, "large-key")).toEqual([]);
  });

  test("filters instances and checks by status", async () => {
    await using opened = await cluster.visit(`services/${BIG}/instances?status=critical`);
    const { page } = opened;
    await rowsOf(page, "Instances").first().waitFor();
    expect(await rowsOf(page, "Instances").count()).toBe(3);
    await page.getByText("3 of 40 instances match.").waitFor();
    await page.goto(cluster.urlOf(`nodes/${nodeName(1)}`));
    await page.getByLabel("Status").selectOption("critical");
    await page.getByRole("region", { name: "Checks" }).getByText("1 of 9").waitFor();
  });

  test("filters the cards of the topology", async () => {
    await using opened = await cluster.visit(`services/${BIG}/topology?filter=us-east-2`);
    const cards = opened.page.getByRole("list", { name: "Downstreams" }).getByRole("listitem");
    await cards.first().waitFor();
    expect(await cards.count()).toBe(4);
  });

  test("searches the whole selected time in Changes", async () => {
    await using opened = await cluster.visit("changes");
    const { page, faults } = opened;
    await page.getByRole("heading", { name: /^At least/ }).waitFor();
    await page.getByRole("searchbox").fill("feature-flag");
    await page.getByRole("heading", { name: "1 change in the last hour" }).waitFor();
    await page.getByRole("link", { name: "early/feature-flag" }).waitFor();
    expect(faults).toEqual([]);
  });

  test("shows a recursive delete as one row of the timeline", async () => {
    await using opened = await cluster.visit(`services/${LONGEST}/timeline`);
    const rows = opened.page.getByRole("listitem").filter({ hasText: "deleted" });
    await rows.first().waitFor();
    expect(await rows.allInnerTexts()).toEqual([
      expect.stringMatching(/^many\/0\/ 60 keys deleted/),
    ]);
    expect(await faultsOfLooks(opened, "large-timeline")).toEqual([]);
  });

  test("lists all tokens that have a permission", async () => {
    await using opened = await cluster.visit("acls/check?resource=key&access=write");
    const answer = opened.page.locator(".answer");
    await answer.getByRole("button", { name: "Show all 26" }).click();
    await expect.poll(() => answer.getByRole("link").count()).toBe(26);
  });

  test("suggests a service that is not among the first 1,000", async () => {
    const Node = nodeName(0);
    for (let at = 0; at < 12; at++) {
      const names = Array.from({ length: 60 }, (_, i) => `aaa-${at}-${i}`);
      const set = (Service: string) => ({
        Service: { Verb: "set", Node, Service: { ID: Service, Service } },
      });
      await cluster.send("PUT txn", names.map(set));
    }
    const last = "search-worker-us-east-2-reporting";
    for (const path of ["intentions", `services/${BIG}/troubleshoot`]) {
      await using opened = await cluster.visit(path);
      await opened.page.locator("input[list]").last().fill("worker-us-east");
      await opened.page.locator(`option[value="${last}"]`).waitFor({ state: "attached" });
    }
  });
});
