/**
 * The connection with which the `rollcall secure` commands change tokens. It waits while the
 * cluster starts, and finds its settings in the cluster's directory.
 */
import { Api, type ApiRequest, type ApiResponse } from "../../api/index.ts";
import { messageOf, reasonOf, RollcallError, type ErrorReason } from "../../errors/index.ts";
import { ZERO_POLICY, ZERO_TOKEN, type AclTokenListStub } from "../../model/index.ts";
import { deadlineSignal, pause, type Disk } from "../../platform/index.ts";
import { policyKind, type Policy } from "../acl/policy-kind.ts";
import { tokenKind, type Token } from "../acl/token-kind.ts";
import { ApiClient, isTlsFailure } from "../api/api-client.ts";
import { writeIfUnchanged } from "../api/retry-edit.ts";
import { parseApiAddress, readApiConfig, type ApiConfig } from "../api/api-config.ts";
import { clientFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlag } from "../base/flags.ts";
import {
  directoryFlag,
  haveCommonKey,
  parseCertificates,
  readOptionalFile,
  serversOf,
  variableOf,
  type ClusterDirectory,
} from "./directory/index.ts";
import { httpsUrlOf } from "./cluster-files.ts";

const DEFAULT_TIMEOUT_MS = 120_000;
/** A server waits 7 seconds for a leader before it answers with an error. */
export const REQUEST_TIMEOUT_MS = 20_000;
export const RETRY_INTERVAL_MS = 1000;
/** Errors that do not end by themselves. A new cluster answers `ACL not found` for a moment. */
const isLasting = (error: RollcallError): boolean =>
  LASTING_REASONS.has(reasonOf(error)) || isTlsFailure(error);
const LASTING_REASONS: ReadonlySet<ErrorReason | undefined> = new Set([
  "permission-denied",
  "acls-bootstrapped",
  "acls-disabled",
]);

const CONSISTENT = { consistent: true };

const isNotFound = ({ reason }: ApiResponse): boolean =>
  reason === "token-unknown" || reason === "acl-record-missing";

/** The flags of each command that opens an `AclConnection`. */
export const connectionFlags: readonly CommandFlag[] = [
  ...clientFlags,
  directoryFlag,
  flag("duration", "timeout", "How long to wait for the cluster. Default: 2m.", {
    value: "duration",
  }),
];

export const timeoutMsOf = ({ flags }: CommandContext): number =>
  flags.has("timeout") ? flags.durationMs("timeout") : DEFAULT_TIMEOUT_MS;

/**
 * Returns the value that `operator/environment.sh` gives a variable, or "" if it gives none, or one
 * that only a shell can compute.
 */
export async function readOperatorVariable(
  disk: Disk,
  root: string,
  name: "CONSUL_HTTP_ADDR" | "CONSUL_HTTP_TOKEN",
): Promise<string> {
  return variableOf(await readOptionalFile(disk, `${root}/operator/environment.sh`), name);
}

/**
 * Returns the settings that apply unless a flag or a variable overrides them. There are none if the
 * environment names an agent, which could belong to another cluster and must not get the token.
 * An agent of `-http-addr` gets the token only over TLS, which verifies its certificate.
 */
async function readDefaults(
  { flags, platform: { disk, host } }: CommandContext,
  root: string,
): Promise<Readonly<Record<string, string>>> {
  const address = await readOperatorVariable(disk, root, "CONSUL_HTTP_ADDR");
  if (address === "" || (host.env("CONSUL_HTTP_ADDR") ?? "") !== "") return {};
  if (flags.has("http-addr") && !flags.text("http-addr").startsWith("https://")) return {};
  return {
    CONSUL_HTTP_ADDR: address,
    CONSUL_HTTP_TOKEN: await readOperatorVariable(disk, root, "CONSUL_HTTP_TOKEN"),
    CONSUL_CACERT: `${root}/operator/ca.pem`,
    CONSUL_CLIENT_CERT: `${root}/operator/certificate.pem`,
    CONSUL_CLIENT_KEY: `${root}/operator/key.pem`,
  };
}

/**
 * Checks that the shell has not loaded the `environment.sh` of another cluster. That cluster would
 * get the tokens of this directory, and so accept the secrets of this cluster's machines.
 *
 * @throws {Failure} if the two directories have no authority in common
 */
export async function requireSameCluster(
  { platform: { disk, host } }: CommandContext,
  root: string,
): Promise<void> {
  const path = host.env("CONSUL_CACERT") ?? "";
  if (!path.endsWith("/operator/ca.pem")) return;
  const loaded = parseCertificates(await readOptionalFile(disk, path));
  const own = parseCertificates(await readOptionalFile(disk, `${root}/operator/ca.pem`));
  if (loaded.length === 0 || own.length === 0) return;
  if (haveCommonKey(own, loaded)) return;
  throw new Failure(
    `CONSUL_CACERT is ${path}, which belongs to a different cluster than ${root}. No tokens were changed. Source ${root}/operator/environment.sh, or pass the other directory with -directory.`,
  );
}

/**
 * Returns the configurations to try in turn. The address of a server, also of a removed one that a
 * shell still has, stands for all servers of the primary datacenter.
 */
function withOtherServers(config: ApiConfig, directory: ClusterDirectory): readonly ApiConfig[] {
  const urlsOf = (servers: readonly { address: string }[]): readonly string[] =>
    servers.map(({ address }) => httpsUrlOf(address));
  const current = urlsOf(serversOf(directory, directory.primary));
  const { origin, tls } = config;
  const isServer = [...current, ...urlsOf(directory.record.removed)].includes(origin);
  if (tls === undefined || !isServer || current.length === 0) return [config];
  return current
    .toSorted((a, b) => Number(b === origin) - Number(a === origin))
    .map((url) => ({ ...config, ...parseApiAddress(url, { ssl: true, tls }) }));
}

/** The requests throw a `RollcallError` if they fail, so run them within `retry`. */
export class AclConnection implements Disposable {
  readonly #context: CommandContext;
  /** The first client gets the requests. */
  readonly #clients: ApiClient[];
  readonly #inTime = new Api((request) => this.#send(request));
  readonly #endMs: number;
  #isWaiting = false;

  private constructor(context: CommandContext, configs: readonly ApiConfig[]) {
    this.#context = context;
    this.#clients = configs.map((config) => new ApiClient(config, context.platform));
    this.#endMs = context.platform.clock.now() + timeoutMsOf(context);
  }

  /**
   * @param directory its primary datacenter gets all requests, because the others may have old
   *   copies
   * @throws {Failure} if the settings for the connection are invalid, or those of another cluster
   */
  static async open(
    context: CommandContext,
    directory: ClusterDirectory | Pick<ClusterDirectory, "root" | "primary">,
  ): Promise<AclConnection> {
    const { root, primary } = directory;
    await requireSameCluster(context, root);
    const reading = readApiConfig(context, await readDefaults(context, root));
    const config = await prefixErrors("Error connecting to the cluster", reading);
    const query = primary === "" ? [] : ([["dc", primary]] as const);
    const first = { ...config, query };
    const isFixed = context.flags.has("http-addr") || !("machines" in directory);
    return new AclConnection(context, isFixed ? [first] : withOtherServers(first, directory));
  }

  /**
   * Repeats a step until it succeeds. A failed write may have taken effect, so the step must read
   * before it writes.
   *
   * @param action completes "Error …", such as `creating the token of DNS`
   * @throws {Failure} after the time of `-timeout`, or if waiting cannot help
   */
  async retry<T>(action: string, step: () => Promise<T>): Promise<T> {
    const { platform, stderr } = this.#context;
    for (;;) {
      try {
        return await step();
      } catch (error) {
        if (!(error instanceof RollcallError)) throw error;
        const reason = messageOf(error);
        if (isLasting(error) || platform.clock.now() >= this.#endMs) {
          throw new Failure(
            `Error ${action}: ${reason}\nThe command needs a cluster with a leader and a token with acl:write. Run it again to resume.`,
          );
        }
        if (!this.#isWaiting) stderr(`Waiting for the cluster: ${reason}\n`);
        this.#isWaiting = true;
        this.#clients.push(...this.#clients.splice(0, 1));
      }
      await pause(platform.clock, RETRY_INTERVAL_MS, new AbortController().signal);
    }
  }

  /** Returns the token with a secret, or undefined if there is none. It needs no permission. */
  async findToken(secret: string): Promise<Token | undefined> {
    const response = await this.#inTime.request("GET /v1/acl/token/self", {
      query: CONSISTENT,
      token: secret,
    });
    return isNotFound(response) ? undefined : response.value();
  }

  /**
   * Returns all tokens, with their secrets.
   *
   * @param credential the token of the request, by default that of the command
   */
  async listTokens(credential?: string): Promise<readonly AclTokenListStub[]> {
    return (
      (await this.#inTime.call("GET /v1/acl/tokens", { query: CONSISTENT, token: credential })) ??
      []
    );
  }

  /** @param credential the token of the request, by default that of the command */
  async createToken(token: Partial<Token>, credential?: string): Promise<Token> {
    const body = tokenKind.encode({ ...ZERO_TOKEN, ...token });
    return await this.#inTime.call("PUT /v1/acl/token", { body, token: credential });
  }

  /** @param credential the token of the request, by default that of the command */
  async deleteToken({ AccessorID }: Token, credential?: string): Promise<void> {
    await this.#inTime.call("DELETE /v1/acl/token/:accessor", {
      path: AccessorID,
      token: credential,
    });
  }

  async findPolicy(name: string): Promise<Policy | undefined> {
    const read = { path: name, query: CONSISTENT };
    return await this.#inTime.callIfFound("GET /v1/acl/policy/name/:name", read);
  }

  /** Returns the policy with this name, and creates it first if there is none. */
  async findOrCreatePolicy(policy: Partial<Policy> & Pick<Policy, "Name">): Promise<Policy> {
    return (
      (await this.findPolicy(policy.Name)) ??
      (await policyKind.create(this.#inTime, policyKind.encode({ ...ZERO_POLICY, ...policy })))
    );
  }

  /** Replaces a policy unless it has changed since it was read, and returns it as stored. */
  async updatePolicy(policy: Policy): Promise<Policy> {
    return await writeIfUnchanged(this.#context, policy.ModifyIndex, (query) =>
      policyKind.update(this.#inTime, policy.ID, policyKind.encode(policy), query),
    );
  }

  async listNodes(): Promise<readonly Readonly<Record<"Node" | "Address", string>>[]> {
    return (await this.#inTime.call("GET /v1/catalog/nodes")) ?? [];
  }

  /** Returns the service that a prepared query looks up, or "" if there is no such query. */
  async findQueryTarget(name: string): Promise<string> {
    const found = await this.#inTime.callIfFound("GET /v1/query/:query/explain", {
      path: name,
      query: CONSISTENT,
    });
    return found?.Query.Service.Service ?? "";
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }

  async #send(request: ApiRequest): Promise<ApiResponse> {
    const timeoutError = () => new RollcallError("net/dial", "the agent is not responding");
    const { clock } = this.#context.platform;
    using deadline = deadlineSignal(clock, REQUEST_TIMEOUT_MS, { timeoutError });
    const [client] = this.#clients as [ApiClient];
    try {
      return await client.send({ ...request, signal: deadline.signal });
    } catch (error) {
      throw deadline.signal.aborted ? timeoutError() : error;
    }
  }
}
