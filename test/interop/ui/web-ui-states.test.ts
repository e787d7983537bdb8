/**
 * The web UI with invalid tokens, a lost quorum or a stopped agent, and behind a reverse proxy.
 *
 * @module-tag chromium
 * @module-tag nightly
 */
import { createServer, request } from "node:http";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually, nextAddress, startCluster, startDevAgent } from "../harness/index.ts";
import { startMeshAgent, waitForMesh } from "../mesh/mesh-agent.ts";
import { accessibilityFaults, openBrowser, openPage, screenshot } from "./browser.ts";

const ACLS = 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';

async function send(at: string, path: string, method = "GET", body = ""): Promise<string> {
  const headers = { "X-Consul-Token": "root" };
  const options = method === "GET" ? { headers } : { headers, method, body };
  return (await fetch(`http://${at}:8500/v1/${path}`, options)).text();
}

describe("web UI", () => {
  let browser: Browser;
  beforeAll(async () => void (browser = await openBrowser()));
  afterAll(() => browser?.close());

  const heading = (page: Page, name: string | RegExp): Promise<void> =>
    page.getByRole("heading", { name }).waitFor();

  test("asks for a token, and again after the agent has deleted it", async () => {
    await using agent = await startMeshAgent({
      name: "s1",
      token: "root",
      flags: [`-hcl=${ACLS}`],
    });
    const at = agent.address;
    const { AccessorID, SecretID }: { AccessorID: string; SecretID: string } = JSON.parse(
      await send(at, "acl/token", "PUT", '{"Policies": [{"Name": "global-management"}]}'),
    );
    await using opened = await openPage(browser, `http://${at}:8500`);
    const { page, faults } = opened;
    await page.goto(`http://${at}:8500/ui/dc1/services`);
    await heading(page, "No services are visible");
    await screenshot(page, "no token");
    await page.getByRole("main").getByRole("button", { name: "Log in" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Your token's secret ID").fill("wrong");
    await dialog.getByRole("button", { name: "Log in" }).click();
    await dialog.getByText("No token matches this secret ID.").waitFor();
    await dialog.getByLabel("Your token's secret ID").fill(SecretID);
    await dialog.getByRole("button", { name: "Log in" }).click();
    await heading(page, "The only service is healthy");
    await send(at, `acl/token/${AccessorID}`, "DELETE");
    await page.getByText("Your token is no longer valid.").waitFor();
    expect(await page.evaluate("sessionStorage.length + localStorage.length")).toBe(0);
    expect(faults).toEqual([]);
  });

  test("overrules a bad check from the menu, and shows while that applies", async () => {
    await using agent = await startDevAgent({ name: "s1" });
    const at = agent.address;
    const register = (Node: string, Status: string) => {
      const Check = { Name: "ready", ServiceID: "shop", Status, Output: "503 Service Unavailable" };
      const body = { Node, Address: "10.9.0.1", Service: { Service: "shop", Port: 80 }, Check };
      return send(at, "catalog/register", "PUT", JSON.stringify(body));
    };
    for (const node of ["app-1", "app-2"]) await register(node, "critical");
    const entry = { Kind: "service-defaults", Name: "shop", Protocol: "http", Meta: { team: "a" } };
    await send(at, "config", "PUT", JSON.stringify(entry));
    const stored = async () => JSON.parse(await send(at, "config/service-defaults/shop")) as object;
    await using opened = await openPage(browser, `http://${at}:8500`, { bypassCSP: true });
    const { page, faults } = opened;
    const look = async (name: string): Promise<void> => {
      for (const colorScheme of ["dark", "light"] as const) {
        await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
        await screenshot(page, `fail-open ${name} ${colorScheme}`);
        faults.push(...(await accessibilityFaults(page, ["color-contrast"])));
      }
    };
    await page.goto(`http://${at}:8500/ui/dc1/services/shop`);
    await page.getByRole("button", { name: "More actions" }).click();
    await page.getByRole("button", { name: "Fail open…" }).click();
    const switchOn = page.getByRole("button", { name: "Fail open", exact: true });
    await switchOn.waitFor();
    await look("offered");
    await switchOn.click();
    await page.getByText("This service is failing open").waitFor();
    expect(await stored()).toMatchObject({ ...entry, Meta: { team: "a", "fail-open": "true" } });
    await look("service");
    await page.getByLabel("Breadcrumbs").getByRole("link", { name: "Services" }).click();
    await page.getByText("failing open", { exact: true }).waitFor();
    await page.getByText("DNS is returning failing instances for").waitFor();
    await look("list");
    await register("app-1", "passing");
    await page.getByText("1 of 2 healthy").waitFor();
    await page.getByText("fail-open is on", { exact: true }).waitFor();
    await page.getByRole("link", { name: /^shop,/ }).click();
    await page.getByRole("button", { name: "Turn off fail-open" }).click();
    await page.getByText("Fail-open is off for shop", { exact: true }).waitFor();
    expect(await stored()).toEqual(expect.objectContaining(entry));
    expect(faults).toEqual([]);
  });

  test("says that the storage is nearly full, until data is deleted", async () => {
    const quota = "-hcl=limits { storage_max_bytes = 100000 }";
    await using agent = await startDevAgent({ name: "s1", flags: [quota] });
    const at = agent.address;
    await send(at, "kv/large", "PUT", "x".repeat(80_000));
    await using opened = await openPage(browser, `http://${at}:8500`);
    const { page, faults } = opened;
    await page.goto(`http://${at}:8500/ui/dc1/services`);
    const notice = page.getByRole("alert").getByText("Quota: The servers start rejecting new keys");
    await notice.waitFor();
    await screenshot(page, "storage nearly full");
    await send(at, "kv/large", "DELETE");
    await notice.waitFor({ state: "detached" });
    expect(faults).toEqual([]);
  });

  test("shows the condition of a server, and a notice until it is current", async () => {
    await using agent = await startDevAgent({ name: "s1" });
    const at = agent.address;
    const health = JSON.parse(await send(at, "operator/autopilot/health")) as { Servers: [object] };
    const stalled = { Healthy: false, Condition: "stalled", Reason: "the heap is full" };
    const json = {
      ...health,
      Healthy: false,
      Servers: [{ ...health.Servers[0], ...stalled, LastIndex: 1 }],
    };
    await using opened = await openPage(browser, `http://${at}:8500`);
    const { page, faults } = opened;
    await page.route(/autopilot\/health/, (route) => route.fulfill({ json }));
    await page.goto(`http://${at}:8500/ui/dc1/nodes`);
    const notice = page.getByRole("alert").getByText("s1 is stalled:");
    await notice.waitFor();
    await page.getByRole("link", { name: "Details" }).click();
    await page.getByRole("cell", { name: "stalled", exact: true }).waitFor();
    await page.getByRole("cell", { name: "the heap is full" }).waitFor();
    await screenshot(page, "stalled server");
    await page.goBack();
    await notice.waitFor();
    await page.unrouteAll();
    await notice.waitFor({ state: "detached" });
    expect(faults).toEqual([]);
  });

  test("says which policy denies a change, and who may make it", async () => {
    await using agent = await startMeshAgent({
      name: "s1",
      token: "root",
      flags: [`-hcl=${ACLS}`],
    });
    const at = agent.address;
    const put = (path: string, body: object): Promise<string> =>
      send(at, path, "PUT", JSON.stringify(body));
    const Rules = 'key_prefix "app/" { policy = "read" }';
    await put("acl/policy", { Name: "team-pay", Rules });
    const Policies = [{ Name: "team-pay" }];
    const ada: { SecretID: string } = JSON.parse(
      await put("acl/token", { Description: "ada", Policies }),
    );
    await send(at, "kv/app/color", "PUT", "red");
    await using opened = await openPage(browser, `http://${at}:8500`, { bypassCSP: true });
    const { page, faults } = opened;
    const logIn = async (secret: string): Promise<void> => {
      await page.addInitScript(`sessionStorage.setItem("rollcall-token", "${secret}")`);
    };
    await logIn(ada.SecretID);
    await page.goto(`http://${at}:8500/ui/dc1/kv/app/color/edit`);
    await page.getByRole("link", { name: "Check write access" }).click();
    await heading(page, "No, you cannot write the app/color key");
    await page.getByText("The team-pay policy has the matching rule").waitFor();
    await page.getByRole("heading", { name: "Your token" }).waitFor();

    await send(at, "kv/other", "PUT", "x");
    await page.goto(`http://${at}:8500/ui/dc1/kv/`);
    await page.getByText(/^Some entries are hidden/).waitFor();
    await page.goBack();

    await logIn("root");
    await page.reload();
    await heading(page, "Yes, you can write the app/color key");
    await page.getByText("1 token in dc1").waitFor();
    await page.getByRole("listitem").getByText("Initial Management Token").waitFor();
    await screenshot(page, "access check");
    faults.push(...(await accessibilityFaults(page)));
    await page.getByRole("link", { name: /^Policies/ }).click();
    await page.getByRole("link", { name: "team-pay" }).click();
    await page.getByRole("region", { name: "Used by" }).getByText("ada").waitFor();
    await page.getByLabel("Rules").fill(Rules.replace("read", "reed"));
    await page.getByRole("button", { name: "Review" }).click();
    await page.getByText('Line 1: "reed" is not a valid value for policy.').waitFor();
    await page.getByLabel("Rules").fill(Rules.replace("read", "write"));
    await page.getByRole("button", { name: "Review" }).click();
    await page.getByText('+   key_prefix "app/" { policy = "write" }').waitFor();
    await page.getByRole("region", { name: "Affected tokens" }).getByText("ada").waitFor();
    await screenshot(page, "access review");
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("Saved policy team-pay", { exact: true }).waitFor();
    const headers = { "X-Consul-Token": ada.SecretID };
    const url = `http://${at}:8500/v1/kv/app/color`;
    expect((await fetch(url, { method: "PUT", headers, body: "green" })).status).toBe(200);
    await page.goto(`http://${at}:8500/ui/dc1/acls/tokens/create`);
    await page.getByLabel("Description").waitFor();
    faults.push(...(await accessibilityFaults(page)));
    await page.getByLabel("Description").fill("ci");
    await page.getByRole("checkbox", { name: "team-pay" }).check();
    await page.getByRole("button", { name: "Review" }).click();
    await page.getByRole("button", { name: "Create" }).click();
    await heading(page, "ci");
    expect(faults).toEqual([]);
  });

  test("changes an instance and a node at their agent, from the page of another one", async () => {
    const acls = ACLS.replace("master =", 'agent = "root", master =');
    await using cluster = await startCluster({
      clients: [{ name: "n1" }],
      flags: [`-hcl=${acls}`],
      serverFlags: ["-ui"],
      token: "root",
    });
    const agent = cluster.agent("n1");
    const [at, owner] = [cluster.agent("s1").address, agent.address];
    await waitForMesh(agent);
    for (const Name of ["web", "api"]) {
      await send(owner, "agent/service/register", "PUT", JSON.stringify({ Name }));
    }
    await using opened = await openPage(browser, `http://${at}:8500`);
    const { page, faults } = opened;
    await page.addInitScript('sessionStorage.setItem("rollcall-token", "root")');
    await page.goto(`http://${at}:8500/ui/dc1/services/web`);
    const openMenu = (id: string): Promise<void> =>
      page.getByRole("button", { name: `Actions for ${id}` }).click();
    await openMenu("web");
    await page.getByLabel("Reason").fill("new disk");
    await page.getByRole("button", { name: "Start maintenance" }).click();
    await page.getByText("The only instance is in maintenance.").waitFor();
    expect(await send(owner, "agent/checks")).toContain("new disk");
    await page.getByRole("button", { name: "Undo" }).click();
    await page.getByText("The only instance is healthy.").waitFor();

    await page.goto(`http://${at}:8500/ui/dc1/nodes/n1`);
    await page.getByRole("button", { name: "Maintenance…" }).click();
    await page.getByLabel("Reason").fill("kernel");
    await page.getByRole("button", { name: "Start maintenance" }).click();
    await heading(page, "n1 is in maintenance");

    await page.goto(`http://${at}:8500/ui/dc1/services/web`);
    await openMenu("web");
    await page.getByRole("button", { name: "Deregister web" }).click();
    await page.getByText("Deregistered web on n1", { exact: true }).waitFor();
    expect(Object.keys(JSON.parse(await send(owner, "agent/services")))).toEqual(["api"]);

    await page.goto(`http://${at}:8500/ui/dc1/services/api`);
    await openMenu("api");
    agent.program.child.kill("SIGSTOP");
    await page.getByRole("button", { name: "Deregister api" }).click();
    await page.getByText("Waiting for the agent on n1").waitFor();
    await page.getByText("The agent on n1 does not accept changes from other agents").waitFor();
    await page.getByText("rollcall services deregister -id=api").waitFor();
    await screenshot(page, "agent does not respond");
    expect(faults).toEqual([]);
  });

  test("keeps the data and says what to do while a quorum is missing", async () => {
    await using cluster = await startCluster("s1 s2 s3", {
      flags: ["-ui", "-hcl=performance { raft_multiplier = 3 }"],
    });
    const at = cluster.agent("s1").address;
    await using opened = await openPage(browser, `http://${at}:8500`);
    const { page, faults } = opened;
    await page.goto(`http://${at}:8500/ui/dc1/services`);
    await heading(page, "The only service is healthy");
    await Promise.all(cluster.servers.slice(1).map((server) => server.kill("SIGKILL")));
    await page.getByText(/^No leader since/).waitFor();
    await page.getByRole("heading", { name: /service/, level: 1 }).waitFor();
    await page.getByRole("link", { name: "Open Cluster" }).click();
    await heading(page, "No leader: 1 of 3 servers is reachable, but quorum requires 2");
    await screenshot(page, "no leader");
    cluster.agent("s2").start();
    await page
      .getByRole("region", { name: "Servers" })
      .getByText(/^\d (of 3 servers|servers)/)
      .waitFor();
    await page.getByText(/^No leader since/).waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Transfer leadership…" }).click();
    const before = await send(at, "status/leader");
    await page.getByRole("button", { name: "Transfer leadership", exact: true }).click();
    await page.getByText(/^Transferred leadership from s\d$/).waitFor();
    await eventually(
      "another leader",
      () => send(at, "status/leader"),
      (text) => text.includes(":") && text !== before,
    );
    expect(faults).toEqual([]);
  });

  test(
    "works on a client agent of Consul's servers, without what only Rollcall's servers record",
    { tags: ["consul-1_16"] },
    async () => {
      await using cluster = await startCluster({
        servers: [{ implementation: "consul-1.16", name: "c1" }],
        clients: [{ name: "n1", flags: ["-ui"] }],
      });
      const [server, at] = [cluster.agent("c1").address, cluster.agent("n1").address];
      await send(at, "kv/app/db/host", "PUT", "10.0.0.1");
      const check = { CheckID: "web", Name: "HTTP", TTL: "1h", Status: "passing" };
      await send(
        at,
        "agent/service/register",
        "PUT",
        JSON.stringify({ Name: "web", Check: check }),
      );
      await using opened = await openPage(browser, `http://${at}:8500`);
      const { page, faults } = opened;
      await page.goto(`http://${at}:8500/ui/dc1/changes`);
      await page.getByText(/^Observed since .* Consul servers keep no history/).waitFor();
      await page.getByRole("link", { name: /^Services/ }).click();
      await heading(page, "All 2 services are healthy");
      await send(at, "agent/check/fail/web", "PUT");
      await heading(page, "1 service needs attention");
      await page.getByRole("link", { name: "Changes" }).click();
      await page.getByText("HTTP: passing → critical").waitFor();
      await page.getByRole("link", { name: "web", exact: true }).click();
      await page.getByRole("link", { name: "Summary" }).click();
      await page.getByText("Consul servers don't record changes.").waitFor();
      await page.keyboard.press("/");
      await page.keyboard.type("HOST");
      await page.getByRole("option", { name: "app/db/host" }).click();
      await page.getByRole("button", { name: "Edit" }).waitFor();
      expect(await page.getByRole("button", { name: /^History/ }).count()).toBe(0);

      await send(server, "agent/service/register", "PUT", '{ "Name": "db" }');
      await page.goto(`http://${at}:8500/ui/dc1/services/db`);
      await page.getByRole("button", { name: "Actions for db" }).click();
      await page.getByRole("button", { name: "Deregister db" }).click();
      await page.getByText(/^Couldn't deregister db: The servers run Consul/).waitFor();
      await page.getByText("rollcall services deregister -id=db").waitFor();
      expect(faults).toEqual([]);
    },
  );

  test("keeps an open editor while the agent restarts, behind a reverse proxy", async () => {
    const at = nextAddress();
    const proxy = createServer((incoming, outgoing) => {
      const headers = { ...incoming.headers, "x-forwarded-prefix": "/consul" };
      const path = (incoming.url ?? "").replace(/^\/consul/, "");
      const { method } = incoming;
      const forwarded = request({ host: at, port: 8500, path, method, headers }, (response) => {
        outgoing.writeHead(response.statusCode ?? 500, response.headers);
        response.pipe(outgoing);
      });
      forwarded.on("error", () => outgoing.destroy());
      outgoing.on("close", () => forwarded.destroy());
      incoming.pipe(forwarded);
    });
    await new Promise<void>((resolve) => void proxy.listen(8080, at, resolve));
    try {
      const origin = `http://${at}:8080`;
      await using opened = await openPage(browser, origin);
      const { page, faults } = opened;
      {
        await using _agent = await startDevAgent({ name: "s1", address: at });
        await send(at, "kv/color", "PUT", "red");
        await page.goto(`${origin}/consul/ui/dc1/kv/color/edit`);
        await page.getByRole("button", { name: "Edit" }).click();
        await page.getByRole("textbox", { name: "Value" }).fill("green");
      }
      await page.getByText(/^The agent has not responded since/).waitFor();
      await screenshot(page, "no agent");
      expect(await page.getByRole("button", { name: "Review" }).isDisabled()).toBe(true);
      await using _restarted = await startDevAgent({ name: "s1", address: at });
      await page.getByText("This key was deleted while you were editing it").waitFor();
      await page.getByRole("button", { name: /^Keep my text/ }).click();
      await page.getByRole("button", { name: "Review" }).click();
      await page.getByRole("button", { name: /^Save/ }).click();
      await page.getByText("Created color", { exact: true }).waitFor();
      expect(await send(at, "kv/color?raw")).toBe("green");
      expect(faults).toEqual([]);
    } finally {
      proxy.closeAllConnections();
      proxy.close();
    }
  });
});
