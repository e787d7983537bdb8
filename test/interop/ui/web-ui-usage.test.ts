/**
 * Usage in the web UI, with 300 services and ACLs that deny: "Used by", the last use of tokens, the
 * filter "unused", the graph of lookups, and the dialogs that delete. The record is only seconds
 * old, so nothing can be unused for days: the tests ask about 1 second.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { UsageReport } from "@rollcall/client";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openBrowser } from "./browser.ts";
import { BIG, faultsOfLooks, FOLDER, keyName, LargeCluster, SERVICES } from "./large-cluster.ts";

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
}

/** Nearly all services look up this one. */
const HUB = "identity-api-eu-west-1-primary";
const CALLERS = SERVICES.filter((name) => name !== HUB).slice(0, 280);
const TARGETS = [BIG, ...SERVICES.slice(20, 24)];
const UNUSED_COUNT = SERVICES.length - 1 - TARGETS.length;
const READ = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';

/**
 * A write is a use, so no key of this young cluster is unused. This makes two real verdicts older.
 */
async function markOldKeysUnused(page: Page): Promise<void> {
  await page.route(/v1\/usage\/list/, async (route) => {
    const report = (await (await route.fetch()).json()) as UsageReport;
    const Verdicts = report.Verdicts?.map((one) =>
      /legacy|retired/.test(one.Name) ? { ...one, Verdict: "unused" } : one,
    );
    await route.fulfill({ json: { ...report, Verdicts } });
  });
}

describe("usage in the web UI", () => {
  let browser: Browser;
  let cluster: LargeCluster;
  let [reader, idle]: Token[] = [];
  let policyId = "";

  const createToken = (Description: string, grants: object) =>
    cluster.send<Token>("PUT acl/token", { Description, ...grants });
  async function lookUp(from: string, targets: readonly string[]): Promise<void> {
    const { SecretID } = await createToken(from, { ServiceIdentities: [{ ServiceName: from }] });
    for (const to of targets) await cluster.send(`GET catalog/service/${to}`, "", SecretID);
  }

  beforeAll(async () => {
    browser = await openBrowser();
    cluster = await LargeCluster.start(browser);
    await cluster.fill();
    await cluster.writeKeys(["platform/retired-importer/url", "legacy/billing/url"]);
    const Rules = `${READ} key "${FOLDER}${keyName(1)}" { policy = "read" } key "${FOLDER}" { policy = "read" }`;
    policyId = (await cluster.send<{ ID: string }>("PUT acl/policy", { Name: "ingest", Rules })).ID;
    const Policies = [{ ID: policyId }];
    reader = await createToken("Nightly report of platform-ingest-canary-eu-west-1", { Policies });
    idle = await createToken("Importer that was retired last spring", { Policies });
    await cluster.send(`GET kv/${FOLDER}${keyName(1)}`, "", reader.SecretID);
    await cluster.send(`GET catalog/service/${BIG}`, "", reader.SecretID);
    for (let at = 0; at < CALLERS.length; at += 40) {
      await Promise.all(CALLERS.slice(at, at + 40).map((name) => lookUp(name, [HUB])));
    }
    await lookUp(HUB, TARGETS);
  });
  afterAll(() => Promise.all([browser?.close(), cluster?.[Symbol.asyncDispose]()]));

  const rowsOf = (page: Page, name: string) => page.getByRole("table", { name }).getByRole("row");
  const columnOf = (page: Page, name: string) => page.locator(`g[aria-label="${name}"]`);

  test("lists the unused services, and none of those whose use is unknown", async () => {
    await using opened = await cluster.visit("services?unused=1s");
    const { page } = opened;
    await page
      .getByRole("region", { name: "Healthy" })
      .getByText(String(UNUSED_COUNT), { exact: true })
      .waitFor();
    expect(await page.getByRole("link", { name: BIG }).count()).toBe(0);
    expect(await faultsOfLooks(opened, "usage-services-unused")).toEqual([]);
    await page.getByRole("combobox", { name: "Usage" }).selectOption("30d");
    await page
      .getByText(
        `Usage of ${UNUSED_COUNT} services is unknown, so the filter hides them. Records only go back to`,
      )
      .waitFor();
    expect(await page.getByRole("row").count()).toBe(0);
    expect(await faultsOfLooks(opened, "usage-services-unknown")).toEqual([]);
  });

  test("shows the last use of each token, and filters the unused ones", async () => {
    await using opened = await cluster.visit("acls/tokens?filter=ingest");
    const { page } = opened;
    await page.getByRole("searchbox").fill("");
    await page.getByText(/^Usage of \d+ tokens? is unknown\. Records only go back to/).waitFor();
    await page.getByRole("row", { name: /^Importer.*usage unknown$/ }).waitFor();
    await page.getByRole("row", { name: /^Nightly.* used (just now|\d min ago)$/ }).waitFor();
    expect(await faultsOfLooks(opened, "usage-tokens")).toEqual([]);
    await page.goto(cluster.urlOf("acls/tokens?unused=1s"));
    await page.getByRole("row", { name: /^Importer.*unused for 1s$/ }).waitFor();
    expect(await page.getByRole("row", { name: /^Nightly/ }).count()).toBe(0);
  });

  test("lists the unused entries of a folder", async () => {
    await using opened = await cluster.visit("kv/");
    const { page, faults } = opened;
    await markOldKeysUnused(page);
    for (const [folder, entry] of [
      ["", "legacy/"],
      ["platform/", "retired-importer/"],
    ]) {
      await page.goto(cluster.urlOf(`kv/${folder}?unused=30d`));
      await expect
        .poll(() => rowsOf(page, "Keys").getByRole("link").allInnerTexts())
        .toEqual([entry]);
    }
    expect(faults).toEqual([]);
  });

  test("names the users of a service, and marks the user's own token", async () => {
    for (const name of [HUB, SERVICES.at(-1)]) await cluster.send(`GET catalog/service/${name}`);
    await using opened = await cluster.visit(`services/${HUB}`);
    const { page } = opened;
    await page.getByRole("link", { name: "Usage" }).click();
    await page.getByText("Looked up in the last 30 days.").waitFor();
    await page.getByRole("row", { name: /\(your token\)/ }).waitFor();
    await page.getByText(/^Recorded since .* by 1 of 1 server\./).waitFor();
    expect(await faultsOfLooks(opened, "usage-service")).toEqual([]);
    await page.getByRole("searchbox").fill(CALLERS[279] ?? "");
    await expect.poll(() => rowsOf(page, "Uses").count()).toBe(2);
    await page.goto(cluster.urlOf(`services/${SERVICES.at(-1)}/usage`));
    await page.getByText(/came from your own token\. Something else may still need it/).waitFor();

    // A visit alone is no use.
    await page.goto(cluster.urlOf(`services/${SERVICES.at(-2)}`));
    await page.getByRole("link", { name: "Usage" }).click();
    await page.getByText(/^Usage in the last .* is unknown/).waitFor();
  });

  test("draws the lookups of a service outside of the mesh, with a limit of cards", async () => {
    await using opened = await cluster.visit(`services/${HUB}`);
    const { page } = opened;
    const [callers, targets] = [
      columnOf(page, "Called by").locator("a[href]"),
      columnOf(page, "Depends on").locator("a[href]"),
    ];
    await callers.first().getByText(BIG).waitFor();
    expect([await callers.count(), await targets.count()]).toEqual([4, 4]);
    expect(await faultsOfLooks(opened, "usage-graph")).toEqual([]);
    await page.getByText(/^27\d more/).click();
    await expect.poll(() => callers.count()).toBe(CALLERS.length);
    expect(await targets.count()).toBe(TARGETS.length);
    await targets.getByText(BIG).click();
    await page.getByRole("heading", { name: BIG }).waitFor();
    await columnOf(page, "Called by").getByText("Other callers").waitFor();
    expect(await faultsOfLooks(opened, "usage-graph-small")).toEqual([]);
  });

  test("names the users of a folder and of a token on their pages", async () => {
    await using opened = await cluster.visit(`kv/${FOLDER}`);
    const { page } = opened;
    await page.getByRole("button", { name: "Folder actions" }).click();
    await page.getByRole("link", { name: "Usage" }).click();
    await page.getByRole("row", { name: /Nightly report/ }).waitFor();
    expect(await faultsOfLooks(opened, "usage-folder")).toEqual([]);
    await page.getByRole("link", { name: /Nightly report/ }).click();
    await page.getByRole("cell", { name: `service ${BIG}` }).waitFor();
    await page.getByRole("table").scrollIntoViewIfNeeded();
    expect(await faultsOfLooks(opened, "usage-token")).toEqual([]);
  });

  test("shows the recent users before a folder, a policy or a token is deleted", async () => {
    await using opened = await cluster.visit("kv/");
    const { page } = opened;
    for (const [name, path, text] of [
      ["folder", `kv/${FOLDER}`, "Nightly report"],
      ["policy", `acls/policies/${policyId}`, "Nightly report"],
      ["token", `acls/tokens/${reader?.AccessorID}`, `key ${FOLDER}`],
      [
        "idle-token",
        `acls/tokens/${idle?.AccessorID}`,
        "Usage in the last 30 days is unknown. Records only go back",
      ],
    ] as const) {
      await page.goto(cluster.urlOf(path));
      if (path.startsWith("kv/")) await page.getByLabel("Folder actions").click();
      await page.getByRole("button", { name: /^Delete/ }).click();
      await page.getByRole("group", { name: "Recent users" }).getByText(text).first().waitFor();
      expect(await faultsOfLooks(opened, `usage-delete-${name}`)).toEqual([]);
    }
  });

  test("lets nobody confirm a delete before the servers have answered", async () => {
    await using opened = await cluster.visit("kv/");
    const { page } = opened;
    let answered = Promise.resolve();
    await page.route(/v1\/usage\//, (route) => answered.then(() => route.continue()));
    for (const [path, name] of [
      [`kv/${FOLDER}`, FOLDER],
      [`acls/policies/${policyId}`, "ingest"],
      [`acls/tokens/${idle?.AccessorID}`, "Importer that was retired last spring"],
    ] as const) {
      let answer: (() => void) | undefined;
      answered = new Promise((resolve) => (answer = resolve));
      await page.goto(cluster.urlOf(path));
      if (path.startsWith("kv/")) await page.getByLabel("Folder actions").click();
      await page.getByRole("button", { name: /^Delete/ }).click();
      await page.getByLabel("To confirm, type").fill(name);
      const button = page.getByRole("dialog").getByRole("button", { name: /^Delete/ });
      expect(await button.isDisabled(), path).toBe(true);
      answer?.();
      await button.click({ trial: true });
    }
  });

  test("does not call a folder unused if the report omits a part of it", async () => {
    // This rule hides no existing key, but the report omits the group `platform/ingest-canary/`.
    const Rules = `key_prefix "" { policy = "read" } key_prefix "${FOLDER}secret/" { policy = "deny" }`;
    const { ID } = await cluster.send<{ ID: string }>("PUT acl/policy", { Name: "keys", Rules });
    const { SecretID } = await createToken("Reader of keys", { Policies: [{ ID }] });
    await using opened = await cluster.visit("kv/", SecretID);
    const { page } = opened;
    await markOldKeysUnused(page);
    await page.goto(cluster.urlOf("kv/?unused=30d"));
    await page.getByText(/^Usage of 2 entries is unknown.*key:read on all keys/).waitFor();
    expect(await page.getByRole("row").count()).toBe(0);
  });

  test("hides other tokens from a reader, and names the permission that it lacks", async () => {
    await using opened = await cluster.visit(`services/${HUB}/usage`, reader?.SecretID);
    const { page, faults } = opened;
    await page.getByRole("cell", { name: "(hidden)" }).first().waitFor();
    expect(await page.getByRole("main").innerText()).not.toContain(CALLERS[5]);
    await page.goto(cluster.urlOf(`kv/${FOLDER}?tab=usage`));
    await page
      .getByText(
        `Usage in the last 30 days is unknown. Your token needs key:read on all keys under ${FOLDER}.`,
      )
      .waitFor();
    expect(faults).toEqual([]);
  });

  test("calls nothing unused if the servers run Consul", async () => {
    await using opened = await cluster.visit("services");
    const { page, faults } = opened;
    // An agent gives this response if its server lacks the method.
    const body = "The server runs Consul, and records no usage. Upgrade it";
    await page.route(/v1\/usage\//, (route) => route.fulfill({ status: 500, body }));
    for (const path of [
      "services?unused=1s",
      "kv/?unused=1s",
      "acls/tokens?unused=1s",
      `services/${HUB}/usage`,
    ]) {
      await page.goto(cluster.urlOf(path));
      await page.getByText(new RegExp(`unknown.*${body}`)).waitFor();
      expect(await page.getByRole("row").count(), path).toBe(0);
    }
    await page.goto(cluster.urlOf(`services/${HUB}`));
    await page.getByText(new RegExp(`unknown.*${body}`)).waitFor();
    expect(faults).toEqual([]);
  });

  test("does not present an empty graph as complete if the record has a gap", async () => {
    await using opened = await cluster.visit(`services/${HUB}`);
    const { page } = opened;
    await page.route(/v1\/usage\/graph/, async (route) => {
      // The page asks about one day, which the record of the `week` setting covers.
      const url = new URL(route.request().url());
      url.searchParams.set("since", "30d");
      const report = (await (await route.fetch({ url: url.href })).json()) as UsageReport;
      await route.fulfill({ json: { ...report, Edges: [] } });
    });
    await page.reload();
    await page
      .getByRole("region", { name: "Callers and dependencies" })
      .getByText(/Records only go back to/)
      .waitFor();
  });

  test("calls nothing unused if the recording is switched off", async () => {
    await using silent = await LargeCluster.start(browser, "usage { enabled = false }");
    await silent.writeKeys(["a/b/c"]);
    await using opened = await silent.visit("kv/?unused=1s");
    const { page } = opened;
    await page.getByText(/^Usage of 1 entry is unknown.*usage\.enabled/).waitFor();
    expect(await page.getByRole("row").count()).toBe(0);
    await page.goto(silent.urlOf("kv/a/?tab=usage"));
    await page.getByText(/Usage in the last .* is unknown.*usage\.enabled/).waitFor();
    expect(await faultsOfLooks(opened, "usage-switched-off")).toEqual([]);
  });
});
