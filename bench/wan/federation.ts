/**
 * Three datacenters behind slow links, with ACLs that deny by default, mutual TLS and encrypted
 * gossip. Consul and Rollcall get the same configuration.
 */
import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { Machines } from "../../test/interop/harness/machines.ts";
import { SlowLinks } from "../../test/interop/harness/slow-links.ts";
import { parseLayout, Starter, type Place } from "../../test/interop/harness/starter.ts";
import { nonEmpty } from "../../scripts/required.ts";
import { COMMON_CONFIG, MeasuredAgent, mutualTlsOf, runTls } from "../harness/measured-agent.ts";
import type { Command } from "../harness/processes.ts";
import { send, waitFor, type HttpRequest } from "../harness/requests.ts";
import { putJson } from "../harness/workload-data.ts";
import type { WanSettings } from "./settings.ts";

/** The agents, by their datacenters. `dc1` is the primary datacenter. */
const LAYOUTS = { dc1: "server", dc2: "server client", dc3: "server" };
export type AgentName = `${keyof typeof LAYOUTS}-server` | "dc2-client";

export const OWNER: AgentName = "dc1-server";
/** The agents outside of `dc1`. */
export const DISTANT: readonly AgentName[] = ["dc2-server", "dc2-client", "dc3-server"];
export const ALL_AGENTS = [OWNER, ...DISTANT];

/** A request without an answer for this long counts as failed. */
export const LIMIT_SECONDS = 90;
const READER_RULES = ["node", "service", "key"]
  .map((resource) => `${resource}_prefix "" { policy = "read" }`)
  .join("\n");

interface FederationOptions {
  readonly command: Command;
  /** The directory that receives the certificates, the data and the logs. */
  readonly directory: string;
  readonly machines: Machines;
  readonly links: SlowLinks;
}

/** Starts the datacenters of a product, calls `use`, and then removes them. */
export async function withFederation(
  { command, directory }: Pick<FederationOptions, "command" | "directory">,
  { roundTripMs, megabitsPerSecond, lossPercent }: WanSettings,
  use: (federation: Federation) => Promise<void>,
) {
  const sites = Object.keys(LAYOUTS).map((dc) => ALL_AGENTS.filter((name) => name.startsWith(dc)));
  await using machines = await Machines.create(ALL_AGENTS);
  await using links = await SlowLinks.create(machines, sites, {
    delayMs: roundTripMs / 2,
    bytesPerS: (megabitsPerSecond * 1e6) / 8,
    lossRatio: lossPercent / 100,
  });
  await using federation = new Federation({ command, directory, machines, links });
  await federation.start();
  await use(federation);
}

export class Federation extends Starter<MeasuredAgent> {
  readonly links: SlowLinks;
  readonly #options: FederationOptions;
  readonly #managementToken = randomUUID();
  readonly #gossipKey = randomBytes(32).toString("base64");

  constructor(options: FederationOptions) {
    super();
    this.links = options.links;
    this.#options = options;
    for (const [dc, layout] of Object.entries(LAYOUTS)) {
      this.add(parseLayout(layout), {
        dc,
        joinWan: dc === "dc1" ? [] : [this.address(OWNER)],
        addressOf: (_, name) => options.machines.address(`${dc}-${name}`),
      });
    }
  }

  protected create(place: Place) {
    return new MeasuredAgent({ ...place, name: `${place.settings.datacenter}-${place.name}` });
  }

  /** Starts the agents, and waits until each reaches `dc1` and accepts its tokens. */
  async start() {
    mkdirSync(this.#options.directory, { recursive: true });
    await this.#createCertificates();
    this.#spawn(OWNER);
    const policy = putJson("/v1/acl/policy", { Name: "reader", Rules: READER_RULES });
    await waitFor("the leader of dc1", () => this.send(OWNER, policy), {
      seconds: LIMIT_SECONDS,
      intervalMs: 250,
    });

    for (const name of DISTANT) this.#spawn(name);
    for (const name of DISTANT) {
      const write = () => this.send(name, putJson("/v1/kv/small?dc=dc1", name));
      await waitFor(`a write at ${name}`, write, { seconds: LIMIT_SECONDS, intervalMs: 250 });
    }
    await this.createReaders(1);
  }

  address(name: AgentName) {
    return this.#options.machines.address(name);
  }

  /** Sends a request, by default with the management token. Rejects unless the status is 200. */
  send(name: AgentName, request: HttpRequest, token: string = this.#managementToken) {
    const headers = { "X-Consul-Token": token };
    const timeout = 1000 * LIMIT_SECONDS;
    return send(`http://${this.address(name)}:8500`, { ...request, headers, timeout });
  }

  /** Creates tokens that may read all data, and waits until they are replicated. */
  async createReaders(count: number) {
    const request = putJson("/v1/acl/token", { Policies: [{ Name: "reader" }] });
    const tokens: { AccessorID: string; SecretID: string }[] = [];
    while (tokens.length < count) tokens.push((await this.send(OWNER, request)).json());

    for (const name of DISTANT) {
      const isReplicated = async () => {
        const { bytes } = await this.send(name, { path: "/v1/acl/tokens" });
        return tokens.every(({ AccessorID }) => bytes.includes(AccessorID));
      };
      await waitFor(`the tokens at ${name}`, isReplicated, {
        seconds: LIMIT_SECONDS,
        intervalMs: 250,
      });
    }
    return nonEmpty(tokens);
  }

  async #createCertificates() {
    const { command, directory } = this.#options;
    await runTls(command, directory, "ca", "create");
    for (const { role, settings } of this.agents) {
      await runTls(command, directory, "cert", "create", `-${role}`, `-dc=${settings.datacenter}`);
    }
  }

  #spawn(name: AgentName) {
    const { command, directory, machines } = this.#options;
    const agent = this.agent(name);
    const words = [...machines.commandPrefix(name), ...command];
    agent.startWith(words, join(directory, name), this.#configOf(agent));
  }

  #configOf({ name, role }: MeasuredAgent) {
    const { directory } = this.#options;
    const token = this.#managementToken;
    const tokens = { agent: token, ...(role === "server" && { replication: token }) };
    return {
      ...COMMON_CONFIG,
      primary_datacenter: "dc1",
      data_dir: join(directory, name),
      encrypt: this.#gossipKey,
      acl: {
        enabled: true,
        default_policy: "deny",
        enable_token_replication: true,
        tokens: { ...tokens, ...(name === OWNER && { initial_management: token }) },
      },
      tls: {
        defaults: mutualTlsOf(directory, `${name}-consul-0`),
        internal_rpc: { verify_server_hostname: true },
      },
      [role === "server" ? "retry_interval_wan" : "retry_interval"]: "1s",
    };
  }
}
