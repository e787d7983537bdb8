/**
 * The pages for config entries, peerings, servers and tokens, in a cluster from `secure init` and
 * in an empty one.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  AgentProcess,
  Cluster,
  createDirectory,
  eventually,
  nextAddress,
  ROLLCALL,
  run,
} from "../harness/index.ts";
import { startMeshAgent, waitForMesh, waitForPeeringCertificate } from "../mesh/mesh-agent.ts";
import {
  ENTRY_ROWS,
  accessibilityFaults,
  editorText,
  openBrowser,
  openPage,
  screenshot,
  SIZES,
  type CheckedPage,
} from "./browser.ts";

const [SECURE, WEST] = [nextAddress(), nextAddress()];
/** With the accessibility rules to check. Most do not depend on the size and the theme. */
const LOOKS = [
  { size: "phone", colorScheme: "dark", rules: ["color-contrast"] },
  { size: "desktop", colorScheme: "light", rules: undefined },
] as const;

const heading = (page: Page, name: string): Promise<void> =>
  page.getByRole("heading", { name, exact: true }).waitFor();
const click = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole("button", { name, exact: true }).last().click();
const shows = (page: Page, text: string | RegExp): Promise<void> =>
  page.getByText(text).filter({ visible: true }).first().waitFor();

async function inspect({ page, faults }: CheckedPage, name: string): Promise<void> {
  for (const { size, colorScheme, rules } of LOOKS) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme });
    await page.waitForFunction("document.getAnimations().length === 0");
    await screenshot(page, `${name}-${size}-${colorScheme}`);
    const found = [...(await accessibilityFaults(page, rules))];
    if (await page.evaluate("document.documentElement.scrollWidth > innerWidth")) {
      found.push("scrolls sideways");
    }
    found.push(...(/undefined|NaN/.exec(await page.innerText("body")) ?? []));
    faults.push(...found.map((fault) => `${name}, ${size}: ${fault}`));
  }
}

describe("web UI for administrators", () => {
  let directory = "";
  let root = "";
  let browser: Browser;
  const read = (path: string): string => readFileSync(join(directory, "secure", path), "utf8");

  async function send(path: string, body?: object): Promise<unknown> {
    const write = body && {
      method: path === "connect/intentions" ? "POST" : "PUT",
      body: JSON.stringify(body),
    };
    const headers = { "X-Consul-Token": root };
    const response = await fetch(`http://${SECURE}:8500/v1/${path}`, { headers, ...write });
    if (response.status === 404) return undefined;
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response.json();
  }

  beforeAll(async () => {
    directory = createDirectory();
    const configDir = `-config-dir=${directory}/secure/server-1`;
    await run([
      ROLLCALL,
      "secure",
      "init",
      `-output=${directory}/secure`,
      `-data-dir=${directory}/data`,
      configDir,
      SECURE,
    ]);
    // The steps of docs/operate/web-ui.md, without the tunnel.
    root = /CONSUL_HTTP_TOKEN='(.*)'/.exec(read("operator/environment.sh"))?.[1] ?? "";
    const backup = `backup { interval = "1h", path = "${directory}/backups" }`;
    const secure = new AgentProcess("server", {
      address: SECURE,
      dataDirectory: `${directory}/data`,
      token: root,
      flags: [configDir, "-bootstrap-expect=1", `-hcl=${backup}`],
    });
    await startMeshAgent({ name: "w1", address: WEST, flags: ["-datacenter=west"] });
    browser = await openBrowser();
    await waitForMesh(secure);
    await waitForPeeringCertificate(secure);
  });
  afterAll(() => browser?.close());

  async function visit(path: string, token = root): Promise<CheckedPage> {
    const origin = `http://${path.startsWith("west/") ? WEST : SECURE}:8500`;
    const opened = await openPage(browser, origin, { bypassCSP: true });
    if (token !== "") {
      await opened.page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
    }
    await opened.page.goto(`${origin}/ui/${path}`);
    return opened;
  }

  test("creates a config entry of each kind from its example, and hides private keys", async () => {
    await using opened = await visit("dc1/config");
    const { page, faults } = opened;
    await heading(page, "No config entries are visible");
    await page.getByRole("link", { name: "New entry" }).click();
    await heading(page, "Create a config entry");
    const kinds = await page.getByLabel("Kind").locator("option").allTextContents();
    expect(kinds).toHaveLength(16);
    await inspect(opened, "new entry");
    const editor = page.getByRole("textbox", { name: "Value" });
    const [Certificate, PrivateKey] = [read("operator/certificate.pem"), read("operator/key.pem")];
    const secret = PrivateKey.split("\n")[1] ?? "";
    for (const Kind of kinds) {
      await page.getByLabel("Kind").selectOption(Kind);
      await expect.poll(() => editorText(editor)).toContain(`"Kind": "${Kind}"`);
      if (Kind === "inline-certificate") {
        await editor.fill(JSON.stringify({ Kind, Name: "site", Certificate, PrivateKey }));
      }
      await editor.press("Control+Enter");
      expect(await page.getByRole("dialog").innerText()).not.toContain(secret);
      await page.keyboard.press("Control+Enter");
      await page.waitForURL(new RegExp(`/${Kind}/.`));
      await page.goBack();
    }
    await page.getByRole("link", { name: "Config entries" }).click();
    await expect.poll(() => page.locator(ENTRY_ROWS).count()).toBe(16);
    await shows(page, /config entr.* attention/);
    await inspect(opened, "config entries");

    await page.getByRole("link", { name: "inline-certificate/site" }).click();
    await click(page, /^Edit/);
    await editor.fill((await editorText(editor)).replace("{", '{ "Meta": { "team": "web" },'));
    expect(await editorText(editor)).not.toContain(secret);
    await click(page, "Review");
    await click(page, /^Save/);
    await shows(page, '"team"');
    expect(await send("config/inline-certificate/site")).toMatchObject({ PrivateKey });
    expect(await page.content()).not.toContain(secret);
    await inspect(opened, "config entry");
    await click(page, "Show the private key");
    await shows(page, secret);
    expect(faults).toEqual([]);
  });

  test("shows the refusal of the servers, keeps another change, and undoes writes", async () => {
    // Its source has fields that only the servers may set.
    await send("connect/intentions", {
      SourceName: "web",
      DestinationName: "pay",
      Action: "allow",
    });
    const path = "config/service-intentions/pay";
    await using opened = await visit(`dc1/${path}`);
    const { page, faults } = opened;
    await click(page, /^Edit/);
    const editor = page.getByRole("textbox", { name: "Value" });
    const text = await editorText(editor);
    const save = async (action: string): Promise<void> => {
      await editor.fill(text.replace("allow", action));
      await click(page, "Review");
      await page.locator("dialog .added", { hasText: action }).waitFor();
      await click(page, /^Save/);
    };
    await save("maybe");
    await shows(page, /Couldn't save .*Action must be set to 'allow' or 'deny'/);
    const Sources = [{ Name: "other", Action: "allow" }];
    await send("config", { Kind: "service-intentions", Name: "pay", Sources });
    await heading(page, "This entry was changed while you were editing it");
    await inspect(opened, "entry conflict");
    await click(page, "Keep my text");
    await save("deny");
    await shows(page, "Saved service-intentions/pay");
    expect(await send(path)).toMatchObject({ Sources: [{ Name: "web", Action: "deny" }] });
    await click(page, "Undo");
    await shows(page, '"other"');
    await click(page, "Delete…");
    await click(page, "Delete");
    await shows(page, "Deleted service-intentions/pay");
    expect(await send(path)).toBeUndefined();
    await click(page, "Undo");
    await page.getByRole("link", { name: "service-intentions/pay" }).waitFor();
    expect(await send(path)).toMatchObject({ Sources });
    expect(faults).toEqual([]);
  });

  test("peers two clusters, shows their services, and deletes the peering", async () => {
    const Check = { Name: "up", Status: "passing", ServiceID: "shop" };
    await send("catalog/register", {
      Node: "n1",
      Address: "10.0.0.1",
      Service: { Service: "shop" },
      Check,
    });
    const Services = [{ Name: "shop", Consumers: [{ Peer: "west" }] }];
    await send("config", { Kind: "exported-services", Name: "default", Services });
    await using east = await visit("dc1/peers");
    await using west = await visit("west/peers", "");
    await heading(east.page, "No peerings yet");
    await click(east.page, "Generate a token…");
    await east.page.getByLabel("Name of the other cluster").fill("west");
    await click(east.page, "Generate");
    await click(east.page, "Show");
    const token = await east.page.locator(".peering-token").innerText();
    await inspect(east, "peering token");
    await click(east.page, "Close");
    await heading(east.page, "The only peering is pending");
    await inspect(east, "peerings");

    await click(west.page, "Establish with a token…");
    await west.page.getByLabel("Name of the other cluster").fill("east");
    await west.page.getByLabel("Token", { exact: true }).fill("wrong");
    await click(west.page, "Establish");
    await west.page.getByRole("alert").waitFor();
    await inspect(west, "establish");
    await west.page.getByLabel("Token", { exact: true }).fill(token);
    await click(west.page, "Establish");
    await west.page.getByRole("link", { name: "east" }).click();
    await heading(west.page, "The peering with east is active");
    await shows(west.page, "1 instance, passing");
    await inspect(west, "peering");
    await east.page.getByRole("link", { name: "west" }).click();
    await east.page.getByRole("table", { name: "Exported services" }).getByText("shop").waitFor();
    await click(east.page, "Delete…");
    await east.page.getByLabel("To confirm, type west").fill("west");
    await click(east.page, "Delete");
    await heading(west.page, "The peering with east is terminated");
    expect([...east.faults, ...west.faults]).toEqual([]);
  });

  test(
    "shows the programs of the servers, backups, the quota and a migration",
    { tags: ["consul-1_16"] },
    async () => {
      await using old = new Cluster({ dc: "west", servers: [], peers: () => [WEST] });
      old.addClient({ implementation: "consul-1.16", name: "old-1" });
      await using opened = await visit("dc1/overview/server-status", "");
      const { page, faults } = opened;
      await page.getByRole("main").getByRole("button", { name: "Log in" }).click();
      await page.getByLabel("Your token's secret ID").fill(root);
      await page.keyboard.press("Enter");
      await shows(page, /^Rollcall \d+\.\d+\.\d+$/);
      await shows(page, /^The newest backup is \d+ (s|min) old\.$/);
      await shows(page, /^[\d.]+ [kM]B of [\d.]+ [MG]B used \(0%\)/);
      expect(await page.getByText("Migration from Consul").count()).toBe(0);
      await inspect(opened, "servers");
      await using west = await visit("west/overview/server-status", "");
      await shows(west.page, "Rollcall runs on 0 of 1 client.");
      await shows(west.page, "Still on Consul: old-1");
      await inspect(west, "migration");
      expect([...faults, ...west.faults]).toEqual([]);
    },
  );

  test("records the heaviest callers of the servers", async () => {
    await using opened = await visit("dc1/overview/server-status");
    const { page, faults } = opened;
    await page.getByLabel("Group callers by").selectOption("subject");
    await click(page, "Record for 5 seconds");
    const table = page.getByRole("table", { name: "Heaviest callers" });
    const readKey = () => send("kv/shop/cart/1").then(() => table.count());
    await eventually("the table", readKey, (count) => count === 1);
    await table.getByRole("row", { name: /^key shop\/cart\/ [\d.]+ 0 0 0$/ }).waitFor();
    await shows(page, /^Recorded on \S+\.$/);
    await inspect(opened, "top-callers");
    expect(faults).toEqual([]);
  });

  test("names the lines of a policy's errors, and creates a token from lists, with an expiry", async () => {
    await send("acl/role", { Name: "on-call", Description: "Paged at night" });
    await using opened = await visit("dc1/acls/policies/create");
    const { page, faults } = opened;
    const rule = 'service "web" { policy = "read" }\n';
    await page.getByLabel("Name").fill("read-web");
    await page.getByLabel("Rules").fill(`${rule}node "a { policy = "read" }\n${rule}`);
    await click(page, "Review");
    await click(page, "Create");
    await shows(page, "Line 2: literal not terminated");
    await page.getByLabel("Rules").fill(`${rule}\nnod "a" { policy = "read" }`);
    await click(page, "Review");
    await shows(page, "Line 3: nod is not a resource, so this rule has no effect.");
    await click(page, "Create");
    await heading(page, "read-web");

    await page.goto(page.url().replace(/policies.*/, "tokens/create"));
    await page.getByLabel("Description").fill("guest");
    await page.getByRole("checkbox", { name: "read-web" }).check();
    await page.getByRole("checkbox", { name: "on-call" }).check();
    await page.getByLabel("Expires").selectOption("in 7 days");
    await inspect(opened, "new token");
    await click(page, "Review");
    await shows(page, "+ Expires: in 7 days");
    await click(page, "Create");
    await shows(page, /^Global token\. Expires in [67] days\.$/);
    const guest = await send(`acl/token/${page.url().split("/").at(-1)}`);
    expect(guest).toMatchObject({ Policies: [{ Name: "read-web" }], Roles: [{ Name: "on-call" }] });

    await send("config", { Kind: "service-defaults", Name: "web", Protocol: "http" });
    await using limited = await visit("dc1/config", (guest as { SecretID: string }).SecretID);
    await limited.page.getByRole("link", { name: "service-defaults/web" }).click();
    await shows(limited.page, "To change it, your token needs service:write on web.");
    expect(await limited.page.getByRole("button", { name: /^(Edit|Delete)/ }).count()).toBe(0);
    await limited.page.goto(limited.page.url().replace(/config.*/, "peers"));
    await shows(limited.page, "Your token needs peering:read.");
    expect([...faults, ...limited.faults]).toEqual([]);
  });
});
