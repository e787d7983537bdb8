/**
 * The Cluster section, with 1, 3 and 20 datacenters. All agents run in this process,
 * so that 20 datacenters stay cheap.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { readFile } from "node:fs/promises";
import type { DatacenterMap } from "@rollcall/client";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Agent } from "../../../src/agent/index.ts";
import type { Topic } from "../../../src/status/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { startAgentWithFlags } from "../harness/embedded-agent.ts";
import { createDirectory, eventually, nextAddress, ROLLCALL, run } from "../harness/index.ts";
import {
  accessibilityFaults,
  openBrowser,
  openPage,
  screenshot,
  SIZES,
  type CheckedPage,
} from "./browser.ts";

const WEB_UI = new URL("../../../dist/bin/web-ui.json", import.meta.url);
const FURTHER = `amsterdam cape-town dublin jakarta london madrid milan montreal mumbai oregon paris
  sao-paulo seoul stockholm sydney tokyo zurich-backup-site-with-a-long-name`.split(/\s+/);
/** The server whose UI the tests open. */
const HOME = nextAddress();
const ORIGIN = `http://${HOME}:8500`;

const LOOKS = [
  { size: "phone", colorScheme: "light", rules: ["color-contrast"] },
  { size: "desktop", colorScheme: "dark", rules: ["color-contrast"] },
  { size: "desktop", colorScheme: "light", rules: undefined },
] as const;

let browser: Browser;
const agents = new Map<string, Agent>();
/** The names of the servers, by datacenter. */
const serverNames = new Map<string, readonly string[]>();
/** The free space that the servers report, by their names. Default: 50 GB. */
const freeBytes = new Map<string, number>();

async function startServers(dc: string, count: number, replicationToken = "root"): Promise<void> {
  const addresses = Array.from({ length: count }, () => nextAddress());
  if (dc === "frankfurt") addresses[0] = HOME;
  const tokens = `initial_management = "root", agent = "root", replication = "${replicationToken}"`;
  for (const [at, address] of addresses.entries()) {
    const name = `${dc.slice(0, 3)}-${at + 1}`;
    const agent = await startAgentWithFlags(
      [
        "-server",
        "-ui",
        `-node=${name}`,
        `-datacenter=${dc}`,
        `-bind=${address}`,
        `-client=${address}`,
        `-data-dir=${createDirectory()}`,
        `-bootstrap-expect=${count}`,
        // oxlint-disable-next-line clusters/use-the-starter -- the agent runs in this process
        ...addresses.slice(0, at).map((other) => `-retry-join=${other}`),
        // oxlint-disable-next-line clusters/use-the-starter -- the agent runs in this process
        ...(dc === "frankfurt" ? [] : [`-retry-join-wan=${HOME}`]),
        `-hcl=primary_datacenter = "frankfurt"`,
        `-hcl=acl { enabled = true, default_policy = "deny", enable_token_replication = true, tokens { ${tokens} } }`,
        `-hcl=backup { interval = "1h", path = "${createDirectory()}" }`,
        '-hcl=autopilot { server_stabilization_time = "1s" }',
      ],
      { platform: platformOf(name), readWebUi: () => readFile(WEB_UI) },
    );
    agents.set(name, agent);
    serverNames.set(dc, [...(serverNames.get(dc) ?? []), name]);
  }
}

function platformOf(name: string) {
  const platform = nodePlatform();
  const measure = () => Promise.resolve(freeBytes.get(name) ?? 5e10);
  // The backups count as being on another disk, so that a single server gets no warning for them.
  const deviceOf = (path: string) => Promise.resolve(path);
  return { ...platform, disk: { ...platform.disk, freeBytes: measure, deviceOf } };
}

async function send(path: string, body?: object): Promise<unknown> {
  const write = body && { method: "PUT", body: JSON.stringify(body) };
  const headers = { "X-Consul-Token": "root" };
  const response = await fetch(`${ORIGIN}/v1/${path}`, { headers, ...write });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return await response.json();
}

async function register(Datacenter: string, Service: string, ...statuses: readonly string[]) {
  for (const [at, Status] of statuses.entries()) {
    const Check = {
      CheckID: Service,
      Name: "HTTP",
      Status,
      ServiceID: Service,
      Output: "connection refused",
    };
    const node = { Datacenter, Node: `app-${at}`, Address: `10.0.0.${at + 1}` };
    const write = () => send("catalog/register", { ...node, Service: { Service }, Check });
    await eventually(`${Datacenter} accepts ${Service}`, write, (done) => done === true);
  }
}

async function readStatus(): Promise<{ Status: string; Topics: readonly Topic[] }> {
  const flags = [`-http-addr=${ORIGIN}`, "-token=root", "-format=json"];
  return JSON.parse((await run([ROLLCALL, "status", ...flags])).stdout);
}

async function visit(path: string, token = "root"): Promise<CheckedPage> {
  const opened = await openPage(browser, ORIGIN, { bypassCSP: true });
  await opened.page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
  // The test with another token sees the real coordinates.
  if (token === "root") {
    const json = [...serverNames].map(([dc, names]) => locate(dc, names));
    await opened.page.route("**/v1/coordinate/datacenters*", (route) => route.fulfill({ json }));
  }
  await opened.page.goto(`${ORIGIN}/ui/frankfurt/${path}`);
  return opened;
}

/** Invents coordinates, because all round trips on one machine are about a millisecond. */
function locate(Datacenter: string, names: readonly string[]): DatacenterMap {
  const distancesMs: Record<string, number> = { frankfurt: 0, virginia: 92, singapore: 161 };
  const ms = distancesMs[Datacenter] ?? 6 + ((FURTHER.indexOf(Datacenter) * 67) % 280);
  const Coord = { Vec: [1 + ms / 1000], Error: 0, Height: 0, Adjustment: 0 };
  const Coordinates = names.map((Node) => ({ Node, Segment: "", Coord }));
  return { Datacenter, AreaID: "wan", Coordinates };
}

const heading = (page: Page, name: string): Promise<void> =>
  page.getByRole("heading", { name, exact: true }).waitFor();
const cardOf = (page: Page, name: string) => page.getByRole("region", { name, exact: true });

async function inspect({ page, faults }: CheckedPage, name: string): Promise<void> {
  for (const { size, colorScheme, rules } of LOOKS) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme });
    await screenshot(page, `${name}-${size}-${colorScheme}`, { fullPage: true });
    faults.push(...(await accessibilityFaults(page, rules)));
    if (await page.evaluate("document.documentElement.scrollWidth > innerWidth")) {
      faults.push(`${size}: scrolls sideways`);
    }
  }
  faults.push(...(/undefined|NaN/.exec(await page.innerText("body")) ?? []));
  expect(faults).toEqual([]);
}

beforeAll(async () => {
  browser = await openBrowser();
  await startServers("frankfurt", 3);
  await register("frankfurt", "shop", "passing", "passing");
});
afterAll(async () => {
  await browser?.close();
  await Promise.all([...agents.values()].map((agent) => agent[Symbol.asyncDispose]()));
});

describe("one datacenter", () => {
  test("draws its servers", async () => {
    await using opened = await visit("datacenters");
    const { page } = opened;
    await cardOf(page, "frankfurt").getByText("All 2 services are healthy").waitFor();
    await cardOf(page, "frankfurt").getByText("leader", { exact: true }).waitFor();
    await page.getByRole("link", { name: "Add a datacenter" }).waitFor();
    await inspect(opened, "datacenters-1");
  });

  test("is not green while a server has 80 MB of free disk space, and agrees with status", async () => {
    freeBytes.set("fra-2", 8e7);
    onTestFinished(() => freeBytes.clear());
    const status = await eventually("status is critical", readStatus, ({ Topics }) =>
      Topics.every(({ Name, Status }) => Status === (Name === "Disks" ? "critical" : "ok")),
    );
    await using opened = await visit("nodes");
    const { page } = opened;
    await page.getByRole("alert").getByText("Disks: fra-2 has 80 MB free").waitFor();
    await page.getByRole("link", { name: "Cluster 1 with problems" }).click();
    await page.getByRole("link", { name: "fra-2, critical" }).waitFor();
    await page.getByRole("link", { name: "fra-1, healthy" }).waitFor();

    await heading(page, "The frankfurt cluster has a problem");
    const names = await page.locator(".topics h3").allInnerTexts();
    const icons = await page.locator(".topics > li > .icon").all();
    const shown = await Promise.all(
      icons.map(async (icon, at) => [names[at], await icon.getAttribute("aria-label")]),
    );
    expect(shown).toEqual(status.Topics.map(({ Name, Status }) => [Name, Status]));
    const runbook = await page.getByRole("link", { name: "Runbook" }).getAttribute("href");
    const manual = await (await fetch(`${ORIGIN}/ui/${runbook}`)).text();
    expect(manual).toContain(`id="${runbook?.split("#")[1]}"`);
    await inspect(opened, "full-disk-status");

    freeBytes.clear();
    await heading(page, "The frankfurt cluster is healthy");
  });
});

describe("three datacenters", () => {
  beforeAll(async () => {
    await startServers("virginia", 3);
    await startServers("singapore", 1, "unknown-token");
    await register("virginia", "shop", "passing", "critical");
    await register("virginia", "payments", "critical");
  });

  test("shows round trips, failing services and a failing replication", async () => {
    await using opened = await visit("datacenters");
    const { page } = opened;
    const [virginia, singapore] = [cardOf(page, "virginia"), cardOf(page, "singapore")];
    await virginia.getByText("payments: 0 of 1 healthy").waitFor();
    await virginia.getByText("92 ms").waitFor();
    await virginia.getByText(/^ACLs.* from frankfurt$/).waitFor();
    await singapore.getByText("singapore cannot replicate ACLs from frankfurt").waitFor();
    await heading(page, "2 of 3 datacenters need attention");
    await inspect(opened, "datacenters-3");

    await page.getByRole("button", { name: "virginia" }).press("Enter");
    expect(await page.evaluate("document.activeElement.ariaLabel")).toBe("virginia");
    await virginia.getByRole("link", { name: "payments" }).click();
    expect(page.url()).toBe(`${ORIGIN}/ui/virginia/services/payments`);
  });

  test("names the datacenter in the commands that delete a remote folder", async () => {
    await send("kv/old/key?dc=virginia", {});
    await using opened = await visit("../virginia/kv/old/");
    const { page } = opened;

    await page.getByRole("button", { name: "Folder actions" }).click();
    await page.getByRole("button", { name: "Delete folder…" }).click();

    const target = `-http-addr=${ORIGIN} -datacenter=virginia`;
    expect(await page.locator("dialog .command code").textContent()).toBe(
      `rollcall kv export ${target} old/ > backup.json && rollcall kv delete ${target} -recurse old/`,
    );
  });

  test("calls nothing healthy for a token that may read one service", async () => {
    const Rules = 'service "shop" { policy = "read" }\nnode_prefix "app" { policy = "read" }';
    await send("acl/policy", { Name: "shop", Rules });
    const token = (await send("acl/token", { Policies: [{ Name: "shop" }] })) as {
      readonly SecretID: string;
    };
    await using opened = await visit("datacenters", token.SecretID);
    const { page } = opened;
    await page.getByText("Your token can't see everything").waitFor();
    await cardOf(page, "virginia").getByText("shop: 1 of 2 healthy").waitFor();
    await cardOf(page, "frankfurt")
      .getByText(/^127.*:8300$/)
      .waitFor();
    await page
      .getByRole("group", { name: "Map" })
      .getByText(/^[\d.]+ ms$/)
      .first()
      .waitFor();
    expect(await page.innerText("main")).not.toMatch(/payments|(?:is|are) healthy/);
    expect(await page.locator("main .icon.passing").count()).toBe(0);
    await inspect(opened, "datacenters-3-weak-token");
  });
});

describe("twenty datacenters", () => {
  beforeAll(async () => {
    for (const dc of FURTHER) await startServers(dc, 1);
    for (const dc of FURTHER) await register(dc, "shop", "passing");
  });

  test("shows all others while requests to two datacenters get no response", async () => {
    await using opened = await visit("services");
    const { page } = opened;
    // Each page asks all datacenters, so the requests of this first page must not be counted.
    await page.goto("about:blank");

    const counts = new Map<string, number>();
    await page.route(/dc=(?:amsterdam|dublin)/, (route) => {
      const url = route.request().url();
      counts.set(url, (counts.get(url) ?? 0) + 1);
    });
    // These requests never time out, so nothing below can have waited for them.
    await page.addInitScript("AbortSignal.timeout = () => new AbortController().signal");
    await page.goto(`${ORIGIN}/ui/frankfurt/datacenters`);
    for (const dc of FURTHER.filter((name) => !/amsterdam|dublin/.test(name))) {
      await cardOf(page, dc).getByText("All 2 services are healthy").waitFor();
    }
    await cardOf(page, "amsterdam").getByText("waiting").waitFor();
    expect([...counts.values()]).toEqual([1, 1]);
  });

  test("blames the silent datacenter on its pages, and not the agent", async () => {
    await using opened = await visit("services");
    const { page } = opened;
    // The agent lists the datacenters itself, whichever datacenter the request names.
    await page.route(/(?<!datacenters)\?.*dc=amsterdam/, () => {});
    await page.goto(`${ORIGIN}/ui/amsterdam/services`);
    await heading(page, "Can't reach the amsterdam datacenter");
    await page.getByRole("link", { name: /^Cluster/ }).click();
    await page.getByRole("navigation").getByRole("link", { name: "Datacenters" }).click();
    await heading(page, "amsterdam is unreachable");
  });

  test("draws a dead datacenter", async () => {
    await agents.get("syd-1")?.[Symbol.asyncDispose]();
    agents.delete("syd-1");
    await using opened = await visit("datacenters");
    const { page } = opened;
    await heading(page, "sydney is unreachable");
    await cardOf(page, FURTHER.at(-1) ?? "")
      .getByText("All 2 services are healthy")
      .waitFor();
    expect(await page.getByRole("region").first().getAttribute("aria-label")).toBe("sydney");
    await inspect(opened, "datacenters-20");

    await page.getByRole("navigation").getByRole("link", { name: "Summary" }).click();
    await page.getByText("19 of 20 available").waitFor();
    await inspect(opened, "status-20");
  });
});
