/** Checks that agents renew the certificates of the mesh's CA in time. */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "node:tls";
import { expect } from "vitest";
import { required } from "../../../../scripts/required.ts";
import { peeringServerName } from "../../../../src/model/index.ts";
import { eventually } from "../../harness/index.ts";
import { HTTPS_PORT, PEERING_PORT, type SteppedCluster } from "./stepped-cluster.ts";

/** Agents renew a certificate at the latest when this share of its lifetime is left. */
const LEFT_SHARE_MIN = 0.1;
const RETRY_MS = 100;

export interface Roots {
  readonly TrustDomain: string;
  readonly Roots: readonly Readonly<{ ID: string; RootCert: string; Active: boolean }>[];
}

export class CertificateChecks implements Disposable {
  /** The fingerprints of the certificates that were in use, by their holder. */
  readonly seen = new Map<string, Set<string>>();
  readonly #cluster: SteppedCluster;
  #leaf: X509Certificate | undefined;
  #isClosed = false;

  constructor(cluster: SteppedCluster) {
    this.#cluster = cluster;
    void this.#watchLeaf();
  }

  /**
   * Waits until each holder has a certificate from the active root that is not overdue for its
   * renewal. A step is shorter than the rest of such a lifetime, so no certificate ever expires.
   *
   * @throws {Error} that names the holder
   */
  async check(): Promise<void> {
    const { clock, client, servers } = this.#cluster;
    const { TrustDomain, Roots } = await eventually(
      "the client agent has the roots",
      () => this.#cluster.read<Roots>("/v1/connect/ca/roots"),
      (found) => found.Roots.length > 0,
    );
    const active = Roots.find(({ Active }) => Active);
    const { publicKey } = new X509Certificate(required(active, "the active root").RootCert);

    const checkHolder = async (holder: string, read: () => Promise<X509Certificate>) => {
      const readValid = async (): Promise<string> => {
        const certificate = await read();
        const [fromMs, toMs] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
        expect(certificate.verify(publicKey), "it is from the active root").toBe(true);
        expect(fromMs, "its start").toBeLessThanOrEqual(clock.wallMs);
        const leftShare = (toMs - clock.wallMs) / (toMs - fromMs);
        expect(leftShare, "the rest of its lifetime").toBeGreaterThan(LEFT_SHARE_MIN);
        return certificate.fingerprint256;
      };
      const seen = this.seen.get(holder) ?? new Set<string>();
      seen.add(await eventually(`${holder} has a current certificate`, readValid, Boolean));
      this.seen.set(holder, seen);
    };

    await checkHolder("the client agent", () => fetchCertificate(client.address, HTTPS_PORT));
    await checkHolder("the service", async () => required(this.#leaf, "the leaf"));
    const serverName = peeringServerName("dc1", TrustDomain);
    for (const { name, address } of servers) {
      await checkHolder(name, () => fetchCertificate(address, PEERING_PORT, serverName));
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
  }

  /** Follows the certificate of a service with blocking queries, as a proxy does. */
  async #watchLeaf(): Promise<void> {
    for (let index = 0; !this.#isClosed;) {
      try {
        const leaf = await this.#cluster.read<{ CertPEM: string; ModifyIndex: number }>(
          `/v1/agent/connect/ca/leaf/web?index=${index}`,
        );
        this.#leaf = new X509Certificate(leaf.CertPEM);
        index = leaf.ModifyIndex;
      } catch {
        // Queries fail during elections. If they never recover, `check` finds an old certificate.
        await sleep(RETRY_MS);
      }
    }
  }
}

/** Returns the certificate of a TLS port, unverified, because this process has the real time. */
async function fetchCertificate(host: string, port: number, servername = "") {
  const options = { host, port, servername, ALPNProtocols: ["h2", "http/1.1"] };
  const stream = connect({ ...options, rejectUnauthorized: false });
  try {
    await once(stream, "secureConnect");
    return required(stream.getPeerX509Certificate(), "a certificate");
  } finally {
    stream.destroy();
  }
}
