/** The two datacenters and the browser that all rows of a test file share. */
import { Client } from "@rollcall/client";
import type { BrowserContext } from "playwright-core";
import { eventually, startCluster, type Cluster } from "../harness/index.ts";
import { openBrowser, SIZES, watchFaults } from "./browser.ts";
import type { Row, RowContext } from "./row-types.ts";

export const ROOT_TOKEN = "root";
const SETTINGS = `
  primary_datacenter = "dc1"
  connect { enabled = true }
  peering { enabled = true }
  ports { grpc_tls = 8503 }
  autopilot { server_stabilization_time = "1s" }
  acl {
    enabled = true
    default_policy = "deny"
    enable_token_replication = true
    tokens { initial_management = "root", agent = "root", replication = "root" }
  }`;

export interface Visit extends RowContext, AsyncDisposable {
  /** The accessor ID of the tab's token. */
  readonly accessor: string;
  readonly faults: readonly string[];
}

export class RowCluster {
  readonly #agents: Cluster;
  /** The tabs share its cache of scripts. */
  readonly #context: BrowserContext;
  #visitCount = 0;

  private constructor(agents: Cluster, context: BrowserContext) {
    this.#agents = agents;
    this.#context = context;
  }

  static async start(): Promise<RowCluster> {
    const options = { flags: ["-ui", `-hcl=${SETTINGS}`], token: ROOT_TOKEN };
    const agents = await startCluster("s1 s2", options);
    await startCluster({ ...options, dc: "dc2", servers: [{ name: "t1" }], joinWan: agents });
    const browser = await openBrowser();
    const context = await browser.newContext({ viewport: SIZES.desktop, reducedMotion: "reduce" });
    const cluster = new RowCluster(agents, context);
    const write = () => cluster.#clientOf("dc2").kv.put("ready", "");
    await eventually("dc2 accepts writes", write, () => true);
    return cluster;
  }

  async close(): Promise<void> {
    await this.#context.browser()?.close();
  }

  /** Opens an empty tab with a new management token. */
  async visit({ dc = "dc1", cleanUp }: Row = {}): Promise<Visit> {
    const origin = this.#origin;
    const { AccessorID, SecretID } = await this.#clientOf("dc1").acl.token.create({
      Policies: [{ Name: "global-management" }],
    });
    const page = await this.#context.newPage();
    const faults = watchFaults(page, origin);
    // The name of the window outlasts a reload, so a logout stays in effect.
    await page.addInitScript(`if (location.origin === "${origin}" && window.name === "") {
      window.name = "visited";
      localStorage.clear();
      sessionStorage.setItem("rollcall-token", "${SecretID}");
    }`);

    // All names have the same length, so that none is the start of another.
    const number = (this.#visitCount += 1) + 1000;
    const button = (name: string) => page.getByRole("button", { name, exact: true }).last();
    const visit: Visit = {
      page,
      faults,
      dc,
      api: this.#clientOf(dc),
      agents: this.#agents,
      accessor: AccessorID,
      name: `row-${number}`,
      marker: `marked-${number}`,
      open: async (path) => void (await page.goto(`${origin}/ui/${dc}/${path}`)),
      button,
      click: (name) => button(name).click(),
      async [Symbol.asyncDispose]() {
        await page.unrouteAll({ behavior: "ignoreErrors" });
        for (const tab of page.context().pages()) await tab.close();
        await cleanUp?.(visit);
      },
    };
    return visit;
  }

  get #origin(): string {
    return `http://${this.#agents.agent("s1").address}:8500`;
  }

  #clientOf(datacenter: string): Client {
    return new Client({ address: this.#origin, token: ROOT_TOKEN, datacenter });
  }
}
