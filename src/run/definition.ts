/** The service definition that a wrapper registers: the user's, with its checks and metadata. */
import { LISTENING_PROBE } from "../model/index.ts";
import { hostPort, type IpAddress } from "../platform/index.ts";
import { runCheckId } from "../status/index.ts";
import type { RunOptions } from "./run-options.ts";

/**
 * With a probe, the process check must never expire: an instance would otherwise leave discovery
 * whenever its wrapper can't reach the agent, or its token is deleted.
 */
const TTL_WITH_PROBE = "87600h";
/** Without a probe, only the TTL can show that the wrapper has been killed. */
const WORKER_TTL = "30s";
/** How long a crashed instance stays visible. One with its own address will not come back there. */
const KEEP_CRITICAL = { onNode: "24h", withOwnAddress: "10m" };
/** Consul refuses longer metadata values. */
const META_VALUE_BYTES = 512;

export type Meta = Readonly<Record<string, string | undefined>>;

export interface DefinitionParts {
  readonly meta: Meta;
  /** Whether the checks that the agent doesn't have yet start as passing. */
  readonly isHealthy: boolean;
  /** An agent delays a check's new output by minutes, but it syncs new notes at once. */
  readonly notes: string;
  /** Whether probes watch the app while it runs. Otherwise, the process check needs renewals. */
  readonly isProbed: boolean;
  readonly hasProbes: boolean;
  /** It is undefined until the agent has been asked. */
  readonly nodeAddress: string | undefined;
}

export const ownProbeId = (instanceId: string): string => `${runCheckId(instanceId)}:probe`;

/** Returns the checks that the agent runs. Those of the user's definition come first. */
function probesOf({ service, probe }: RunOptions, nodeAddress = "") {
  const given = (service.Checks ?? []).map((check, at) => ({
    ...check,
    CheckID: check.CheckID || `${runCheckId(service.ID)}:check-${at + 1}`,
  }));
  if (probe === undefined) return given;
  const address = { host: service.Address || nodeAddress, port: service.Port };
  return [...given, { CheckID: ownProbeId(service.ID), ...probeCheckOf(probe, address) }];
}

export const probeIdsOf = (options: RunOptions) => probesOf(options).map(({ CheckID }) => CheckID);

/** Returns the check that tests an app at an address. */
export function probeCheckOf(probe: NonNullable<RunOptions["probe"]>, address: IpAddress) {
  const target =
    typeof probe === "string"
      ? { TCP: hostPort(address) }
      : { HTTP: `http://${hostPort(address)}${probe.path}`, DisableRedirects: true };
  const Name = probe === "listening" ? LISTENING_PROBE : "Probe";
  return { Name, Interval: "1s", Timeout: "3s", ...target };
}

/** Returns the body of a registration. */
export function definitionOf(options: RunOptions, parts: DefinitionParts): object {
  const { service } = options;
  const hasOwnAddress = service.Address !== "" && service.Address !== parts.nodeAddress;
  const DeregisterCriticalServiceAfter = KEEP_CRITICAL[hasOwnAddress ? "withOwnAddress" : "onNode"];

  const processCheck = {
    CheckID: runCheckId(service.ID),
    Name: "Process",
    TTL: parts.isProbed ? TTL_WITH_PROBE : WORKER_TTL,
    Notes: parts.notes,
  };
  const probes = parts.hasProbes ? probesOf(options, parts.nodeAddress) : [];

  const published = Object.entries(parts.meta).map(([name, text]) => [name, text && shorten(text)]);
  return {
    ...service,
    Meta: { ...service.Meta, ...Object.fromEntries(published) },
    Checks: [processCheck, ...probes].map((check) => ({
      DeregisterCriticalServiceAfter,
      ...check,
      ...(parts.isHealthy && { Status: "passing" }),
    })),
  };
}

/** Cuts a text to the size of a metadata value, and shows that with an ellipsis. */
function shorten(text: string): string {
  if (Buffer.byteLength(text) <= META_VALUE_BYTES) return text;
  const room = new Uint8Array(META_VALUE_BYTES - Buffer.byteLength("…"));
  return `${text.slice(0, new TextEncoder().encodeInto(text, room).read)}…`;
}
