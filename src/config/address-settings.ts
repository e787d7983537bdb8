/** Reads the settings that can contain address templates. */
import { messageOf, RollcallError } from "../errors/index.ts";
import { goQuote, ipText, parseIp } from "../encoding/go/index.ts";
import type { Network } from "../platform/index.ts";
import type { Diagnostics } from "./definitions.ts";
import { isIp } from "./ip.ts";
import type { Settings } from "./settings.ts";

/**
 * The keys with one text in which Consul 1.16 expands templates. `LIST_KEYS` has those with a list.
 * Consul expands them only when it loads its configuration.
 */
const TEXT_KEYS = [
  "bind_addr",
  "serf_lan",
  "serf_wan",
  "advertise_addr",
  "advertise_addr_ipv4",
  "advertise_addr_ipv6",
  "advertise_addr_wan",
  "advertise_addr_wan_ipv4",
  "advertise_addr_wan_ipv6",
  "client_addr",
  "addresses.dns",
  "addresses.http",
  "addresses.https",
  "addresses.grpc",
  "addresses.grpc_tls",
] as const;
const LIST_KEYS = [
  "start_join",
  "start_join_wan",
  "retry_join",
  "retry_join_wan",
  "primary_gateways",
  "auto_config.server_addresses",
  "recursors",
] as const;
export type AddressKey = (typeof TEXT_KEYS)[number];
type ListKey = (typeof LIST_KEYS)[number];

/**
 * Evaluates an address template, such as `{{ GetPrivateIP }}`.
 *
 * @throws {RollcallError}
 */
export type TemplateExpander = (template: string) => {
  readonly text: string;
  readonly warning?: string | undefined;
};

export const isSocket = (address: string): boolean => address.startsWith("unix://");
const isTemplate = (text: string): boolean => text.includes("{{");

/** Loads the code for templates only if a setting has one. */
export async function loadTemplateExpander(
  settings: Settings,
  network: Network,
): Promise<TemplateExpander> {
  const texts = [
    ...TEXT_KEYS.map((key) => settings.text(key)),
    ...LIST_KEYS.flatMap((key) => settings.texts(key)),
  ];
  const templates = texts.some(isTemplate) && (await import("./address-template/index.ts"));
  return (text) =>
    templates && isTemplate(text) ? templates.expandAddressTemplate(text, network) : { text };
}

/** Adds errors and warnings to the findings, each with its key. */
export class AddressSettings {
  readonly #settings: Settings;
  readonly #expand: TemplateExpander;
  readonly #findings: Diagnostics;

  constructor(settings: Settings, expand: TemplateExpander, findings: Diagnostics) {
    this.#settings = settings;
    this.#expand = expand;
    this.#findings = findings;
  }

  /**
   * Returns the first error or warning about a key that has been read, without the key; "" if there
   * is none.
   */
  describeFault(key: AddressKey): string {
    const { errors, warnings } = this.#findings;
    const fault = [...errors, ...warnings].find((text) => text.startsWith(`${key}: `));
    return fault?.slice(`${key}: `.length) ?? "";
  }

  hasTemplate(key: AddressKey): boolean {
    return isTemplate(this.#settings.text(key));
  }

  /** Returns the addresses of a setting that separates them by spaces, in their canonical form. */
  addresses(key: AddressKey, allowed: "ip" | "ip or socket"): string[] {
    return this.#words(key, this.#settings.text(key)).flatMap((word) => {
      const address = word === "[::]" ? "::" : word;
      const bytes = parseIp(address);
      if (bytes !== undefined) return [ipText(bytes)];
      if (isIp(address) || (isSocket(address) && allowed === "ip or socket")) return [address];
      this.#findings.errors.push(
        isSocket(address)
          ? `${key} cannot be a unix socket`
          : `${key}: invalid ip address: ${address}`,
      );
      return [];
    });
  }

  single(key: AddressKey): string | undefined {
    const addresses = this.addresses(key, "ip");
    if (addresses.length <= 1) return addresses[0];
    this.#findings.errors.push(`${key}: multiple addresses found: ${addresses.join(" ")}`);
    return undefined;
  }

  /**
   * Returns the entries of a list, unchecked. An entry with a template can result in several;
   * `provider=…` has spaces.
   */
  list(key: ListKey): string[] {
    return this.#settings
      .texts(key)
      .flatMap((text) =>
        isTemplate(text) || key === "recursors" ? this.#words(key, text) : [text],
      )
      .flatMap((entry) => this.#separate(key, entry));
  }

  /**
   * Splits an entry such as `10.0.0.1,10.0.0.2`, which can never be an address. Refusing it would
   * stop an agent that has joined in another way.
   */
  #separate(key: ListKey, entry: string): string[] {
    if (entry.includes("=")) return [entry];
    const addresses = entry.split(/[\s,]+/).filter((address) => address !== "");
    if (addresses.length > 1) {
      const list = `[${addresses.map((address) => goQuote(address)).join(", ")}]`;
      this.#findings.warnings.push(
        `${key}: each address needs its own string. Reading ${goQuote(entry)} as ${list}`,
      );
    }
    return addresses;
  }

  #words(key: string, template: string): string[] {
    try {
      const { text, warning } = this.#expand(template);
      if (warning !== undefined) this.#findings.warnings.push(`${key}: ${warning}`);
      return text.split(/\s+/).filter((word) => word !== "");
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      this.#findings.errors.push(`${key}: error parsing ${goQuote(template)}: ${messageOf(error)}`);
      return [];
    }
  }
}
