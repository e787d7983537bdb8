/** Watches the servers of one datacenter through their HTTPS ports. */
import type { ApiResponse } from "../../../api/index.ts";
import { messageOf, RollcallError } from "../../../errors/index.ts";
import { deadlineSignal, waitAtMost } from "../../../platform/index.ts";
import { ApiClient, type AgentSelf } from "../../api/api-client.ts";
import { parseApiAddress } from "../../api/api-config.ts";
import { Failure, type CommandContext } from "../../base/command.ts";
import { httpsUrlOf } from "../cluster-files.ts";
import {
  isReadReplica,
  readOptionalFile,
  serversOf,
  variableOf,
  type ClusterDirectory,
  type Machine,
} from "../directory/index.ts";
import {
  commitIndexOf,
  describeLag,
  validateStop,
  viewOf,
  type QuorumView,
  type ServerReport,
  type Stop,
} from "./quorum.ts";
import { waitFor } from "./wait-for.ts";

const REQUEST_TIMEOUT_MS = 5000;
/** The wait for a server that has missed that timeout. A later answer ends this state. */
const SILENT_WAIT_MS = 500;
/** After this time, a missing leader is more than an election. */
const LEADERLESS_MS = 20_000;
const ALIVE = 1;
const SILENT = "no answer in time";

type AgentPath = "self" | "members" | "cluster";

export class ServerGroup implements Disposable {
  readonly datacenter: string;
  readonly servers: readonly Machine[];
  readonly #context: CommandContext;
  readonly #clients: ReadonlyMap<string, ApiClient>;
  /** Why the last request has failed, by node name. */
  readonly #errors = new Map<string, string>();

  private constructor(
    context: CommandContext,
    datacenter: string,
    servers: readonly Machine[],
    connect: (server: Machine) => ApiClient,
  ) {
    this.#context = context;
    this.datacenter = datacenter;
    this.servers = servers;
    this.#clients = new Map(servers.map((server) => [server.node, connect(server)]));
  }

  /** Whether the directory has fewer than three servers that vote. */
  get isSmall(): boolean {
    return this.servers.filter((server) => !isReadReplica(server)).length <= 2;
  }

  /** Takes all settings from the directory, because the environment may name a lost server. */
  static async open(
    context: CommandContext,
    directory: ClusterDirectory,
    datacenter: string,
  ): Promise<ServerGroup> {
    const { platform } = context;
    const read = (file: string) =>
      readOptionalFile(platform.disk, `${directory.root}/operator/${file}`);
    const certificates = {
      ca: await read("ca.pem"),
      cert: await read("certificate.pem"),
      key: await read("key.pem"),
    };
    const name = "CONSUL_HTTP_TOKEN";
    const token = variableOf(await read("environment.sh"), name) || (platform.host.env(name) ?? "");
    const headers = { "X-Consul-Token": token };
    return new ServerGroup(context, datacenter, serversOf(directory, datacenter), ({ address }) => {
      const tls = { context: certificates };
      const remote = parseApiAddress(httpsUrlOf(address), { ssl: true, tls });
      return new ApiClient({ ...remote, certificates, headers, query: [], stale: false }, platform);
    });
  }

  /** Returns the connection to a server, whose requests have the management token. */
  apiOf(node: string): ApiClient {
    const api = this.#clients.get(node);
    if (api === undefined) throw new Failure(`No server of ${this.datacenter} answers.`);
    return api;
  }

  /** Returns the connection to the leader, or else to any server that answers. */
  async findApi(): Promise<ApiClient> {
    const { leader, answering } = await this.observe();
    return this.apiOf(leader || (answering[0] ?? ""));
  }

  /** Returns the present state. A server that follows the leader counts as caught up. */
  async observe(): Promise<QuorumView> {
    return viewOf(await this.#readReports(), 0);
  }

  /**
   * Waits until stopping a server doesn't cost the quorum.
   *
   * @returns why it still would after the timeout
   */
  waitUntilSafe(stop: Stop, timeoutMs?: number): Promise<string | undefined> {
    const { clock } = this.#context.platform;
    let leaderSeenAt = clock.now();
    return this.#waitForView(timeoutMs, (view) => {
      // A cluster that is known to have no leader has nothing to lose, and may need the restart.
      const { hasLeader, answering } = view;
      const isLeaderless =
        !hasLeader && answering.includes(stop.node) && answering.length > this.servers.length / 2;
      if (!isLeaderless) leaderSeenAt = clock.now();
      const isDown = isLeaderless && clock.now() - leaderSeenAt >= LEADERLESS_MS;
      if (isDown && stop.kind === "restart") return undefined;
      return validateStop(view, stop, this.isSmall || answering.length === this.servers.length);
    });
  }

  /**
   * Waits until these servers have applied all that was committed at the call.
   *
   * @returns what is still missing after the timeout
   */
  waitUntilCaughtUp(
    nodes: readonly string[],
    { needsVote }: Readonly<{ needsVote: boolean }>,
  ): Promise<string | undefined> {
    return this.#waitForView(undefined, (view) => {
      const lagging = nodes.find(
        (node) => !view.caughtUp.includes(node) || (needsVote && view.awaitingVote.includes(node)),
      );
      return lagging && `${lagging} ${describeLag(view, lagging)}`;
    });
  }

  /** Returns whether each member is alive, by name. It is empty if no server answers. */
  async readMembers(): Promise<ReadonlyMap<string, boolean>> {
    const lists = await Promise.all(this.servers.map((one) => this.#ask(one, "members")));
    const members = new Map<string, boolean>();
    for (const { Name, Status } of lists.flatMap((list) => list ?? [])) {
      members.set(Name, Status === ALIVE || members.get(Name) === true);
    }
    return members;
  }

  /** Returns whether a server reports that its cluster was created from a backup. */
  async isRestored(): Promise<boolean> {
    const states = await Promise.all(this.servers.map((one) => this.#ask(one, "cluster")));
    return states.some((state) => state !== undefined && state.Backup !== "");
  }

  [Symbol.dispose](): void {
    for (const api of this.#clients.values()) api[Symbol.dispose]();
  }

  /** The wanted index stays fixed, because a follower of a busy leader never has the latest one. */
  #waitForView(
    timeoutMs: number | undefined,
    validate: (view: QuorumView) => string | undefined,
  ): Promise<string | undefined> {
    let wantedIndex: number | undefined;
    return waitFor(this.#context, timeoutMs, async () => {
      const reports = await this.#readReports();
      const { hasLeader } = viewOf(reports, 0);
      wantedIndex = hasLeader ? (wantedIndex ?? commitIndexOf(reports)) : undefined;
      const problem = validate(viewOf(reports, wantedIndex ?? 0));
      const errors = [...this.#errors].map(([node, error]) => `${node}: ${error}`);
      return problem && (errors.length > 0 ? `${problem} (${errors.join("; ")})` : problem);
    });
  }

  async #readReports(): Promise<ReadonlyMap<string, ServerReport>> {
    const answers = await Promise.all(this.servers.map((one) => this.#ask(one, "self")));
    const reports = new Map<string, ServerReport>();
    for (const [at, { node }] of this.servers.entries()) {
      // A removed server can still run at the address of its replacement.
      if (answers[at]?.Config.NodeName === node) reports.set(node, reportOf(answers[at]));
    }
    return reports;
  }

  /** Returns a server's answer, or undefined without one. */
  async #ask<Path extends AgentPath>(server: Machine, path: Path) {
    const wasSilent = this.#errors.get(server.node) === SILENT;
    const asking = this.#request(server, path);
    if (!wasSilent) return await asking;
    const waiting = waitAtMost(this.#context.platform.clock, SILENT_WAIT_MS, asking);
    return await Promise.race([asking, waiting.then(() => undefined)]);
  }

  /**
   * The recovery token works without a leader. The management token stands in while the server has
   * another recovery token than the directory.
   */
  async #request<Path extends AgentPath>({ node, recoveryToken }: Machine, path: Path) {
    using deadline = deadlineSignal(this.#context.platform.clock, REQUEST_TIMEOUT_MS);
    const endpoint = `GET /v1/agent/${path}` as "GET /v1/agent/self";
    const send = (token: string | undefined) =>
      this.apiOf(node).request(endpoint, { token, signal: deadline.signal });
    try {
      const first = await send(recoveryToken || undefined);
      const response = first.status === 403 ? await send(undefined) : first;
      this.#errors.delete(node);
      return response.value() as ReturnType<ApiResponse<`GET /v1/agent/${Path}`>["value"]>;
    } catch (error) {
      if (!(error instanceof RollcallError) && !deadline.signal.aborted) throw error;
      this.#errors.set(node, deadline.signal.aborted ? SILENT : messageOf(error));
      return undefined;
    }
  }
}

function reportOf({ Config, Member, Stats }: AgentSelf): ServerReport {
  const stat = (section: string, name: string): string => Stats?.[section]?.[name] ?? "";
  const voters = stat("raft", "latest_configuration").matchAll(/Suffrage:Voter ID:(\S+)/g);
  return {
    id: Config.NodeID,
    term: Number(stat("raft", "term")),
    leader: stat("consul", "leader_addr"),
    isLeader: stat("consul", "leader") === "true",
    // Consul's servers report no condition.
    isCurrent: ["", "current"].includes(stat("rollcall", "condition")),
    isReadReplica: Member.Tags?.["read_replica"] !== undefined,
    commitIndex: Number(stat("raft", "commit_index")),
    appliedIndex: Number(stat("raft", "applied_index")),
    voters: [...voters].map(([, id = ""]) => id),
  };
}
