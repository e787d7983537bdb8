/**
 * Connects cluster peering with the parts of a server. Its code is loaded at the first write,
 * stored peering or connection of a peer.
 */
import type { Duplex } from "node:stream";
import { messageOf, refused } from "../../errors/index.ts";
import { peeringServerName } from "../../model/index.ts";
import { onThreads, type Gauge, type TlsContext } from "../../platform/index.ts";
import { valueOf, type CaContext, type PeeringContext } from "../endpoints/index.ts";
import type { PeeringDuty, PeeringPort, PeeringServer } from "../peering/index.ts";
import type { CounterpartOptions } from "../grpc/index.ts";
import type { Store } from "../state/index.ts";
import type { Writes } from "./create-raft.ts";
import type { ServerSetup } from "../server-setup.ts";

/** The part of `ports.grpc_tls` that peers use. */
export interface PeerListener {
  /**
   * Returns the name that peers ask for in their handshakes; undefined while this server knows no
   * certificate authority.
   */
  serverName(): string | undefined;
  /**
   * Returns the certificate that this server presents to peers.
   *
   * @throws {RollcallError} `net/dial`
   */
  certificate(): Promise<Pick<TlsContext, "cert" | "key">>;
  /** Takes ownership of a connection whose handshake has used that certificate. */
  accept(socket: Duplex, from: string): void;
}

export interface PeeringParts extends PeeringContext {
  /** Runs the leader's duty until the result is disposed. */
  lead(): Disposable;
  gauges(): readonly Gauge[];
  /**
   * Creates the listener for the connections of peers.
   *
   * @param hasState see `Condition`; default: true
   */
  createListener(options: CounterpartOptions, hasState?: () => boolean): PeerListener;
}

interface PeeringOptions {
  readonly store: Store;
  readonly writes: Pick<Writes, "applyWithinQuota">;
  readonly ca: CaContext | undefined;
}

type Setup = Pick<ServerSetup, "platform" | "logger" | "meter" | "memory" | "scope"> &
  Pick<PeeringServer, "config">;

export function createPeeringContext(setup: Setup, options: PeeringOptions): PeeringParts {
  const { platform, meter, memory, config, scope } = setup;
  const { store, writes, ca } = options;
  const logger = setup.logger.named("peering");
  const apply: PeeringServer["apply"] = async (command) =>
    void valueOf(await writes.applyWithinQuota(command));
  const server: PeeringServer = { platform, logger, memory, config, store, apply };
  const load = () => onThreads(platform.clock, import("../peering/index.ts"));
  const createCa = (): Promise<void> =>
    ca?.created() ??
    Promise.reject(refused("cluster peering needs connect.enabled on the servers"));

  let duty: PeeringDuty | undefined;
  return {
    load: async () => (await load()).peeringWrites(server, createCa),
    withStatus: (peering) => duty?.withStatus(peering) ?? peering,
    gauges: () => duty?.gauges ?? [],

    lead: () => {
      let isLeading = true;
      const update = (): void =>
        void load().then(
          ({ PeeringDuty }) => isLeading && (duty ??= new PeeringDuty(server)).update(),
          (error: unknown) => logger.error("Cannot start peering", { error: messageOf(error) }),
        );
      if (store.view().peerings.all().length > 0) update();
      const observer = store.observe({
        table: "peerings",
        applied: (tables, _, changes) => {
          if (changes.some(({ table }) => table === tables.peerings)) update();
          return false;
        },
        // Nothing to do here, because the leadership restarts after a restore.
        restored: () => {},
      });
      return {
        [Symbol.dispose]: () => {
          isLeading = false;
          observer[Symbol.dispose]();
          duty?.[Symbol.dispose]();
          duty = undefined;
        },
      };
    },

    createListener: (counterpart, hasState) => {
      let port: PeeringPort | undefined;
      scope.defer(() => port?.[Symbol.dispose]());
      return {
        serverName: () => {
          if (hasState?.() === false) return undefined;
          const { TrustDomain } = store.view().ca.publicRoots();
          return TrustDomain === "" ? undefined : peeringServerName(config.datacenter, TrustDomain);
        },
        certificate: async () => {
          const { PeeringPort } = await load();
          port ??= new PeeringPort(server, { ...counterpart, meter, dutyOf: () => duty });
          return port.certificate();
        },
        accept: (socket, from) => port?.accept(socket, from),
      };
    },
  };
}
