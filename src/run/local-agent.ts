/** The requests by which a wrapper registers its instance. Each throws a `RunError` if it fails. */
import type { Api } from "../api/index.ts";
import type { HealthCheck } from "../model/index.ts";
import { processStateOf, runCheckId } from "../status/index.ts";
import { parseResponse, type AgentApi } from "./agent-api.ts";
import { probeIdsOf, type Meta } from "./definition.ts";
import { LOOPBACK } from "./ports.ts";
import type { RunOptions } from "./run-options.ts";

/**
 * An agent applies a change at once, but responds only after it has tried to tell the servers. The
 * next read shows whether a request that took too long has had its effect.
 */
const TIMEOUT_MS = 3000;
/** Early in an outage, an agent can wait seven seconds for the servers to confirm a token. */
const ANNOUNCE_TIMEOUT_MS = 10_000;

/** The agent, as one token can use it. */
export class LocalAgent {
  readonly token: string;
  readonly #api: Api;
  readonly #patientApi: Api;
  readonly #options: RunOptions;

  constructor(api: AgentApi, options: RunOptions, token: string, signal: AbortSignal) {
    const { Name, Connect } = options.service;
    const needs = `service:write on ${Name}${Connect ? ", and on its sidecar if it has one" : ""}`;
    this.token = token;
    this.#api = api.within({ token, needs, signal, timeoutMs: TIMEOUT_MS });
    this.#patientApi = api.within({ token, needs, signal, timeoutMs: ANNOUNCE_TIMEOUT_MS });
    this.#options = options;
  }

  /** Returns the checks of the instance. The list is empty if the token can't see them. */
  async readChecks(): Promise<readonly HealthCheck[]> {
    const query = { filter: `ServiceID == "${this.#options.service.ID}"` };
    const response = await this.#api.request("GET /v1/agent/checks", { query, isVisit: true });
    return Object.values(parseResponse(response) ?? {});
  }

  /** Returns the address that lookups return for the node, or loopback if it is hidden. */
  async readNodeAddress(node: string): Promise<string> {
    const { service, probe, log } = this.#options;
    if (probe === undefined && service.Address === "") return "";

    // `/v1/agent/self` needs `agent:read`, and the catalog needs the servers.
    const members = parseResponse(await this.#api.request("GET /v1/agent/members"));
    const address = members?.find(({ Name }) => Name === node)?.Addr;
    if (address === undefined && service.Address === "") {
      log(`Warning: probing ${LOOPBACK}, because the ACL token lacks node:read on ${node}`);
    }
    return address ?? LOOPBACK;
  }

  /**
   * Finds out whether the instance's ID is free, or belongs to this instance: one with the same
   * name, address and port, or one of the same service that has crashed.
   *
   * @param own the process check with this ID, if the agent has one
   * @returns the metadata that an earlier wrapper has left, or the problem if the ID is taken
   */
  async inspectId(own: HealthCheck | undefined): Promise<{ leftMeta?: Meta; conflict?: string }> {
    const { ID, Name, Address, Port } = this.#options.service;
    const request = { path: ID, isVisit: true };
    const response = await this.#api.request("GET /v1/agent/service/:service", request);
    if (response.status === 404) return {};

    const other = parseResponse(response);
    const hasCrashed = own !== undefined && processStateOf(own.Output) === "crashed";
    const isSamePlace = other.Address === Address && other.Port === Port;
    if (other.Service !== Name || !(isSamePlace || hasCrashed)) {
      const advice = `Set -id, or run: rollcall services deregister -id=${ID}`;
      return { conflict: `the ID ${ID} belongs to another instance. ${advice}` };
    }

    // Two apps can't listen on one port, but two workers can run side by side.
    const isWorker = Port === 0 && probeIdsOf(this.#options).length === 0;
    if (isWorker && own?.Status === "passing") {
      const owner = "a worker that is running, or was killed in the last 30 seconds";
      return { conflict: `the ID ${ID} belongs to ${owner}. Give each worker its own -id` };
    }
    return { leftMeta: other.Meta ?? {} };
  }

  /** Resolves if the servers have a leader and know the token. The agent's cache can't tell. */
  async confirmToken(): Promise<void> {
    const { ID, Name: path } = this.#options.service;
    const query = { consistent: true, filter: `Service.ID == "${ID}"` };
    await this.#api.request("GET /v1/health/service/:service", { path, query, isVisit: true });
  }

  async register(definition: object): Promise<void> {
    const body = JSON.stringify(definition);
    await this.#api.request("PUT /v1/agent/service/register", { body });
  }

  async deregister(): Promise<void> {
    const path = this.#options.service.ID;
    await this.#api.request("PUT /v1/agent/service/deregister/:service", { path });
  }

  /** Makes the process check critical with this output, or passing without one. */
  async updateProcessCheck(failure: string | undefined, passingOutput = ""): Promise<void> {
    const Status = failure === undefined ? "passing" : "critical";
    const body = JSON.stringify({ Status, Output: failure ?? passingOutput });
    const path = runCheckId(this.#options.service.ID);
    await this.#api.request("PUT /v1/agent/check/update/:check", { path, body });
  }

  async enableMaintenance(reason: string): Promise<void> {
    const request = { path: this.#options.service.ID, query: { enable: "true", reason } };
    await this.#api.request("PUT /v1/agent/service/maintenance/:service", request);
  }

  /** Announces by gossip that the instance is about to stop. A Consul agent ignores the request. */
  async announceDrain(): Promise<void> {
    const path = this.#options.service.ID;
    await this.#patientApi.request("PUT /v1/agent/drain/:service", { path });
  }

  async deregisterCheck(id: string): Promise<void> {
    await this.#api.request("PUT /v1/agent/check/deregister/:check", { path: id });
  }
}
