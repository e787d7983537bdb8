/** Services that call each other, under ACLs that deny, for the tests of Overview. */
import type { Browser, Page } from "playwright-core";
import { openPage, type CheckedPage } from "./browser.ts";

export const ACL_FLAG = `-hcl=primary_datacenter = "dc1"
  acl {
    enabled = true, default_policy = "deny", enable_token_replication = true
    tokens { initial_management = "root", agent = "root", replication = "root" }
  }`;

const TXN_MAX = 64;

export class MapCluster implements Disposable {
  readonly origin: string;
  readonly #tokens = new Map<string, string>();
  readonly #watches = new AbortController();

  /** @param origin of an agent that was started with `ACL_FLAG` */
  constructor(origin: string) {
    this.origin = origin;
  }

  /**
   * @param request such as `PUT kv/a`
   * @throws {Error} if the agent refuses it
   */
  async send<T>(request: string, body?: unknown, token = "root"): Promise<T> {
    const [method = "", path = ""] = request.split(" ");
    const response = await fetch(`${this.origin}/v1/${path}`, {
      method,
      headers: { "X-Consul-Token": token },
      body: body === undefined ? null : JSON.stringify(body),
      signal: this.#watches.signal,
    });
    if (!response.ok) throw new Error(`${request}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  /** Registers or updates one instance for each status, on `client-1`, `client-2` and so on. */
  async set(Service: string, statuses: readonly string[], Datacenter = "dc1"): Promise<void> {
    for (const [at, Status] of statuses.entries()) {
      const ID = `${Service}-${Datacenter === "dc1" ? at + 1 : Datacenter}`;
      const Address = `10.0.0.${at + 1}`;
      const Output = Status === "passing" ? "" : `dial tcp ${Address}:80: connection refused`;
      const Check = { CheckID: ID, Name: "HTTP check", ServiceID: ID, Status, Output };
      const node = { Datacenter, Node: `client-${at + 1}`, Address };
      await this.send("PUT catalog/register", { ...node, Service: { ID, Service }, Check });
    }
  }

  /** Registers many services with two healthy instances each. */
  async register(names: readonly string[]): Promise<void> {
    await this.set(names[0] ?? "", ["passing", "passing"]);
    const operations = names.slice(1).flatMap((Service) =>
      [1, 2].flatMap((number) => {
        const [Node, ID] = [`client-${number}`, `${Service}-${number}`];
        const Check = { Node, CheckID: ID, Name: "HTTP check", ServiceID: ID, Status: "passing" };
        return [
          { Service: { Verb: "set", Node, Service: { ID, Service } } },
          { Check: { Verb: "set", Check } },
        ];
      }),
    );
    for (let at = 0; at < operations.length; at += TXN_MAX) {
      await this.send("PUT txn", operations.slice(at, at + TXN_MAX));
    }
  }

  /** Returns the secret of a new token, which can have the identity of a service. */
  async createToken(Name: string, Rules: string, ServiceName?: string): Promise<string> {
    await this.send("PUT acl/policy", { Name, Rules });
    const ServiceIdentities = ServiceName === undefined ? [] : [{ ServiceName }];
    const token = { Description: Name, Policies: [{ Name }], ServiceIdentities };
    return (await this.send<{ SecretID: string }>("PUT acl/token", token)).SecretID;
  }

  /** Reads a path with the token of a service. */
  async readAs(service: string, path: string): Promise<void> {
    const rules = 'key_prefix "" { policy = "read" }';
    const token = this.#tokens.get(service) ?? (await this.createToken(service, rules, service));
    this.#tokens.set(service, token);
    await this.send(`GET ${path}`, undefined, token);
  }

  call(from: string, to: string): Promise<void> {
    return this.readAs(from, `health/service/${to}`);
  }

  async watch(from: string, to: string): Promise<void> {
    await this.call(from, to);
    // The request ends with an error when the test does.
    this.readAs(from, `health/service/${to}?index=99999999`).catch(() => {});
  }

  async visit(browser: Browser, token = "root"): Promise<CheckedPage> {
    const opened = await openPage(browser, this.origin, { bypassCSP: true });
    await opened.page.addInitScript(`sessionStorage.setItem("rollcall-token", "${token}")`);
    await opened.page.goto(`${this.origin}/ui/`);
    return opened;
  }

  [Symbol.dispose](): void {
    this.#watches.abort();
  }
}

/** Returns the name, position and size of each card of the map, and the course of each arrow. */
export const geometryOf = (page: Page): Promise<readonly string[]> =>
  page.evaluate(`[...document.querySelectorAll(".map-card, .map-line, .map-squares")].map((one) => {
    const { x, y, width, height } = one.getBoundingClientRect();
    return one.getAttribute("d") ?? [one.querySelector("b")?.textContent, x, y, width, height].join();
  })`);

export const numberedServices = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `service-${String(at).padStart(4, "0")}`);
