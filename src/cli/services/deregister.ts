/** `rollcall services deregister`: deregisters services from the local agent. */
import type { ServiceDefinition } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { idOf, readDefinitions, strayChecksOf } from "./registration.ts";

/** Returns the services in the files. Their checks go with them, and other checks stay. */
async function readServices(context: CommandContext): Promise<readonly ServiceDefinition[]> {
  const definitions = await readDefinitions(context.args, context);
  const stray = strayChecksOf(definitions).join(", ");
  if (stray !== "") {
    context.stderr(`Warning: ignoring checks that belong to no service in these files: ${stray}\n`);
  }
  return definitions.services;
}

export const servicesDeregister: Command = {
  name: "services deregister",
  usage: `
Usage: rollcall services deregister [options] [FILE...]

  Deregisters services from the local agent. Pass a single service's ID, or
  configuration files to deregister every service they define.

      $ rollcall services deregister -id=web-1
      $ rollcall services deregister web.json db.hcl`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...scopeFlags,
    flag("text", "id", "ID of the service to deregister. Can't be combined with file arguments."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const id = flags.text("id");
    if (args.length === 0 && id === "") {
      throw new Failure("Service deregistration requires at least one argument or -id.");
    }
    if (args.length > 0 && id !== "") {
      throw new Failure("Service deregistration requires arguments or -id, not both.");
    }
    const services = id === "" ? await readServices(context) : [{ ID: id, Name: "" }];
    if (services.some((service) => idOf(service) === "")) {
      throw new Failure("Error: a service in these files has neither an ID nor a name");
    }
    using api = await createApiClient(context);
    for (const service of services) {
      const serviceId = idOf(service);
      await prefixErrors(
        `Error deregistering service ${JSON.stringify(service.Name)}`,
        api.call("PUT /v1/agent/service/deregister/:service", { path: serviceId }),
      );
      stdout(`Deregistered service: ${serviceId}\n`);
    }
    return 0;
  },
};
