/**
 * An agent inside the command that answers from a snapshot. Its network, disk and child processes
 * are simulated, so it reaches nothing outside. Its timers never fire, and it refuses all writes.
 */
import { startAgent } from "../../../agent/index.ts";
import { requestOf } from "../../../api/index.ts";
import type { Steps } from "../../../collections/index.ts";
import { loadConfig, withTokens, type RuntimeConfig } from "../../../config/index.ts";
import { messageOf, reasonOf, refused } from "../../../errors/index.ts";
import { noLogger, type Platform } from "../../../platform/index.ts";
import { simPlatform } from "../../../platform/sim/index.ts";
import { decodeArchive } from "../../../server/snapshot/index.ts";
import { decodeSnapshot, Store, type ApplyResult } from "../../../server/state/index.ts";
import { ApiClient } from "../../api/api-client.ts";
import { parseApiAddress } from "../../api/api-config.ts";
import { missingPermission } from "../read-cluster.ts";
import type { Target } from "./ask.ts";

const HOST = "127.0.0.1";

class ReadOnlyStore extends Store {
  // oxlint-disable-next-line require-yield -- a refusal takes no steps
  override *applyInSteps(): Steps<ApplyResult> {
    return { kind: "refused", error: refused("the copy is read-only") };
  }
}

export interface Snapshot {
  readonly store: Store;
  /** The Raft index of the last write that the snapshot contains. */
  readonly index: number;
}

/**
 * Downloads a snapshot, and decodes it as it arrives.
 *
 * @throws {RollcallError} if the token is too weak, or a Rollcall server would refuse the data
 */
export async function loadSnapshot(api: ApiClient, config: RuntimeConfig): Promise<Snapshot> {
  const skipsType = (type: number): boolean => {
    if (config.skipRecordTypes.includes(type)) return true;
    throw refused(
      `it contains records of unknown type ${type}. Run "rollcall migrate check" to see their fields. To compare without them, also pass a file with skip_record_types = [${type}]`,
    );
  };

  try {
    const archive = await api.stream(requestOf("GET /v1/snapshot"));
    const { meta, content } = await decodeArchive(archive, (slices) =>
      decodeSnapshot(slices, { skipsType }),
    );
    const store = new ReadOnlyStore();
    store.restore(content);
    return { store, index: meta.Index };
  } catch (error) {
    if (reasonOf(error) === "snapshot-not-ready") {
      throw refused(
        "the set of servers just changed. Try again after the next write to the cluster",
      );
    }
    throw reasonOf(error) === "permission-denied"
      ? missingPermission('acl = "write"', "download a snapshot")
      : refused(messageOf(error));
  }
}

/**
 * Starts the copy, with those settings of the Consul agent that shape its answers.
 *
 * @param dnsToken the secret with which the copy answers DNS questions
 */
export async function startPrivateCopy(
  { store }: Snapshot,
  source: RuntimeConfig,
  dnsToken: string,
  real: Platform,
): Promise<Target & AsyncDisposable> {
  const machine = simPlatform({ seed: "copy" });
  // Tokens expire by the wall clock.
  machine.clock.jumpWall(real.clock.wallMs() - machine.clock.wallMs());
  const platform = { ...machine, scheduler: real.scheduler };

  const settings = {
    node_name: source.nodeName,
    datacenter: source.datacenter,
    connect: { enabled: store.tables.caRoots.size > 0 },
    ports: { serf_wan: -1, grpc: -1, grpc_tls: -1 },
  };
  const defaults = await loadConfig({ platform, argv: ["-dev"], settings });
  const config: RuntimeConfig = {
    ...defaults.config,
    acl: source.acl,
    defaultIntentionPolicy: source.defaultIntentionPolicy,
    discoveryMaxStaleMs: source.discoveryMaxStaleMs,
    translateWanAddrs: source.translateWanAddrs,
    disableCoordinates: source.disableCoordinates,
    http: source.http,
    dnsDomain: source.dnsDomain,
    dnsAltDomain: source.dnsAltDomain,
    dns: { ...source.dns, recursion: defaults.config.dns.recursion },
    disableExternalChecks: true,
    usage: { isEnabled: false },
  };
  const loaded = { ...defaults, config: withTokens(config, { ...config.tokens, dns: dnsToken }) };

  const agent = await startAgent({
    platform,
    logger: noLogger,
    loaded,
    readConfig: () => Promise.resolve(loaded),
    onLeave: () => {},
    onFailure: () => {},
    serverRules: { newStore: () => store, runsLeaderTasks: false },
  });

  const address = parseApiAddress(`${HOST}:${config.ports.http}`, { ssl: false, tls: {} });
  const plain = { certificates: {}, headers: {}, query: [], stale: false };
  const api = new ApiClient({ ...address, ...plain }, platform);
  return {
    api,
    network: platform.network,
    dns: { host: HOST, port: config.ports.dns },
    async [Symbol.asyncDispose]() {
      api[Symbol.dispose]();
      await machine.clock.until(Promise.resolve(agent[Symbol.asyncDispose]()));
    },
  };
}
