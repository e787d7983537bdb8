/**
 * The certificates of this agent's services in the mesh (Consul:
 * agent/cache-types/connect_ca_leaf.go).
 *
 * The agent creates the private key, and a server signs the certificate. Both are kept in memory
 * for the token that requested them, until the certificate is renewed: after 60 to 90 % of its
 * lifetime, or within 30 seconds after a rotation of the root. A certificate that is not valid yet
 * comes from a server with a wrong clock, and is replaced as soon as a server issues one that
 * begins earlier.
 */
import { generateKeyPairSync } from "node:crypto";
import { createCertificateRequest, spiffeUri } from "../../mesh/csr/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import { wallMsOf } from "../../encoding/go/index.ts";
import type { BlockingOptions } from "../../http/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import type { IssuedCertificate } from "../../model/index.ts";
import { Deadline, hashableKeyOf, type Platform } from "../../platform/index.ts";
import {
  isOutage,
  isTokenCheckDue,
  isTokenDeleted,
  type Delegate,
  type Methods,
} from "../../rpc/index.ts";
import type { CaRootsCache } from "./ca-roots.ts";

/**
 * The earliest and the latest share of a certificate's lifetime at which it is renewed. After a
 * rotation of the root, the renewals are spread over `ROTATION_SPREAD_MS` instead.
 */
const RENEWAL = { earliest: 0.6, latest: 0.9 } as const;
const ROTATION_SPREAD_MS = 30_000;
/**
 * The interval at which a failed renewal is retried. A certificate that cannot be renewed is used
 * until it expires.
 */
const RETRY_MS = 30_000;
/**
 * The limit for the length of a token and a service name together, both of which a caller without
 * permissions chooses. No valid pair is longer.
 */
const CALLER_MAX_CHARS = 12_288;
/**
 * The largest number of signing requests that the agent has in flight. A server refuses requests
 * that would wait half a second for `csr_max_per_second`. This many wait less, down to 16
 * certificates a second. Without the limit, most requests of an agent with many sidecars fail
 * together, and are repeated together.
 */
const SIGNING_MAX = 8;

export interface LeafCertificatesOptions {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly delegate: Delegate;
  readonly datacenter: string;
  readonly roots: CaRootsCache;
}
export interface LeafRequest extends BlockingOptions {
  readonly service: string;
  /**
   * Whether to request the identity of the datacenter's mesh gateways, instead of that of
   * `service`.
   */
  readonly isMeshGateway?: boolean;
  readonly token: string;
  /** The DNS names that the certificate needs for clients outside the mesh. */
  readonly dnsNames?: readonly string[];
}
export interface LeafAnswer {
  readonly certificate: IssuedCertificate;
  /** The age of the certificate. Undefined if it was issued for this request. */
  readonly ageMs: number | undefined;
}

interface Leaf {
  readonly certificate: IssuedCertificate;
  readonly issuedAt: number;
  readonly rootId: string;
  renewal: Deadline;
  /** The time of the last request for this certificate, or for its successor. */
  requestedAt: number;
}
interface Entry {
  readonly token: string;
  /** The number of sweeps since the last request. */
  idleSweeps: number;
  leaf: Leaf | undefined;
  issuing: Promise<Leaf> | undefined;
  /** Called when the time of the renewal changes. */
  readonly waiters: Set<() => void>;
}

export class LeafCertificates implements Disposable {
  readonly #options: LeafCertificatesOptions;
  readonly #subscription: Disposable;
  /** The cached certificates, by token and service. */
  readonly #entries = new Map<string, Entry>();
  readonly #pendingCountByToken = new Map<string, number>();
  /**
   * The number of entries at which the expired ones are next removed. It is twice the number that
   * remained, so that all removals together take linear time.
   */
  #sweepAtSize = 1;
  #pendingCount = 0;
  #signingCount = 0;
  /** Requests that wait until a running one has ended, oldest first. */
  readonly #queued: { resolve: () => void; reject: (error: unknown) => void }[] = [];

  constructor(options: LeafCertificatesOptions) {
    this.#options = options;
    this.#subscription = options.roots.subscribe(({ ActiveRootID }) => this.#rotate(ActiveRootID));
  }

  /**
   * Returns the certificate of a service, and requests a new one if it is due. A blocking request
   * first waits for a change.
   *
   * @throws {RollcallError} the error of the servers; the signal's reason
   */
  async get(request: LeafRequest, signal: AbortSignal): Promise<LeafAnswer> {
    const { clock } = this.#options.platform;
    const entry = this.#entryOf(request);
    const endMs = clock.now() + request.waitMs;
    for (;;) {
      entry.idleSweeps = 0;
      const known = entry.leaf;
      const leaf = this.#isCurrent(known) ? known : await this.#renew(entry, request);
      const leftMs = endMs - clock.now();
      if (leaf.certificate.ModifyIndex > request.minIndex || leftMs <= 0) {
        const ageMs = leaf === known ? clock.now() - leaf.issuedAt : undefined;
        return { certificate: leaf.certificate, ageMs };
      }
      const changed = new AbortController();
      const wake = (): void => changed.abort();
      entry.waiters.add(wake);
      // The wall clock can be set back meanwhile, to a time before the certificate begins.
      const waitMs = Math.min(leftMs, RETRY_MS);
      await leaf.renewal.wait(AbortSignal.any([signal, changed.signal]), waitMs);
      entry.waiters.delete(wake);
      signal.throwIfAborted();
    }
  }

  /** Forgets the unused certificates of deleted tokens. It needs ACLs, and never rejects. */
  async sweep(): Promise<void> {
    const { delegate, datacenter } = this.#options;
    for (const entry of this.#entries.values()) entry.idleSweeps += 1;
    const due = [...this.#entries].filter(([, { idleSweeps }]) => isTokenCheckDue(idleSweeps));
    try {
      for (const [key, { token }] of due) {
        const isDeleted = token !== "" && (await isTokenDeleted(delegate, datacenter, token));
        if (isDeleted && this.#entries.get(key)?.idleSweeps !== 0) this.#entries.delete(key);
      }
    } catch {
      // An outage proves nothing. A later sweep asks again.
    }
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  #entryOf({ token, service, dnsNames = [], isMeshGateway }: LeafRequest): Entry {
    if (token.length + service.length > CALLER_MAX_CHARS) {
      throw refused("the token or service name is too long");
    }
    const key = hashableKeyOf(JSON.stringify([token, service, dnsNames, isMeshGateway]));
    const known = this.#entries.get(key);
    if (known !== undefined) return known;
    if (this.#entries.size >= this.#sweepAtSize) this.#removeExpired();
    if (this.#entries.size >= LIMITS.pending_certificates.value) this.#removeUnused();
    const entry: Entry = {
      token,
      idleSweeps: 0,
      leaf: undefined,
      issuing: undefined,
      waiters: new Set(),
    };
    this.#entries.set(key, entry);
    return entry;
  }

  /** Removes the keys and certificates of past services and tokens. */
  #removeExpired(): void {
    const nowMs = this.#options.platform.clock.wallMs();
    for (const [key, { leaf, issuing, waiters }] of this.#entries) {
      const isValid = leaf !== undefined && wallMsOf(leaf.certificate.ValidBefore) > nowMs;
      if (!isValid && issuing === undefined && waiters.size === 0) this.#entries.delete(key);
    }
    this.#sweepAtSize = 2 * this.#entries.size + 1;
  }

  /**
   * Removes the certificates that nobody has requested since they were due, or else the oldest one.
   */
  #removeUnused(): void {
    const [oldest = ""] = this.#entries.keys();
    const { size } = this.#entries;
    for (const [key, { leaf, issuing, waiters }] of this.#entries) {
      const isUsed = issuing !== undefined || waiters.size > 0 || this.#isCurrent(leaf);
      if (!isUsed) this.#entries.delete(key);
    }
    if (this.#entries.size === size) this.#entries.delete(oldest);
  }

  #isCurrent(leaf: Leaf | undefined): leaf is Leaf {
    if (leaf === undefined || leaf.renewal.leftMs === 0) return false;
    const { clock } = this.#options.platform;
    const hasBegun = wallMsOf(leaf.certificate.ValidAfter) <= clock.wallMs();
    // A certificate that is not valid yet is replaced. But if this agent's clock is wrong, the new
    // one is not valid yet either, so the requests are at least `RETRY_MS` apart.
    return hasBegun || clock.now() - leaf.requestedAt < RETRY_MS;
  }

  /** Replaces the certificate of an entry. Concurrent requests share one renewal. */
  async #renew(entry: Entry, request: LeafRequest): Promise<Leaf> {
    const { clock, random } = this.#options.platform;
    entry.issuing ??= this.#issueWithinLimits(request)
      .then((issued) => chooseLeaf(entry.leaf, issued))
      .finally(() => (entry.issuing = undefined));
    try {
      return (entry.leaf = await entry.issuing);
    } catch (error) {
      const { leaf } = entry;
      const isDenied = error instanceof RollcallError && error.code === "request/forbidden";
      const validMs = leaf ? wallMsOf(leaf.certificate.ValidBefore) - clock.wallMs() : 0;
      if (isDenied || leaf === undefined || validMs <= 0) {
        if (isDenied) entry.leaf = undefined;
        throw error;
      }
      leaf.requestedAt = clock.now();
      leaf.renewal = new Deadline(clock, Math.min(validMs, RETRY_MS * (0.5 + random.float())));
      return leaf;
    }
  }

  async #issueWithinLimits(request: LeafRequest): Promise<Leaf> {
    const { token } = request;
    const counts = this.#pendingCountByToken;
    const addCount = (step: 1 | -1): void => {
      this.#pendingCount += step;
      counts.set(token, (counts.get(token) ?? 0) + step);
      if (counts.get(token) === 0) counts.delete(token);
    };
    // A request continues after its client has disconnected, so the number of pending ones is
    // limited.
    const limit = LIMITS.pending_certificates.value;
    if (counts.get(token) === limit / 4 || this.#pendingCount === limit) {
      const text = "Too many pending certificate requests: try again later";
      throw new LimitError("pending_certificates", text);
    }
    addCount(1);
    return this.#issue(request).finally(() => addCount(-1));
  }

  async #issue({ service, token, dnsNames = [], isMeshGateway }: LeafRequest): Promise<Leaf> {
    const { platform, datacenter, roots } = this.#options;
    const { TrustDomain: trustDomain, ActiveRootID: rootId } = (await roots.get()).value;
    if (rootId === "") throw refused("internal error: CA root is nil");
    const kind = isMeshGateway === true ? "mesh-gateway" : "service";
    const id = { kind, trustDomain, datacenter, service } as const;
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const CSR = createCertificateRequest({ uris: [spiffeUri(id)], dnsNames }, privateKey);
    const args = { Datacenter: datacenter, Token: token, CSR };
    const issued = await this.#sign(args);
    const PrivateKeyPEM = privateKey.export({ type: "sec1", format: "pem" }).toString();
    const issuedAt = platform.clock.now();
    const lifetimeMs = wallMsOf(issued.ValidBefore) - platform.clock.wallMs();
    const share = RENEWAL.earliest + platform.random.float() * (RENEWAL.latest - RENEWAL.earliest);
    return {
      certificate: { ...issued, PrivateKeyPEM },
      issuedAt,
      requestedAt: issuedAt,
      rootId,
      renewal: new Deadline(platform.clock, Math.max(RETRY_MS, lifetimeMs * share)),
    };
  }

  async #sign(
    args: Methods["ConnectCA.Sign"]["args"],
  ): Promise<Methods["ConnectCA.Sign"]["reply"]> {
    if (this.#signingCount < SIGNING_MAX) this.#signingCount += 1;
    else await new Promise<void>((resolve, reject) => this.#queued.push({ resolve, reject }));
    try {
      return await this.#options.delegate.call("ConnectCA.Sign", args);
    } catch (error) {
      // In an outage, all queued requests fail at once. If they stayed queued, each would wait for
      // the timeouts of all requests before it.
      if (isOutage(error)) for (const { reject } of this.#queued.splice(0)) reject(error);
      throw error;
    } finally {
      const next = this.#queued.shift();
      if (next === undefined) this.#signingCount -= 1;
      else next.resolve();
    }
  }

  #rotate(activeRootId: string): void {
    const { clock, random } = this.#options.platform;
    for (const { leaf, waiters } of this.#entries.values()) {
      if (leaf === undefined || leaf.rootId === activeRootId) continue;
      const delayMs = Math.min(leaf.renewal.leftMs, random.float() * ROTATION_SPREAD_MS);
      leaf.renewal = new Deadline(clock, delayMs);
      for (const wake of waiters) wake();
    }
  }
}

/**
 * Chooses between the previous certificate and a newly issued one. While a clock stays wrong, each
 * new certificate begins later than the previous one. If the agent always took the new one, its
 * certificate would never become valid. So it keeps the previous one until that is due for renewal.
 */
function chooseLeaf(previous: Leaf | undefined, issued: Leaf): Leaf {
  if (previous === undefined || previous.renewal.leftMs === 0) return issued;
  const beginOf = ({ certificate }: Leaf): number => wallMsOf(certificate.ValidAfter);
  if (beginOf(issued) < beginOf(previous)) return issued;
  previous.requestedAt = issued.requestedAt;
  return previous;
}
