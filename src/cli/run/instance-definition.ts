/** Derives an instance's registration and its probe from the flags of `rollcall run`. */
import { messageOf } from "../../errors/index.ts";
import { pause, type Platform } from "../../platform/index.ts";
import { isOwnIp, probeCheckOf, type RunOptions, type ServiceDefinition } from "../../run/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import {
  checkPathFrom,
  requireHost,
  requirePort,
  weightsFrom,
} from "../services/instance-flags.ts";

/** Names and IDs become parts of file names and URLs. */
const NAME = /^\w[\w.:@-]*$/;
const LOOPBACK = "127.0.0.1";
/** An outage of DNS must not hold up the app's start. */
const RESOLVE_MS = 1000;

type InstanceDefinition = Pick<RunOptions, "service" | "probe" | "localHost">;

/** The fields of a `-service` file, as in the HTTP API. Empty fields are left out. */
interface FileDefinition extends Partial<ServiceDefinition> {
  readonly Connect?: {
    readonly SidecarService?: {
      readonly Proxy?: Readonly<{ LocalServiceAddress?: string; LocalServicePort?: number }>;
    };
  };
}

/** @throws {Failure} if the flags or the file are invalid */
export async function instanceDefinitionFrom(context: CommandContext): Promise<InstanceDefinition> {
  const { flags, platform } = context;
  const file = flags.has("service") ? await readDefinition(context) : {};
  const service = await serviceFrom(file, context);
  if (flags.bool("no-register")) return { service, probe: undefined, localHost: undefined };

  const path = checkPathFrom(flags);
  const { Address, Port, Checks = [] } = service;
  if (Port === 0) {
    if (!flags.has("check")) return { service, probe: undefined, localHost: undefined };
    throw new Failure("Error: -check requires -port. For a worker, use -check-command");
  }

  const isOwn = Address === "" ? undefined : await isOwnAddress(Address, platform);
  const isAppChecked = path !== undefined || flags.has("check-command") || Checks.length > 0;
  if (isOwn === false && !isAppChecked) {
    throw new Failure(
      `Error: ${Address} is not an address of this machine, so a proxy could accept connections there while the app is down. Add -check with an HTTP path, or -check-command`,
    );
  }

  const localHost = isOwn === true ? Address : LOOPBACK;
  if (Checks.length > 0 && !flags.has("check")) return { service, probe: undefined, localHost };

  const tcp = flags.has("check") ? "tcp" : "listening";
  const probe = path === undefined ? tcp : { path };
  const sidecar = file.Connect?.SidecarService;
  if (sidecar === undefined || Address !== "") return { service, probe, localHost };

  // Callers reach this app through its sidecar, so it may listen only on loopback.
  const check = probeCheckOf(probe, {
    host: sidecar.Proxy?.LocalServiceAddress || LOOPBACK,
    port: sidecar.Proxy?.LocalServicePort || Port,
  });
  return { service: { ...service, Checks: [...Checks, check] }, probe: undefined, localHost };
}

async function serviceFrom(
  file: FileDefinition,
  context: CommandContext,
): Promise<ServiceDefinition> {
  const { flags, platform } = context;
  const Name = flags.text("name") || file.Name || (flags.bool("no-register") ? "app" : "");
  if (!Name) throw new Failure("Error: pass -name, or a -service file that has a name");

  const Port = flags.has("port") ? requirePort(flags.int("port")) : (file.Port ?? 0);
  const Address = await expandAddress(flags.text("address") || (file.Address ?? ""), context);
  const place = Port === 0 ? [platform.host.hostname.replaceAll(/[^\w.-]/g, "_")] : [Address, Port];
  const ID = flags.text("id") || file.ID || [Name, ...place].filter(Boolean).join("-");
  if (!NAME.test(Name) || !NAME.test(ID)) {
    throw new Failure(
      "Error: -name and -id must start with a letter or digit, and may also contain _ - . : @",
    );
  }

  return {
    ...file,
    ID,
    Name,
    Address,
    Port,
    ...(flags.has("tag") && { Tags: flags.list("tag") }),
    ...(flags.has("weight") && { Weights: weightsFrom(flags) }),
  };
}

/** Loads the configuration's parsers on demand, because they need several megabytes. */
async function readDefinition(context: CommandContext): Promise<FileDefinition> {
  const path = context.flags.text("service");
  const { encodeRegistration, readServiceFiles, toRegistration } =
    await import("../services/registration.ts");
  const [definition, ...others] = await readServiceFiles([path], context);
  if (definition === undefined || others.length > 0) {
    throw new Failure(`Error: ${path} must define exactly one service`);
  }

  const body = encodeRegistration(toRegistration(definition));
  const { Check: _none, Checks, ...fields } = JSON.parse(body) as FileDefinition;
  return { ...fields, Checks: Checks ?? [] };
}

async function expandAddress(given: string, { platform, stderr }: CommandContext): Promise<string> {
  if (!given.includes("{{")) return given === "" ? "" : requireHost(given);

  const { expandAddressTemplate } = await import("../../config/address-template/index.ts");
  let expanded: ReturnType<typeof expandAddressTemplate>;
  try {
    expanded = expandAddressTemplate(given, platform.network);
  } catch (error) {
    throw new Failure(`Error: -address is not a valid template: ${messageOf(error)}`);
  }

  const { text, warning } = expanded;
  if (!/^\S+$/.test(text)) {
    throw new Failure(`Error: -address must select one address, not ${JSON.stringify(text)}`);
  }
  if (warning !== undefined) stderr(`rollcall: Warning: ${warning}\n`);
  return requireHost(text);
}

/** Returns whether an address belongs to this machine, or undefined if DNS doesn't resolve it. */
export async function isOwnAddress(
  address: string,
  { clock, network }: Platform,
): Promise<boolean | undefined> {
  const done = new AbortController();
  const ips = await Promise.race([
    network.resolve(address).catch(() => undefined),
    pause(clock, RESOLVE_MS, done.signal).then(() => undefined),
  ]);
  done.abort();
  return ips?.some((ip) => isOwnIp(network, ip));
}
