/**
 * The history in the web UI, with ACLs that deny: the timeline of a service, the page Changes, and
 * Undo.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { AgentProcess } from "../harness/index.ts";
import {
  accessibilityFaults,
  openBrowser,
  openPage,
  screenshot,
  SIZES,
  type CheckedPage,
} from "./browser.ts";
import { startUiAgent } from "./settings/start-agents.ts";

const ACLS = 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';
const READ = 'node_prefix "" { policy = "read" } service "checkout" { policy = "read" }';
const LAPTOP = { width: 1280, height: 800 };
const FAILURE =
  "HTTP GET http://10.0.3.7:8080/health: 503 Service Unavailable Output: no free connection to db";

interface History {
  readonly Changes: readonly { readonly Index: number }[] | null;
  readonly Gaps: readonly object[] | null;
}

describe("history in the web UI", () => {
  let agent: AgentProcess;
  let browser: Browser;
  let [team, reader] = ["", ""];
  /** The last index of each step of the incident, and how many minutes ago it is said to be. */
  const story: (readonly [index: number, minutes: number])[] = [];

  async function send(request: string, body: unknown = "", token = "root"): Promise<string> {
    const [method = "", path = ""] = request.split(" ");
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const response = await fetch(`http://${agent.address}:8500/v1/${path}`, {
      method,
      headers: { "X-Consul-Token": token },
      ...(method === "GET" ? {} : { body: text }),
    });
    expect(response.status, request).toBe(200);
    return response.text();
  }

  async function createToken(Name: string, Rules: string): Promise<string> {
    await send("PUT acl/policy", { Name, Rules });
    const created = await send("PUT acl/token", { Description: Name, Policies: [{ Name }] });
    return (JSON.parse(created) as { SecretID: string }).SecretID;
  }

  const register = (Service: string, number: number, Status = "passing") => {
    const ID = `${Service}-${number}`;
    const Check = {
      CheckID: ID,
      Name: "HTTP /health",
      ServiceID: ID,
      Status,
      Output: Status === "passing" ? "" : FAILURE,
    };
    return send("PUT catalog/register", {
      Node: `web-${number}`,
      Address: `10.0.3.${number}`,
      Service: { ID, Service },
      Check,
    });
  };
  const intend = (Action: string) =>
    send("PUT config", {
      Kind: "service-intentions",
      Name: "db",
      Sources: [{ Name: "checkout", Action }],
    });
  /** Each transaction creates 64 keys. */
  async function fill(folder: string, transactions: number): Promise<void> {
    for (let at = 0; at < transactions; at++) {
      const keys = Array.from({ length: 64 }, (_, i) => `${folder}${at}-${i}`);
      await send(
        "PUT txn",
        keys.map((Key) => ({ KV: { Verb: "set", Key, Value: btoa(Key) } })),
      );
    }
  }

  beforeAll(async () => {
    [agent, browser] = await Promise.all([
      startUiAgent({ name: "s1", token: "root", flags: [`-hcl=${ACLS}`] }),
      openBrowser(),
    ]);
    team = await createToken("shop-deploy", `${READ} key_prefix "shop/" { policy = "write" }`);
    reader = await createToken("shop-support", `${READ} key_prefix "shop/" { policy = "read" }`);
    const pool = (size: number) =>
      send("PUT kv/shop/db/pool", `{\n  "size": ${size},\n  "idle": "30s"\n}`, team);
    const steps: readonly (readonly [number, () => Promise<unknown>])[] = [
      [
        48,
        () =>
          Promise.all([
            pool(20),
            intend("allow"),
            ...[1, 2, 3, 4].map((n) => register("checkout", n)),
          ]),
      ],
      [42, () => Promise.all([5, 6].map((n) => register("checkout", n)))],
      [33, () => register("checkout", 6, "critical")],
      [30, () => register("checkout", 6)],
      [24, () => send("PUT kv/bank/password", "hunter2")],
      [20, () => register("search", 1, "warning")],
      [16, () => intend("deny")],
      [13, () => pool(2)],
      [12.5, () => register("checkout", 1, "critical")],
      [12.2, () => Promise.all([2, 3].map((n) => register("checkout", n, "critical")))],
      [6, () => send("PUT catalog/deregister", { Node: "web-3" })],
    ];
    for (const [minutes, run] of steps) {
      await run();
      const { Changes } = JSON.parse(await send("GET history?limit=1")) as History;
      story.push([Changes?.[0]?.Index ?? 0, minutes]);
    }
  });
  afterAll(() => Promise.all([browser?.close(), agent?.[Symbol.asyncDispose]()]));

  /** The history is seconds old. This spreads its real changes over an hour. */
  async function spreadTimes(page: Page): Promise<void> {
    const nowMs = Date.now();
    const ago = (minutes: number): string => new Date(nowMs - minutes * 60_000).toISOString();
    await page.route(/v1\/history\?(?!.*(request|values))/, async (route) => {
      const url = new URL(route.request().url());
      const until = url.searchParams.get("until") ?? ago(0);
      for (const name of ["until", "index", "wait"]) url.searchParams.delete(name);
      const response = await route.fetch({ url: url.href });
      const real = (await response.json()) as History;
      const Changes = (real.Changes ?? [])
        .map((row) => ({ ...row, Time: ago(story.find(([last]) => row.Index <= last)?.[1] ?? 0) }))
        .filter(({ Time }) => Time <= until);
      const Gaps = (real.Gaps ?? []).map((gap) => ({ ...gap, To: ago(50) }));
      await route.fulfill({ response, json: { ...real, Since: ago(50), Gaps, Changes } });
    });
  }

  async function visit(
    token: string,
    path: string,
    prepare?: (page: Page) => Promise<void>,
  ): Promise<CheckedPage> {
    const origin = `http://${agent.address}:8500`;
    const opened = await openPage(browser, origin, {
      viewport: LAPTOP,
      bypassCSP: true,
      reducedMotion: "reduce",
    });
    await opened.page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);

    await prepare?.(opened.page);
    await opened.page.goto(`${origin}/ui/dc1/${path}`);
    return opened;
  }

  const heading = (page: Page, name: string | RegExp): Promise<void> =>
    page.getByRole("heading", { name }).waitFor();

  async function look({ page, faults }: CheckedPage, name: string): Promise<void> {
    for (const [size, viewport] of Object.entries({
      phone: { ...SIZES.phone, height: 1500 },
      laptop: LAPTOP,
    })) {
      await page.setViewportSize(viewport);
      for (const colorScheme of ["dark", "light"] as const) {
        await page.emulateMedia({ colorScheme });
        await screenshot(page, `${name}-${size}-${colorScheme}`);
        const rules = colorScheme === "dark" ? ["color-contrast"] : undefined;
        if (size === "laptop") faults.push(...(await accessibilityFaults(page, rules)));
      }
      const isTooWide = await page.evaluate("document.documentElement.scrollWidth > innerWidth");
      if (isTooWide === true) faults.push(`${name} scrolls sideways on a ${size}`);
    }
  }

  test("draws the healthy instances, and shows the changes before a drop with their authors", async () => {
    await using opened = await visit("root", "services/checkout", spreadTimes);
    const { page, faults } = opened;
    await page.getByRole("button", { name: "6 h" }).click();
    const outage = page.getByRole("link", { name: /^Down for 12 min/ }).first();
    await outage.waitFor();
    await look(opened, "lanes");
    await outage.click();
    await heading(page, /healthy instances fell from 6 to 3$/);
    await page
      .getByText(/^503 Service Unavailable: no free connection/)
      .first()
      .waitFor();
    const earlier = page.getByRole("region", { name: "Earlier changes" }).getByRole("listitem");
    await earlier
      .first()
      .getByText(/^30 s before, by shop-deploy/)
      .waitFor();
    await earlier.nth(1).getByText("checkout: allow → deny").waitFor();
    await page.getByText(/^Since /).waitFor();
    await look(opened, "timeline");

    await page.getByRole("button", { name: /6 → 5$/ }).press("Enter");
    await heading(page, /fell from 6 to 5$/);
    await page.locator(".health-chart .drop").first().click();
    await heading(page, /fell from 6 to 3$/);
    const slider = page.getByRole("slider", { name: "Selected time" });
    for (const [key, title] of [
      ["ArrowLeft", /: 6 of 6 healthy$/],
      ["End", /: 3 of 5 healthy$/],
      ["Home", /: 4 of 4 healthy$/],
    ] as const) {
      await slider.press(key);
      await heading(page, title);
    }
    await page.getByRole("button", { name: "7 d" }).click();
    await page.getByRole("button", { name: /6 → 3$/ }).waitFor();
    await screenshot(page, "timeline-week");
    await page.unrouteAll({ behavior: "ignoreErrors" });
    expect(faults).toEqual([]);
  });

  test("shows a team only its own changes, undoes one after a preview, and follows the recovery", async () => {
    await using opened = await visit(team, "services/checkout/timeline");
    const { page, faults } = opened;
    await heading(page, /healthy instances fell from 6 to 3$/);
    const undo = page.getByRole("button", { name: "Undo the change to shop/db/pool" });
    await undo.first().waitFor();
    expect(await page.getByRole("main").innerText()).not.toMatch(/bank|search|shop-deploy|deny/);
    await undo.first().click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText('+   "size": 20,').waitFor();
    await look(opened, "undo");
    await dialog.getByRole("button", { name: "Undo" }).click();
    await page.getByText("Undid the change to shop/db/pool", { exact: true }).waitFor();
    expect(await send("GET kv/shop/db/pool?raw")).toContain('"size": 20');
    await page.getByRole("slider").press("End");
    await register("checkout", 1, "warning");
    await register("checkout", 2);
    await register("checkout", 4, "critical");
    await page.getByRole("button", { name: /5 → 4$/ }).waitFor();
    expect(faults).toEqual([]);
  });

  test("lists all kinds with their authors, undoes an intention, and refuses to overwrite a later change", async () => {
    await using opened = await visit("root", "changes");
    const { page, faults } = opened;
    await page
      .getByRole("row", { name: /shop\/db\/pool.* shop-deploy/ })
      .first()
      .waitFor();
    await page.getByRole("row", { name: /shop-support ACL policy created/ }).waitFor();
    await look(opened, "changes");
    const dialog = page.getByRole("dialog");
    await page
      .getByRole("row", { name: /allow → deny/ })
      .getByRole("button", { name: /^Undo/ })
      .click();
    await dialog.getByRole("button", { name: "Undo" }).click();
    await page.getByText("Undid the change to db", { exact: true }).waitFor();
    expect(await send("GET config/service-intentions/db")).toMatch(/"Action": ?"allow"/);

    await page.getByRole("button", { name: "Undo the change to bank/password" }).click();
    await dialog.getByText("Delete key bank/password").waitFor();
    await send("PUT kv/bank/password", "later");
    await dialog.getByRole("button", { name: "Undo" }).click();
    await dialog.getByRole("alert").waitFor();
    await page.reload();
    await heading(page, "This change cannot be undone");
    await screenshot(page, "undo-refused");
    expect(await send("GET kv/bank/password?raw")).toBe("later");
    expect(faults).toEqual([]);
  });

  test("restores a deleted policy, so that its token works again", async () => {
    const token = await createToken("billing", 'key_prefix "billing/" {\n  policy = "write"\n}');
    const { ID } = JSON.parse(await send("GET acl/policy/name/billing")) as { ID: string };
    await send(`DELETE acl/policy/${ID}`);
    await using opened = await visit("root", "changes?kind=access");
    const { page } = opened;
    const rowOf = (name: RegExp) => page.getByRole("row", { name }).first();
    await rowOf(/billing ACL policy deleted/)
      .getByRole("button", { name: /^Undo/ })
      .click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText('+ key_prefix "billing/" {').waitFor();
    await screenshot(page, "undo-policy");
    await dialog.getByRole("button", { name: "Undo" }).click();
    await page.getByText("Undid the change to policy/billing", { exact: true }).waitFor();
    await send("PUT kv/billing/a", "1", token);
    expect(
      await rowOf(/ACL token created/)
        .getByRole("button", { name: /^Undo/ })
        .count(),
    ).toBe(0);
  });

  test("offers to undo a recursive delete in the empty folder, and explains what a reader may not do", async () => {
    await fill("shop/prices/", 2);
    await send("DELETE kv/shop/prices/?recurse", "", team);
    {
      await using opened = await visit(reader, "kv/shop/prices/");
      const { page, faults } = opened;
      await page
        .getByRole("button", { name: /^Undo/, disabled: true })
        .and(page.getByTitle(/^Your token needs key:write on shop\/prices\//))
        .waitFor();
      await screenshot(page, "undo-denied");
      await page.goto(page.url().replace(/prices.*/, "db/pool/edit"));
      await page.getByText('"size"').waitFor();
      await page.getByText("You need write access to this key to see earlier values").waitFor();
      await screenshot(page, "read-only-key");
      expect(faults).toEqual([]);
    }
    await using opened = await visit(team, "kv/shop/prices/");
    const { page, faults } = opened;
    await page.getByText(/^The keys in this folder were deleted at/).waitFor();
    await screenshot(page, "empty-folder");
    await page.getByRole("button", { name: /^Undo/ }).click();
    await heading(page, "Undo the change to 128 records?");
    await screenshot(page, "undo-folder");
    await page.getByRole("dialog").getByRole("button", { name: "Undo" }).click();
    await page.getByText("Undid the change to 128 records", { exact: true }).waitFor();
    expect(JSON.parse(await send("GET kv/shop/prices/?keys"))).toHaveLength(128);
    expect(faults).toEqual([]);
  });

  test("loads older pages, adds new changes, and shows where the history starts after a purge", async () => {
    await send("PUT kv/old/first", "1");
    await fill("many/", 16);
    await using opened = await visit("root", "changes");
    const { page, faults } = opened;
    await heading(page, /^At least/);
    await page.getByRole("button", { name: "Load older changes" }).click();
    await heading(page, /^\d+ changes in the last hour/);
    await page.getByRole("searchbox").fill("old/");
    await heading(page, /^1 change in the last hour/);
    // New lines wait while the pointer is in the list.
    await page.mouse.move(0, 0);
    await send("PUT kv/old/second", "2");
    await heading(page, /^2 changes in the last hour/);
    await send("DELETE history");
    await send("PUT kv/old/third", "3");
    await page.getByRole("link", { name: "old/third" }).waitFor();
    await heading(page, /^1 change in the last hour/);
    await page
      .getByRole("row", { name: /earlier changes are missing/ })
      .first()
      .waitFor();
    await screenshot(page, "changes-gap");

    // An agent gives this response if its servers run Consul.
    const json = { Server: "", Since: "1970-01-01T00:00:00Z", Gaps: [], Changes: [], Next: "" };
    await page.route(/v1\/history/, (route) => route.fulfill({ json }));
    await page.reload();
    await page.getByText(/^Observed since .* Consul servers keep no history/).waitFor();
    expect(faults).toEqual([]);
  });

  test("lists a request without key names as a possible match of the filter", async () => {
    const Time = new Date().toISOString();
    const Changes = [
      { Index: 3, Time, Kind: "key", Action: "deleted", Name: "shop/", Count: 5000 },
      { Index: 2, Time, Kind: "key", Action: "created", Name: "web/pool" },
      { Index: 1, Time, Kind: "key", Action: "created", Name: "web/port" },
    ];
    const json = { Server: "s1", Since: Time, Gaps: [], Changes, Next: "" };
    await using opened = await visit("root", "changes?filter=pool", async (page) => {
      await page.route(/v1\/history/, (route) => route.fulfill({ json }));
    });
    const { page, faults } = opened;
    const possible = page.getByRole("region", { name: "Possible matches" });
    await possible.getByRole("row", { name: /shop\// }).waitFor();
    expect(await possible.getByRole("row", { name: /web\// }).count()).toBe(0);
    await look(opened, "changes-possible");

    await page.getByRole("searchbox").fill("shop/db/pool");
    await possible.waitFor({ state: "detached" });
    await page.getByRole("row", { name: /shop\// }).waitFor();
    expect(faults).toEqual([]);
  });
});
