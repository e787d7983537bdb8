/** The requests with which a command creates a cluster. */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { validateCreation, type ClusterState } from "../../model/index.ts";
import { deadlineSignal, pause } from "../../platform/index.ts";
import { ApiClient, isTlsFailure } from "../api/api-client.ts";
import type { ApiConfig } from "../api/api-config.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { REQUEST_TIMEOUT_MS, RETRY_INTERVAL_MS, timeoutMsOf } from "./acl-connection.ts";

/** The time for a question whose answer only improves an error message. */
const GLANCE_TIMEOUT_MS = 5000;

export interface NewBackup {
  readonly name: string;
  /** Whether the user has chosen it by its name, so that no other backup will do. */
  readonly isNamed: boolean;
  /** Yields the snapshot archive, each time from its start. */
  readonly read: () => AsyncIterable<Uint8Array>;
}

interface FirstServerOptions {
  /** The ways to reach the server, in the order in which they are tried. */
  readonly configs: readonly ApiConfig[];
  /** The server's recovery token. Default: the token of the configurations. */
  readonly token?: string;
  /** The node names of all servers of the cluster. */
  readonly names: readonly string[];
}

/** A reason to ask the server again. */
const notYet = (reason: string): RollcallError => new RollcallError("request/conflict", reason);

/** The server that creates a cluster. */
export class FirstServer implements Disposable {
  readonly #context: CommandContext;
  readonly #options: FirstServerOptions;
  readonly #clients: readonly ApiClient[];

  constructor(context: CommandContext, options: FirstServerOptions) {
    this.#context = context;
    this.#options = options;
    this.#clients = options.configs.map((config) => new ApiClient(config, context.platform));
  }

  /** Returns the server's answer, or undefined if it gives none soon. */
  async readStateOnce(): Promise<ClusterState | undefined> {
    return (await this.#read(GLANCE_TIMEOUT_MS).catch(() => undefined))?.state;
  }

  /** @throws {Failure} if the server doesn't answer within the time of `-timeout` */
  readDatacenter(): Promise<string> {
    const read = async () => (await this.#read(REQUEST_TIMEOUT_MS)).state.Datacenter;
    return this.#retry("connecting to the server", read);
  }

  /**
   * Waits until all servers are empty and creates the cluster, or until one of them has data.
   *
   * @param beforeRequest runs before each attempt
   * @throws {Failure} after the time of `-timeout`, or if waiting cannot help
   */
  async create(backup: NewBackup | undefined, beforeRequest?: () => Promise<void>): Promise<void> {
    const { names, token } = this.#options;
    await this.#retry("creating the cluster", async () => {
      const { state, api } = await this.#read(REQUEST_TIMEOUT_MS);
      if (state.Servers?.some(({ State }) => State === "member")) {
        if (backup !== undefined && state.Backup !== "") {
          this.#context.stdout(`${state.Datacenter} was already created from ${state.Backup}.\n`);
        }
        return;
      }
      const reason = validateCreation(state, names);
      if (reason !== undefined) throw notYet(reason);

      await beforeRequest?.();
      // The upload of a backup can take any time.
      using deadline = backup ? undefined : this.#deadline(REQUEST_TIMEOUT_MS);
      const query = { server: names, ...(backup && { backup: backup.name }) };
      const request = { query, token, body: backup?.read(), signal: deadline?.signal };
      const response = await api.request("PUT /v1/agent/cluster", request);
      if (response.status === 409) throw notYet(response.body);
      if (response.status !== 200) {
        throw new Failure(`Error creating the cluster: ${response.body}`);
      }
      const origin = backup ? ` from ${backup.name}` : "";
      this.#context.stdout(`Created the cluster of ${state.Datacenter}${origin}.\n`);
    });
  }

  /**
   * Waits until the cluster has a leader, and each listed server has its data and its vote.
   *
   * @param backups the names of which one must be that of the cluster's origin
   * @throws {Failure} after the time of `-timeout`, or if the cluster has another origin
   */
  async waitForVoters(backups?: readonly string[]): Promise<void> {
    const check = async (): Promise<void> => {
      const { Servers, HasLeader, Backup, Datacenter } = (await this.#read(REQUEST_TIMEOUT_MS))
        .state;
      if (backups !== undefined && (Backup === "" || !backups.includes(Backup))) {
        const members = (Servers ?? []).filter(({ State }) => State === "member");
        throw new Failure(
          `Nothing was restored: ${Datacenter} already has a cluster, whose data is on ${members.map(({ Name }) => Name).join(", ")}. To replace that data, run rollcall backup restore without -new-cluster. If the cluster has no leader, see docs/runbooks/loss-of-quorum.md.`,
        );
      }
      for (const name of this.#options.names) {
        const server = Servers?.find(({ Name }) => Name === name);
        if (server?.State !== "member") throw notYet(`${name} doesn't have the cluster's data`);
        if (!server.Voter && !server.ReadReplica) throw notYet(`${name} doesn't vote`);
      }
      if (!HasLeader) throw notYet("No cluster leader");
    };
    await this.#retry("waiting for the servers of the cluster", check, { isExpected: true });
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }

  /**
   * Returns the server's answer, and the client that got it.
   *
   * @throws the error of the last client; a `Failure` if waiting cannot help
   */
  async #read(timeoutMs: number): Promise<{ state: ClusterState; api: ApiClient }> {
    let failure: unknown;
    for (const api of this.#clients) {
      using deadline = this.#deadline(timeoutMs);
      const { signal } = deadline;
      try {
        const request = { token: this.#options.token, signal };
        const response = await api.request("GET /v1/agent/cluster", request);
        if (![400, 403, 404].includes(response.status)) return { state: response.value(), api };
        const reason =
          response.status === 404 ? "it needs a newer version of Rollcall" : response.body;
        failure = new Failure(`The agent at ${api.origin} can't create a cluster: ${reason}`);
      } catch (error) {
        failure = signal.aborted ? notYet(`${api.origin} is not responding`) : error;
      }
    }
    throw failure;
  }

  #deadline(timeoutMs: number): ReturnType<typeof deadlineSignal> {
    const timeoutError = () => notYet("the server is not responding");
    return deadlineSignal(this.#context.platform.clock, timeoutMs, { timeoutError });
  }

  /** @param options.isExpected whether the wait is too usual to be reported */
  async #retry<T>(action: string, step: () => Promise<T>, { isExpected = false } = {}): Promise<T> {
    const { platform, stderr } = this.#context;
    const endMs = platform.clock.now() + timeoutMsOf(this.#context);
    for (let isReported = isExpected; ; isReported = true) {
      try {
        return await step();
      } catch (error) {
        if (!(error instanceof RollcallError)) throw error;
        if (isTlsFailure(error) || platform.clock.now() >= endMs) {
          throw new Failure(
            `Error ${action}: ${messageOf(error)}\nAll listed servers must be running, and no others. Run the command again to resume.`,
          );
        }
        if (!isReported) stderr(`Waiting for the servers: ${messageOf(error)}\n`);
      }
      await pause(platform.clock, RETRY_INTERVAL_MS, new AbortController().signal);
    }
  }
}
