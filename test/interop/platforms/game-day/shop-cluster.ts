/** A secure cluster on machines with systemd, set up as examples/shop/README.md says. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parsePage } from "../../docs/page-blocks.ts";
import { eventually, type CommandResult } from "../../harness/index.ts";
import { buildExecutable } from "../../packaging/release-files.ts";
import { SystemdMachines } from "../systemd-machines.ts";

export const SERVERS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"] as const;
/** The machine with nginx and the databases. */
export const DATA_HOST = "10.0.0.11";
export const APP_HOSTS = ["10.0.0.12", "10.0.0.13"] as const;
export const CLIENTS = [DATA_HOST, ...APP_HOSTS] as const;
/** The machines and units of the app's instances and workers. */
export const APP_UNITS = [
  [APP_HOSTS[0], "shop@1"],
  [APP_HOSTS[0], "shop@2"],
  [APP_HOSTS[1], "shop@1"],
  [APP_HOSTS[0], "shop-worker"],
  [APP_HOSTS[1], "shop-worker"],
] as const;

const EXAMPLE = fileURLToPath(new URL("../../../../examples/shop", import.meta.url));
const OUTSIDE_SCRIPT = fileURLToPath(new URL("outside.py", import.meta.url));
const INSTANCE_COUNTS = { web: 1, postgres: 1, redis: 1, shop: 3, worker: 2 };
/** About the number of processes that can be busy at once. */
const CPU_WEIGHT = 40;

/** The receiver also gets warnings, so a planned change can't hide behind the default level. */
const CONNECT_WEBHOOK = `rollcall acl policy create -name=notify \\
    -rules='operator = "read" node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }'
  token=$(rollcall acl token create -policy-name=notify -format=json | jq -r .SecretID)
  echo 'notify { token = "'$token'", receiver "ops" { url = "http://10.0.0.254:9000", level = "warning" } }' \\
    >secure/server/notify.hcl
  rollcall secure push -yes`;

/** An order of the caller. It has an `id` and a `price` if the shop accepted it. */
export interface Order {
  readonly atMs: number;
  readonly id?: string;
  readonly price?: number;
  readonly error?: string;
}

export interface Message {
  readonly atMs: number;
  readonly text: string;
}

export class ShopCluster implements AsyncDisposable {
  readonly machines: SystemdMachines;

  private constructor(machines: SystemdMachines) {
    this.machines = machines;
  }

  static async boot(): Promise<ShopCluster> {
    const options = { system: "debian-shop", cpuWeight: CPU_WEIGHT };
    return new ShopCluster(await SystemdMachines.start([...SERVERS, ...CLIENTS], options));
  }

  /** Installs Rollcall and the shop, and starts the caller. */
  async install(): Promise<void> {
    const { box } = this.machines;
    const addClients = CLIENTS.map(
      (address, at) => `rollcall secure add-client -ssh=${address} client-${at + 1}`,
    );
    await box.output(`cp ${await buildExecutable()} /usr/sbin/rollcall; cp ${EXAMPLE}/* .
      touch orders.jsonl messages.jsonl
      rollcall secure init ${SERVERS.join(" ")}
      ${addClients.join("\n")}
      rollcall secure push -yes`);

    for (const block of parsePage(readFileSync(join(EXAMPLE, "README.md"), "utf8"))) {
      const isSetup = block.runBy?.endsWith("/shop-cluster.ts") === true;
      if (isSetup && block.kind === "command") await this.operate(block.command);
    }
    box.startProgram(["python3", OUTSIDE_SCRIPT]);
    await this.operate(CONNECT_WEBHOOK);
    await this.waitUntilHealthy();
    await eventually("the first notification", async () => this.readMessages().length, Boolean);
  }

  /**
   * Runs a script in the operator's shell, and returns its output.
   *
   * @throws if the script fails
   */
  operate(script: string): Promise<string> {
    return this.machines.box.output(`. secure/operator/environment.sh\n${script}`);
  }

  /** Runs a script on several machines at once. */
  async on(addresses: readonly string[], script: string): Promise<void> {
    await Promise.all(addresses.map((address) => this.machines.output(address, script)));
  }

  /** Returns the rows of a statement, which the database's superuser runs. */
  sql(statement: string): Promise<string> {
    const psql = `ssh ${DATA_HOST} sudo -iu postgres psql -qAt -v ON_ERROR_STOP=1 shop`;
    return this.machines.box.output(psql, statement);
  }

  /** Returns the command line that runs a program of the operator in the data machine's network. */
  besideAgent(argv: readonly string[]): string[] {
    return this.machines.box.command(["nsenter", "--net=/run/netns/machine-11", ...argv]);
  }

  /** Waits until all instances pass, and `rollcall status` has no problem. */
  async waitUntilHealthy(): Promise<void> {
    const counts = Object.entries(INSTANCE_COUNTS).map(([name, count]) => `${name}=${count}`);
    const script = `. secure/operator/environment.sh; rollcall status -expect=${counts.join(",")}`;
    const read = (): Promise<CommandResult> => this.machines.box.run(`${script} || ! sleep 2`);
    await eventually("the shop is healthy", read, ({ code }) => code === 0, 180_000);
  }

  readOrders(): readonly Order[] {
    return this.#readLines("orders.jsonl") as Order[];
  }

  readMessages(): readonly Message[] {
    return this.#readLines("messages.jsonl") as Message[];
  }

  /** Returns what the wrappers, their apps and the agents have logged since that time. */
  async readLogs(sinceMs: number): Promise<string> {
    const script = `journalctl -u 'shop*' -u rollcall --since=@${Math.floor(sinceMs / 1000)} -o short-precise`;
    const logs = [...CLIENTS, ...SERVERS].map((host) => this.machines.run(host, script));
    return (await Promise.all(logs)).map(({ stdout }) => stdout).join("\n");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.machines[Symbol.asyncDispose]();
  }

  #readLines(name: string): readonly unknown[] {
    const lines = readFileSync(join(this.machines.box.home, name), "utf8").split("\n");
    return lines.slice(0, -1).map((line): unknown => JSON.parse(line));
  }
}
