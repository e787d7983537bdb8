/**
 * Peers with certificates of all kinds, which connect to the RPC port of the servers. The checks:
 *
 * 1. No server accepts a connection without a certificate, or with one that has expired or of an
 *    authority that it does not trust.
 * 2. Connections whose authority was removed are closed within 41 seconds: servers read their files
 *    every 10 seconds, and calls in progress get 30. Other connections may outlive their
 *    certificate.
 */
import type { Duplex } from "node:stream";
import type { KeyPair } from "../../../src/mesh/ca/index.ts";
import type { SimPlatform, SimRandom } from "../../../src/platform/sim/index.ts";
import { CONNECTION_TYPE } from "../../../src/rpc/connections/connection-dispatcher.ts";
import {
  encodeYamuxHeader,
  YAMUX_FLAG,
  YAMUX_HEADER_BYTES,
  YAMUX_TYPE,
} from "../../../src/rpc/wire/index.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const RPC_PORT = 8300;
const PAUSE_MS = 4000;
const TIMEOUT_MS = 3000;
const PINGS_MAX = 100;
/** The time within which servers notice a changed file. They read their files every 10 seconds. */
const READ_MS = 11_000;
const CLOSED_MS = READ_MS + 30_000;

/** An authority of the agents. */
export interface AgentAuthority extends KeyPair {
  /**
   * Simulation time at which the last server received files without it. Infinity: some trust it. 0:
   * none ever did.
   */
  removedAtMs: number;
}
export interface Holder {
  readonly name: string;
  readonly usesTls: boolean;
  /** The holder's certificate and key. Undefined if it has no certificate. */
  readonly pair: KeyPair | undefined;
  readonly authority: AgentAuthority | undefined;
  readonly expiresAtWallMs: number;
}

export interface CertificateHoldersOptions {
  readonly world: SimPlatform;
  readonly random: SimRandom;
  readonly servers: readonly SimAgent[];
  readonly holders: readonly Holder[];
}

export class CertificateHolders {
  readonly #options: CertificateHoldersOptions;
  readonly counts = { accepted: 0, refused: 0 };
  violation: Violation | undefined;
  #isStopped = false;

  constructor(options: CertificateHoldersOptions) {
    this.#options = options;
    for (const [place, holder] of options.holders.entries()) void this.#run(holder, place);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #run(holder: Holder, place: number): Promise<void> {
    const { world, servers } = this.#options;
    const random = this.#options.random.fork(holder.name);
    const network = world.network.at(`10.0.8.${place + 1}`);
    while (!this.#isStopped) {
      await this.#sleep(PAUSE_MS * random.float());
      const server = pick(random, servers);
      const timeout = new AbortController();
      using _timer = world.clock.after(TIMEOUT_MS, () => timeout.abort(new Error("timeout")));
      const reason = this.#reasonToRefuse(holder, server);
      const stream = await connect(network, server.host, holder, timeout.signal);
      if (stream === undefined) continue;
      for (let pings = random.between(1, PINGS_MAX); pings > 0 && !this.#isStopped; pings -= 1) {
        const isRemoved = this.#isRemovedSince(holder, CLOSED_MS);
        if (!(await this.#ping(stream))) break;
        this.counts.accepted += 1;
        if (reason !== undefined) this.#report(holder, server, reason);
        if (isRemoved) this.#report(holder, server, "its authority was removed long ago");
        await this.#sleep(PAUSE_MS * random.float());
      }
      if (reason !== undefined) this.counts.refused += 1;
      stream.destroy();
    }
  }

  /**
   * Returns why a server must refuse a holder's certificate. Returns undefined if the server may
   * accept the certificate.
   */
  #reasonToRefuse(holder: Holder, server: SimAgent): string | undefined {
    if (holder.pair === undefined) return "it has no certificate";
    if (this.#isRemovedSince(holder, READ_MS)) return "the server does not trust its authority";
    const { links } = this.#options.world.network;
    return links.wallMs(server.host) > holder.expiresAtWallMs ? "it has expired" : undefined;
  }

  #isRemovedSince({ authority }: Holder, durationMs: number): boolean {
    const { clock } = this.#options.world;
    return authority !== undefined && clock.now() > authority.removedAtMs + durationMs;
  }

  /** Returns whether the server responds. */
  #ping(stream: Duplex): Promise<boolean> {
    stream.write(pingFrame(YAMUX_FLAG.syn, 1));
    return new Promise((resolve) => {
      const settle = (hasResponse: boolean): void => {
        timer[Symbol.dispose]();
        stream.off("data", onData).off("close", onClose);
        resolve(hasResponse);
      };
      const onData = (): void => settle(true);
      const onClose = (): void => settle(false);
      const timer = this.#options.world.clock.after(TIMEOUT_MS, onClose);
      stream.on("data", onData).on("close", onClose);
      if (stream.destroyed) onClose();
    });
  }

  #sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.#options.world.clock.after(durationMs, resolve));
  }

  #report({ name }: Holder, server: SimAgent, reason: string): void {
    const at = Math.round(this.#options.world.clock.now() / 1000 - 1000);
    this.violation ??= new Violation(`${at} s: ${server.name} accepts ${name}: ${reason}`);
    this.#isStopped = true;
  }
}

/**
 * Connects to the RPC port of a server as a holder of a certificate. Returns undefined if the
 * connection or the handshake fails.
 */
async function connect(
  network: SimPlatform["network"],
  host: string,
  { pair, usesTls }: Holder,
  signal: AbortSignal,
): Promise<Duplex | undefined> {
  try {
    const stream = await network.connect({ host, port: RPC_PORT }, { signal });
    if (!usesTls) return sendPreface(stream);
    stream.write(Uint8Array.of(CONNECTION_TYPE.tls));
    const context = pair === undefined ? {} : { cert: pair.certificate, key: pair.privateKey };
    const tls = { context, serverName: "", skipVerify: true };
    const secured = await network.secure(stream, { signal, tls });
    return sendPreface(secured);
  } catch {
    return undefined;
  }
}

function sendPreface(stream: Duplex): Duplex {
  stream.write(Uint8Array.of(CONNECTION_TYPE.multiplexed));
  return stream.on("data", (bytes: Buffer) => answerPings(stream, bytes));
}

/**
 * Answers the yamux pings among the received bytes, because the server closes connections that do
 * not. The server sends nothing but frame headers here.
 */
function answerPings(stream: Duplex, bytes: Buffer): void {
  for (let at = 0; at + YAMUX_HEADER_BYTES <= bytes.length; at += YAMUX_HEADER_BYTES) {
    const isPing = bytes[at + 1] === YAMUX_TYPE.ping;
    if (isPing && bytes.readUInt16BE(at + 2) === YAMUX_FLAG.syn) {
      stream.write(pingFrame(YAMUX_FLAG.ack, bytes.readUInt32BE(at + 8)));
    }
  }
}

function pingFrame(flags: number, id: number): Uint8Array {
  const frame = new Uint8Array(YAMUX_HEADER_BYTES);
  encodeYamuxHeader({ type: YAMUX_TYPE.ping, flags, streamId: 0, length: id }, frame, 0);
  return frame;
}
