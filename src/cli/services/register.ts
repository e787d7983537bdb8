/**
 * `rollcall services register`: registers services with the local agent, from flags or
 * configuration files.
 */
import { atoi, splitHostPort } from "../../encoding/go/index.ts";
import type { ServiceAddress } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag, type CommandFlags } from "../base/flags.ts";
import { checkTargetFrom, instanceFlags, weightsFrom } from "./instance-flags.ts";
import {
  checkOf,
  encodeRegistration,
  readServiceFiles,
  toRegistration,
  type Registration,
} from "./registration.ts";

/** The flags that define a service in place of a file. */
const serviceFlags = [
  ...instanceFlags({ id: "the name", check: "no check", checkHost: "127.0.0.1" }),
  flag("text", "kind", "Kind of service, such as connect-proxy. Default: a regular service."),
  flag("pairs", "meta", "Metadata, as key=value. May be repeated."),
  flag(
    "text",
    "socket",
    "Unix socket that the service listens on, instead of an address and port.",
  ),
  flag("pairs", "tagged-address", "Additional address, as name=host:port. May be repeated."),
];

export const servicesRegister: Command = {
  name: "services register",
  usage: `
Usage: rollcall services register [options] [FILE...]

  Registers services with the local agent. Pass configuration files (HCL or
  JSON) or directories, or define a single service with flags. Services stay
  registered until you run "rollcall services deregister". A service with the
  same ID is replaced.

      $ rollcall services register web.json db.hcl
      $ rollcall services register -name=web -port=80 -check=/health

  With -check, the agent probes the instance every 5 seconds, and lookups return
  it once a probe succeeds. Without a check, the instance is considered healthy
  even if nothing is listening on its port.`,
  flags: [...clientFlags, ...serverFlags, ...scopeFlags, ...serviceFlags],
  async run(context) {
    const { args, flags, stdout } = context;
    if (args.length === 0 && flags.text("name") === "") {
      throw new Failure("Service registration requires at least one argument or flags.");
    }
    if (args.length > 0 && flags.text("name") !== "") {
      throw new Failure("Service registration requires arguments or -id, not both.");
    }
    const given = serviceFlags.flatMap(({ name }) => (flags.has(name) ? `-${name}` : []));
    if (args.length > 0 && given.length > 0) {
      throw new Failure(
        `${given.join(", ")} can't be combined with a file. These flags require -name, so set their values in the file instead.`,
      );
    }

    const services =
      args.length === 0
        ? [registrationFrom(flags)]
        : (await readServiceFiles(args, context, { hasAgentIds: true })).map(toRegistration);
    using api = await createApiClient(context);
    for (const service of services) {
      await prefixErrors(
        `Error registering service ${JSON.stringify(service.Name)}`,
        api.call("PUT /v1/agent/service/register", { body: encodeRegistration(service) }),
      );
      stdout(`Registered service: ${service.Name}\n`);
    }
    return 0;
  },
};

function registrationFrom(flags: CommandFlags): Registration {
  const tags = flags.list("tag");
  const meta = flags.pairs("meta");
  const addresses = flags.pairs("tagged-address");
  return {
    Kind: flags.text("kind"),
    ID: flags.text("id"),
    Name: flags.text("name"),
    Tags: tags.length === 0 ? null : tags,
    Port: flags.int("port"),
    Ports: null,
    Address: flags.text("address"),
    SocketPath: flags.text("socket"),
    Locality: null,
    TaggedAddresses: addresses.size === 0 ? null : recordOf(addresses, parseServiceAddress),
    EnableTagOverride: false,
    Meta: meta.size === 0 ? null : recordOf(meta, (value) => value),
    Weights: weightsFrom(flags),
    Check: flags.has("check") ? checkOf(checkTargetFrom(flags)) : null,
    Checks: null,
    Proxy: null,
    Connect: null,
  };
}

function recordOf<T>(
  pairs: ReadonlyMap<string, string>,
  read: (value: string) => T,
): Record<string, T> {
  const record = Object.create(null) as Record<string, T>;
  for (const [key, value] of pairs) record[key] = read(value);
  return record;
}

function parseServiceAddress(text: string): ServiceAddress {
  const split = splitHostPort(text);
  if (typeof split === "string") throw new Failure(`Invalid Tagged Address: ${split}`);
  const { value, error } = atoi(split.port);
  if (error !== undefined) throw new Failure(`Invalid Tagged Address: ${error}`);
  return { Address: split.host, Port: value };
}
