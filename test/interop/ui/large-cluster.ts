/**
 * A datacenter with 300 services and long names everywhere, with ACLs that deny, for the tests of
 * the web UI.
 */
import type { Browser, Page } from "playwright-core";
import { expect } from "vitest";
import type { AgentProcess, Cluster } from "../harness/index.ts";
import { accessibilityFaults, openPage, screenshot, SIZES, type CheckedPage } from "./browser.ts";
import { startUiAgents } from "./settings/start-agents.ts";

const ACLS = 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';
const WINDOW = { width: 1360, height: 900 };

export const SERVICES = ["billing", "checkout", "identity", "platform", "search"].flatMap((team) =>
  ["cache", "ingest-canary", "api", "ledger", "worker"].flatMap((part) =>
    ["eu-west-1", "us-east-2", "ap-southeast-1"].flatMap((region) =>
      ["reconciliation", "reporting", "primary", "replica"].map(
        (role) => `${team}-${part}-${region}-${role}`,
      ),
    ),
  ),
);
/** The service with 40 instances, of which the first three are critical. */
export const BIG = "billing-cache-eu-west-1-reconciliation";
export const nodeName = (at: number): string => `ip-10-40-7-${at}.eu-west-1.compute.internal`;
export const SERVER = "consul-server-0.eu-west-1a.production.compute.internal";
export const FOLDER = "platform/ingest-canary/";
export const keyName = (at: number): string => `reconciliation-batch-size-eu-west-1-shard-${at}`;

export class LargeCluster implements AsyncDisposable {
  readonly #agents: Cluster;
  readonly #agent: AgentProcess;
  readonly #browser: Browser;

  private constructor(agents: Cluster, browser: Browser) {
    this.#agents = agents;
    this.#agent = agents.agent(SERVER);
    this.#browser = browser;
  }

  /** Starts a server without services and keys. */
  static async start(browser: Browser, hcl = ""): Promise<LargeCluster> {
    const flags = [`-hcl=${ACLS}\n${hcl}`];
    const { agents } = await startUiAgents({ name: SERVER, isDev: true, token: "root", flags });
    return new LargeCluster(agents, browser);
  }

  /** @param request such as `PUT kv/a` */
  async send<T>(request: string, body: unknown = "", token = "root"): Promise<T> {
    const [method = "", path = ""] = request.split(" ");
    const response = await fetch(`http://${this.#agent.address}:8500/v1/${path}`, {
      method,
      headers: { "X-Consul-Token": token },
      ...(method === "GET" ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
    });
    const text = await response.text();
    expect(response.status, `${request}: ${text}`).toBe(200);
    return JSON.parse(text || "null") as T;
  }

  /** Registers the services on 40 nodes, and writes 30 keys. */
  async fill(): Promise<void> {
    const others = SERVICES.filter((name) => name !== BIG);
    await Promise.all(Array.from({ length: 40 }, (_, at) => this.#register(BIG, at)));
    for (let start = 0; start < others.length; start += 40) {
      await Promise.all(
        others.slice(start, start + 40).map((name, at) => this.#register(name, at)),
      );
    }
    await this.writeKeys(Array.from({ length: 30 }, (_, at) => FOLDER + keyName(at)));
  }

  /** Creates a policy and a token with one name, and returns the token's secret. */
  async createToken(Name: string, Rules: string): Promise<string> {
    await this.send("PUT acl/policy", { Name, Rules });
    const token = { Description: Name, Policies: [{ Name }] };
    return (await this.send<{ SecretID: string }>("PUT acl/token", token)).SecretID;
  }

  writeKeys(keys: readonly string[]): Promise<unknown> {
    return this.send(
      "PUT txn",
      keys.map((Key) => ({ KV: { Verb: "set", Key, Value: btoa("500") } })),
    );
  }

  #register(Service: string, at: number): Promise<unknown> {
    const ID = `${Service}-${at}`;
    const isCritical = Service === BIG && at < 3;
    return this.send("PUT catalog/register", {
      Node: nodeName(at),
      Address: `10.40.7.${at}`,
      Service: { ID, Service, Port: 8080, Tags: [at % 10 === 0 ? "green" : "blue", "http"] },
      Check: {
        CheckID: ID,
        Name: "HTTP /health",
        ServiceID: ID,
        Status: isCritical ? "critical" : "passing",
        Output: isCritical ? `connect ECONNREFUSED 10.40.7.${at}:8080` : "200 OK",
      },
    });
  }

  urlOf(path: string): string {
    return `http://${this.#agent.address}:8500/ui/dc1/${path}`;
  }

  async visit(path: string, token = "root"): Promise<CheckedPage> {
    const options = { viewport: WINDOW, bypassCSP: true, reducedMotion: "reduce" } as const;
    const opened = await openPage(this.#browser, new URL(this.urlOf("")).origin, options);
    await opened.page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
    await opened.page.goto(this.urlOf(path));
    await opened.page.waitForSelector("main h1");
    return opened;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#agents[Symbol.asyncDispose]();
  }
}

/** Returns the names on the page of which a part is not visible. */
const cutNames = (page: Page): Promise<readonly string[]> =>
  page.evaluate(`[...document.querySelectorAll(".name, .node, .address, .key-name > a")].flatMap((cell) => {
    const link = cell.querySelector("a");
    const [inner, outer] = [link?.getBoundingClientRect(), cell.getBoundingClientRect()];
    const isCut = link === null
      ? cell.scrollWidth > cell.clientWidth || cell.scrollHeight > cell.clientHeight + 4
      : inner.right > outer.right + 0.5 || inner.bottom > outer.bottom + 4;
    return isCut ? ["cut: " + cell.textContent] : [];
  }).slice(0, 3)`);

/**
 * Saves screenshots in both themes, and returns the faults of the page: cut names, sideways
 * scrolling and rules of accessibility.
 */
export async function faultsOfLooks({ page, faults }: CheckedPage, name: string) {
  const found = [...(await cutNames(page))];
  for (const [look, viewport, colorScheme, rules] of [
    ["phone", SIZES.phone, "dark", []],
    ["dark", WINDOW, "dark", ["color-contrast"]],
    ["light", WINDOW, "light", undefined],
  ] as const) {
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme });
    await screenshot(page, `${name}-${look}`);
    if (await page.evaluate("document.documentElement.scrollWidth > innerWidth")) {
      found.push(`scrolls sideways: ${look}`);
    }
    if (rules?.length !== 0) found.push(...(await accessibilityFaults(page, rules)));
  }
  return [...found, ...faults];
}
