/** The settings of the built-in certificate authority (`connect.ca_config`), with Consul's names, defaults and error texts. */
import type { KeySettings } from "../../connect/ca/index.ts";
import { refused } from "../../errors/index.ts";
import {
  formatDuration,
  HOUR,
  MILLISECOND,
  parseDuration,
  type CaConfiguration,
} from "../../model/index.ts";

export interface CaSettings {
  readonly leafLifetimeMs: number;
  readonly intermediateLifetimeMs: number;
  /** Applies to roots that are created later. Undefined: ten years. */
  readonly rootLifetimeMs: number | undefined;
  /** 0: no limit. */
  readonly csrMaxPerSecond: number;
  /** Applies without `csrMaxPerSecond`. 0: no limit. */
  readonly csrMaxConcurrent: number;
  readonly key: KeySettings;
  /** PEM texts from the operator. "": generated. */
  readonly privateKey: string;
  readonly rootCert: string;
}

type Config = NonNullable<CaConfiguration["Config"]>;

/** The settings that a new cluster stores. */
export const DEFAULT_CA_CONFIG: Config = {
  RotationPeriod: "2160h",
  LeafCertTTL: "72h",
  IntermediateCertTTL: "8760h",
};

const KEY_BITS: Readonly<Record<string, readonly [bits: readonly number[], error: string]>> = {
  ec: [[224, 256, 384, 521], "EC key length must be one of (224, 256, 384, 521) bits"],
  rsa: [[2048, 4096], "RSA key length must be 2048 or 4096 bits"],
};
const DEFAULT_BITS: Readonly<Record<string, number>> = { ec: 256, rsa: 2048 };

/** @throws {RollcallError} `request/refused` with Consul's text */
export function parseCaSettings(config: CaConfiguration["Config"]): CaSettings {
  const all: Config = { ...DEFAULT_CA_CONFIG, ...config };
  const leafNs = durationIn(all, "LeafCertTTL");
  const intermediateNs = durationIn(all, "IntermediateCertTTL");
  const fault = faultOfLifetimes(leafNs, intermediateNs);
  if (fault !== undefined) throw invalid(fault);
  const rootNs = all["RootCertTTL"] === undefined ? undefined : durationIn(all, "RootCertTTL");
  if (rootNs !== undefined && rootNs < intermediateNs) {
    throw invalid("root cert TTL is set and is not greater than intermediate cert ttl");
  }
  return {
    leafLifetimeMs: leafNs / MILLISECOND,
    intermediateLifetimeMs: intermediateNs / MILLISECOND,
    rootLifetimeMs: rootNs === undefined ? undefined : rootNs / MILLISECOND,
    csrMaxPerSecond: numberIn(all, "CSRMaxPerSecond", 50),
    csrMaxConcurrent: numberIn(all, "CSRMaxConcurrent", 0),
    key: keySettingsIn(all),
    privateKey: textIn(all, "PrivateKey"),
    rootCert: textIn(all, "RootCert"),
  };
}

function faultOfLifetimes(leafNs: number, intermediateNs: number): string | undefined {
  if (leafNs < HOUR) return "leaf cert TTL must be greater or equal than 1h0m0s";
  if (leafNs >= 8760 * HOUR) return "leaf cert TTL must be less than 8760h0m0s";
  if (intermediateNs < 3 * HOUR) return "Intermediate Cert TTL must be greater or equal than 3h";
  if (intermediateNs >= 3 * leafNs) return undefined;
  return `Intermediate Cert TTL must be greater or equal than 3 * LeafCertTTL (>=${formatDuration(3 * leafNs)})`;
}

function keySettingsIn(config: Config): KeySettings {
  const type = textIn(config, "PrivateKeyType") || "ec";
  const [allowed, error] = KEY_BITS[type] ?? [];
  if (allowed === undefined || (type !== "ec" && type !== "rsa")) {
    throw invalid("private key type must be either 'ec' or 'rsa'");
  }
  const bits = numberIn(config, "PrivateKeyBits", 0) || (DEFAULT_BITS[type] ?? 0);
  if (!allowed.includes(bits)) throw invalid(error ?? "");
  return { type, bits };
}

const invalid = (text: string) => refused(`error configuring provider: ${text}`);
const undecodable = (name: string) =>
  refused(`error configuring provider: error decoding config: invalid value of '${name}'`);

/** Texts of log entries and API requests. */
function textIn(config: Config, name: string): string {
  const value: unknown = config[name] ?? "";
  if (typeof value !== "string") throw undecodable(name);
  return value;
}

/** Consul also accepts numbers in texts. */
function numberIn(config: Config, name: string, unset: number): number {
  const value: unknown = config[name] ?? unset;
  const isNumeric =
    typeof value === "string"
      ? /^\d+$/.test(value)
      : typeof value === "number" || typeof value === "bigint";
  const number = isNumeric ? Number(value) : NaN;
  if (!(number >= 0 && number < 2 ** 31)) throw undecodable(name);
  return number;
}

/** @returns nanoseconds */
function durationIn(config: Config, name: string): number {
  const value: unknown = config[name];
  const number = typeof value === "bigint" ? Number(value) : value;
  const duration = typeof number === "string" ? parseDuration(number) : number;
  if (typeof duration !== "number" || Number.isNaN(duration)) throw undecodable(name);
  return duration;
}
