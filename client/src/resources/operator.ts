/** Operation of the servers: Raft, autopilot, gossip encryption (`/v1/operator`). */
import { durationMs } from "../duration.ts";
import type {
  AutopilotConfiguration,
  AutopilotConfigurationInput,
  KeyringResponse,
  BackupStatus,
  Verification,
  KvReplicationState,
  OperatorHealthReply,
  RaftServer,
  Top,
} from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/**
 * The operation of the servers. Reads need `operator:read`, and writes need `operator:write`,
 * unless a method names another permission.
 *
 * @example
 *   const { Healthy, FailureTolerance } = await client.operator.health();
 */
export class Operator {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the servers of the Raft configuration, with their roles. */
  async raftServers(
    options: Options<"GET /v1/operator/raft/configuration"> = {},
  ): Promise<readonly RaftServer[]> {
    return (
      (await this.#transport.call("GET /v1/operator/raft/configuration", options)).value.Servers ??
      []
    );
  }

  /**
   * Transfers leadership to the server with this `id`, or to any. Requires Rollcall, or Consul 1.15
   * or newer.
   */
  async transferLeader(
    options: Options<"PUT /v1/operator/raft/transfer-leader"> = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/operator/raft/transfer-leader", options);
  }

  /** Removes a failed server from the Raft configuration, by `id` or `address`. */
  async removePeer(options: Options<"DELETE /v1/operator/raft/peer">): Promise<void> {
    await this.#transport.call("DELETE /v1/operator/raft/peer", options);
  }

  /** Returns the settings of autopilot, which adds new servers and removes failed ones. */
  async autopilot(
    options: Options<"GET /v1/operator/autopilot/configuration"> = {},
  ): Promise<AutopilotConfiguration> {
    return (await this.#transport.call("GET /v1/operator/autopilot/configuration", options)).value;
  }

  /**
   * Replaces the settings of autopilot.
   *
   * @returns false if `cas` is set, and the settings have changed since that index
   */
  async configureAutopilot(
    configuration: AutopilotConfigurationInput,
    options: Options<"PUT /v1/operator/autopilot/configuration"> = {},
  ): Promise<boolean> {
    const request = { ...options, body: configuration };
    return (await this.#transport.call("PUT /v1/operator/autopilot/configuration", request)).value;
  }

  /** Returns the health of the servers, and the number that can fail without an outage. */
  async health(
    options: Options<"GET /v1/operator/autopilot/health"> = {},
  ): Promise<OperatorHealthReply> {
    return (await this.#transport.call("GET /v1/operator/autopilot/health", options)).value;
  }

  /** Returns the state of KV replication. Rollcall only. */
  async replication(
    options: Options<"GET /v1/operator/replication"> = {},
  ): Promise<readonly KvReplicationState[]> {
    return (await this.#transport.call("GET /v1/operator/replication", options)).value ?? [];
  }

  /** Returns the age of the newest backup, and the last error. Rollcall only. */
  async backup(options: Options<"GET /v1/operator/backup"> = {}): Promise<BackupStatus> {
    return (await this.#transport.call("GET /v1/operator/backup", options)).value;
  }

  /** Compares the state of all servers. Rollcall only. Needs `acl:write`. */
  async verify(options: Options<"PUT /v1/operator/verify"> = {}): Promise<Verification> {
    return (await this.#transport.call("PUT /v1/operator/verify", options)).value;
  }

  /**
   * Records which callers cause the most load on the servers, for `duration` (default: 5s).
   * Rollcall only.
   */
  async top(options: Options<"GET /v1/operator/top"> = {}): Promise<Top> {
    const { duration = "5s", timeoutMs = this.#transport.timeoutMs } = options;
    const request = { ...options, timeoutMs: timeoutMs + durationMs(duration) };
    return (await this.#transport.call("GET /v1/operator/top", request)).value;
  }

  /** Returns the gossip encryption keys of each pool. Needs `keyring:read`. */
  async gossipKeys(
    options: Options<"GET /v1/operator/keyring"> = {},
  ): Promise<readonly KeyringResponse[]> {
    return (await this.#transport.call("GET /v1/operator/keyring", options)).value ?? [];
  }

  /**
   * Changes the gossip keys of all members. To rotate them: install a new key, use it, remove the
   * old one. `key` is base64. Needs `keyring:write`.
   */
  async changeGossipKey(
    step: "install" | "use" | "remove",
    key: string,
    options: Options<"POST /v1/operator/keyring"> = {},
  ): Promise<void> {
    await this.#transport.call(KEYRING_STEPS[step], { ...options, body: { Key: key } });
  }
}

const KEYRING_STEPS = {
  install: "POST /v1/operator/keyring",
  use: "PUT /v1/operator/keyring",
  remove: "DELETE /v1/operator/keyring",
} as const;
