/**
 * The provider "vault": two PKI secrets engines of Vault or OpenBao have the keys. That of the root
 * signs intermediates, and that of the datacenter signs leaves. Mounts and role are those of
 * Consul, so that either program can lead.
 */
import { isDeepStrictEqual } from "node:util";
import { authorityName } from "../../mesh/ca/index.ts";
import {
  authorityUri,
  parseSpiffeId,
  spiffeUri,
  trustDomainOf,
  type CertificateRequest,
  type SpiffeId,
} from "../../mesh/csr/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import type { CaConfiguration, CaRoot } from "../../model/index.ts";
import { settingsOf, type AuthorityState, type DatacenterOptions } from "./authority-state.ts";
import type { CaProvider } from "./ca-provider.ts";
import type { CaSettings } from "./ca-settings.ts";
import { isSignedBy } from "./intermediates.ts";
import {
  hasStatus,
  VaultClient,
  VaultError,
  type Fields,
  type VaultRequest,
} from "./vault-client.ts";
import { parseVaultSettings, type Mount, type VaultSettings } from "./vault-settings.ts";

const ROLE = "leaf-cert";
/**
 * The error that Vault reports while a mount has a key without its certificate. Before version
 * 1.11, that is the case from the creation of a certificate request until the signed certificate is
 * stored.
 */
const LOST_KEY = "error fetching CA certificate: stored CA information not able to be parsed";

export class VaultProvider implements CaProvider {
  readonly rootName = "Vault CA Primary Cert";
  readonly isExternal = true;
  readonly canCrossSign = true;
  readonly #options: DatacenterOptions;
  readonly #state: AuthorityState;
  #configuration: CaConfiguration;
  readonly #settings: CaSettings;
  readonly #vault: VaultSettings;
  readonly #client: VaultClient;
  #renewal: AbortController | undefined;
  /** Whether the intermediate's mount has the settings. */
  #isPrepared = false;
  #hasLostKey = false;

  /**
   * Creates the provider for one configuration.
   *
   * @param signal returns the signal that ends running requests
   */
  constructor(
    options: DatacenterOptions,
    state: AuthorityState,
    configuration: CaConfiguration,
    signal: () => AbortSignal,
  ) {
    this.#options = options;
    this.#state = state;
    this.#configuration = configuration;
    this.#settings = settingsOf(configuration);
    this.#vault = this.#parse(configuration);
    this.#client = new VaultClient(options, this.#vault, signal);
  }

  isFor(configuration: CaConfiguration): boolean {
    if (configuration === this.#configuration) return true;
    if (!isDeepStrictEqual({ ...configuration.Config }, { ...this.#configuration.Config })) {
      return false;
    }
    this.#configuration = configuration;
    return true;
  }

  startRenewal(): void {
    if (this.#renewal !== undefined) return;
    this.#renewal = new AbortController();
    void this.#client.renewToken(this.#renewal.signal);
  }
  stopRenewal(): void {
    this.#renewal?.abort();
    this.#renewal = undefined;
  }

  async findRoot(): Promise<string | undefined> {
    const { root } = this.#vault;
    const certificate = await this.#readCertificate(root, "ca/pem");
    if (!certificate) return undefined;
    // Before version 1.11, the chain of a self-signed certificate is empty.
    return (await this.#readCertificate(root, "ca_chain")) || certificate;
  }

  async createRoot(): Promise<string> {
    const { root } = this.#vault;
    const ttl = secondsOf(this.#settings.rootLifetimeMs);
    if ((await this.#readCertificate(root, "ca/pem")) === undefined) {
      await this.#mount(root, "root", { max_lease_ttl: ttl, default_lease_ttl: ttl });
    }
    const subject = this.#subjectOf(this.#state.trustDomain);
    return this.#issue(root, "root/generate/internal", { ...subject, ttl });
  }

  /**
   * Returns the intermediate certificate that Vault has, if any. Also creates the mount and its
   * role.
   */
  async findIntermediate(): Promise<string | undefined> {
    const { intermediate } = this.#vault;
    const certificate = await this.#readCertificate(intermediate, "ca/pem");
    if (certificate === undefined || !this.#isPrepared) {
      await this.#prepare(certificate !== undefined);
    }
    return this.#hasLostKey ? undefined : certificate || undefined;
  }

  async createIntermediate(root: CaRoot, sign: (csr: string) => Promise<string>): Promise<string> {
    const { intermediate } = this.#vault;
    const subject = this.#subjectOf(trustDomainOf(root.ExternalTrustDomain));
    const created = await this.#call(
      "PUT",
      intermediate,
      "intermediate/generate/internal",
      subject,
    );
    const keyId = created["key_id"];
    let certificate;
    try {
      certificate = await sign(this.#pemIn(created, "csr"));
      if (!isSignedBy(certificate, root)) {
        throw refused("the intermediate CA was not signed by the active root");
      }
    } catch (error) {
      // Delete the new key, or each failed attempt would leave one in Vault.
      if (typeof keyId === "string") await this.#try("DELETE", intermediate, `key/${keyId}`);
      throw error;
    }
    const { mapping } = await this.#call("PUT", intermediate, "intermediate/set-signed", {
      certificate,
    });
    if (typeof keyId === "string") await this.#setDefaultIssuer(keyId, mapping ?? {});
    this.#hasLostKey = false;
    return (await this.#readCertificate(intermediate, "ca/pem")) ?? certificate;
  }

  async signLeaf(
    { pem: csr, uris: [uri = ""] }: CertificateRequest,
    id: SpiffeId,
  ): Promise<string> {
    // Vault copies the name as it is written, and proxies and servers compare it as a text.
    const expected = spiffeUri(id.kind === "agent" ? parseSpiffeId(uri) : id);
    if (uri !== expected) throw refused(`the URI in the CSR must be written as ${expected}`);
    const body = { csr, ttl: secondsOf(this.#settings.leafLifetimeMs), exclude_cn_from_sans: true };
    try {
      return await this.#issue(this.#vault.intermediate, `sign/${ROLE}`, body);
    } catch (error) {
      this.#isPrepared = false;
      this.#hasLostKey = error instanceof VaultError && error.reason.startsWith(LOST_KEY);
      throw error;
    }
  }

  signIntermediate({ pem: csr }: CertificateRequest): Promise<string> {
    const ttl = secondsOf(this.#settings.intermediateLifetimeMs);
    const body = { csr, ttl, use_csr_values: true, max_path_length: 0, format: "pem_bundle" };
    return this.#issue(this.#vault.root, "root/sign-intermediate", body);
  }

  crossSign(certificate: string): Promise<string> {
    return this.#issue(this.#vault.root, "root/sign-self-issued", { certificate });
  }

  /** Removes the mount of the intermediate. That of the root can have other users. */
  async release(): Promise<void> {
    const { configuration } = this.#state;
    const { intermediate } = this.#vault;
    const next = configuration.Provider === "vault" ? this.#parse(configuration) : undefined;
    if (next && [next.root, next.intermediate].some(({ path }) => path === intermediate.path)) {
      return;
    }
    await this.#client.text(ofMount("DELETE", intermediate, "")).catch((error: unknown) => {
      const fields = { path: intermediate.path, error: messageOf(error) };
      this.#options.logger.warn(
        "cannot remove the CA's previous mount; remove it in Vault",
        fields,
      );
    });
  }

  async #prepare(isMounted: boolean): Promise<void> {
    const { intermediate } = this.#vault;
    const config = { max_lease_ttl: secondsOf(this.#settings.intermediateLifetimeMs) };
    // The policy need not allow this, if the operator manages the mount.
    if (isMounted) {
      await this.#client.text(ofMount("POST", intermediate, "/tune", config)).catch(() => {});
    } else await this.#mount(intermediate, "intermediate", config);
    await this.#call("PUT", intermediate, `roles/${ROLE}`, {
      allow_any_name: true,
      allowed_uri_sans: "spiffe://*",
      key_type: "any",
      max_ttl: secondsOf(this.#settings.leafLifetimeMs),
      no_store: true,
      require_cn: false,
    });
    // Vault has had automatic tidying since version 1.13, so a failure is ignored.
    await this.#try("PUT", intermediate, "config/auto-tidy", {
      enabled: true,
      tidy_expired_issuers: true,
    });
    this.#isPrepared = true;
  }

  /**
   * Makes the issuer with this key the default of the intermediate's mount. Since version 1.11, a
   * mount has several issuers, and the first one stays the default.
   *
   * @param keyIds by issuer
   */
  async #setDefaultIssuer(keyId: string, keyIds: object): Promise<void> {
    const { intermediate: mount } = this.#vault;
    const [issuer] = Object.entries(keyIds).find(([, id]) => id === keyId) ?? [];
    if (issuer === undefined) {
      throw new VaultError(this.#vault.address, `${mount.path} has no issuer for its new key`);
    }
    const config = await this.#call("GET", mount, "config/issuers");
    const previous = config["default"];
    if (previous === issuer) return;
    await this.#call("PUT", mount, "config/issuers", { ...config, default: issuer });
    if (typeof previous !== "string" || previous === "") return;
    const { key_id: previousKey } = await this.#try("GET", mount, `issuer/${previous}`);
    await this.#try("DELETE", mount, `issuer/${previous}`);
    if (typeof previousKey === "string") await this.#try("DELETE", mount, `key/${previousKey}`);
  }

  async #mount(mount: Mount, role: string, config: object): Promise<void> {
    const body = { type: "pki", description: `${role} CA of the service mesh`, config };
    await this.#client.text(ofMount("POST", mount, "", body));
  }

  #subjectOf(trustDomain: string): object {
    const { platform, isPrimary } = this.#options;
    return {
      common_name: authorityName(isPrimary ? "pri" : "sec", platform.random, trustDomain, "vault"),
      uri_sans: authorityUri(trustDomain),
      key_type: this.#settings.key.type,
      key_bits: this.#settings.key.bits,
    };
  }

  /**
   * Reads a certificate from a mount, as PEM.
   *
   * @returns "" if the mount has none; undefined if the mount does not exist
   */
  async #readCertificate({ path, namespace }: Mount, name: string): Promise<string | undefined> {
    try {
      const pem = await this.#client.text({ method: "GET", path: `${path}/${name}`, namespace });
      return pem.trim() && this.#pemIn({ [name]: pem }, name);
    } catch (error) {
      if (hasStatus(error, 404)) return undefined;
      throw error;
    }
  }

  async #issue(mount: Mount, name: string, body: object): Promise<string> {
    return this.#pemIn(await this.#call("PUT", mount, name, body), "certificate");
  }

  #pemIn(fields: Fields, name: string): string {
    const pem = fields[name];
    if (typeof pem === "string" && pem.includes("-----BEGIN CERTIFICATE")) return `${pem.trim()}\n`;
    throw new VaultError(this.#vault.address, `the response has no ${name} in PEM format`);
  }

  #call(
    method: VaultRequest["method"],
    { path, namespace }: Mount,
    name: string,
    body?: object,
  ): Promise<Fields> {
    return this.#client.fields({ method, path: `${path}/${name}`, namespace, body });
  }

  /**
   * Sends a request that tidies a mount, such as the deletion of an unused key. A failure is only
   * logged, because the authority works without it.
   */
  #try(method: VaultRequest["method"], mount: Mount, name: string, body?: object): Promise<Fields> {
    return this.#call(method, mount, name, body).catch((error: unknown) => {
      this.#options.logger.debug("cannot tidy the CA's mount", { error: messageOf(error) });
      return {};
    });
  }

  #parse({ Config }: CaConfiguration): VaultSettings {
    return parseVaultSettings(Config, (name) => this.#options.platform.host.env(name));
  }
}

const ofMount = (
  method: VaultRequest["method"],
  { path, namespace }: Mount,
  suffix: string,
  body?: object,
): VaultRequest => ({
  method,
  path: `sys/mounts/${path}${suffix}`,
  namespace,
  body,
});

const secondsOf = (durationMs: number): string => `${Math.ceil(durationMs / 1000)}s`;
