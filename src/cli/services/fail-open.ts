/**
 * `rollcall services fail-open`: sets or removes `fail-open` in the `Meta` of a service's
 * `service-defaults`.
 */
import { FAIL_OPEN } from "../../model/index.ts";
import { createApiClient, readSelfIfAllowed, type ApiClient } from "../api/api-client.ts";
import { retryEdit, type Edit } from "../api/retry-edit.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";

const Kind = "service-defaults";
/** The fields that an entry without settings has. */
const IDENTITY = /^(Kind|Name|Hash|CreateIndex|ModifyIndex)$/;

export const servicesFailOpen: Command = {
  name: "services fail-open",
  usage: `
Usage: rollcall services fail-open [options] SERVICE

  Overrides a faulty health check: when a service has no healthy instances, DNS
  returns the failing ones instead. Never use this with a check that selects a
  database's primary. The command only changes Meta in the service's
  service-defaults entry.

      $ rollcall services fail-open web
      $ rollcall services fail-open -disable web`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag(
      "bool",
      "disable",
      "Stop failing open, so that lookups return only healthy instances again.",
    ),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const [name = ""] = args;
    if (args.length !== 1 || name === "") {
      throw new Failure("Specify one service after the options");
    }
    const isOn = !flags.bool("disable");
    using api = await createApiClient(context);
    // Use the primary datacenter, because it compares the index of a check-and-set write, and the
    // replicated entries in other datacenters have other indexes.
    const self = flags.text("datacenter") === "" ? await readSelfIfAllowed(api) : undefined;
    const target = { name, dc: self?.Config.PrimaryDatacenter ?? "" };
    const failure = `${Kind}/${name} changed in the meantime. Try again. In a secondary datacenter, specify the primary with -datacenter.`;
    await retryEdit(context, failure, (edit) =>
      prefixErrors(`Error changing ${Kind}/${name}`, write(api, edit, target, isOn)),
    );
    stdout(`Fail-open is ${isOn ? "on" : "off"} for ${name}.\n`);
    if (isOn) {
      stdout(`${await prefixErrors("Error checking the effect on DNS", effectOf(api, name))}\n`);
    }
    return 0;
  },
};

/** Sets or removes the mark. Deletes an entry that has nothing else. */
async function write(
  api: ApiClient,
  edit: Edit,
  { name, dc }: Readonly<Record<"name" | "dc", string>>,
  isOn: boolean,
): Promise<void> {
  const inPrimary = { dc: dc || undefined };
  const read = { path: name, query: inPrimary };
  const response = await api.request("GET /v1/config/service-defaults/:name", read);
  const stored = response.status === 404 ? undefined : response.json();
  const { [FAIL_OPEN]: old, ...others } = stored?.Meta ?? {};
  if (old === (isOn ? "true" : undefined)) return;
  const Meta = isOn ? { ...others, [FAIL_OPEN]: "true" } : others;
  const entry = { Kind, Name: name, ...stored, Meta };
  const isEmpty = Object.entries(entry).every(
    ([field, value]) => IDENTITY.test(field) || ["{}", '""'].includes(JSON.stringify(value)),
  );
  await edit.write<unknown>(stored?.ModifyIndex ?? 0, ({ cas }) => {
    const query = { ...inPrimary, cas };
    return isEmpty
      ? api.call("DELETE /v1/config/:kindAndName", { path: `${Kind}/${name}`, query })
      : api.call("PUT /v1/config", { query, body: JSON.stringify(entry) });
  });
}

async function effectOf(api: ApiClient, name: string): Promise<string> {
  const response = await api.request("GET /v1/health/service/:service?explain=dns", { path: name });
  // Consul ignores the parameter, and responds with the list of instances.
  if (response.text().startsWith("[")) return "This agent runs Consul, whose DNS ignores it.";
  const { Instances, FailOpen } = response.value();
  if (FailOpen) return "No instance is healthy, so DNS now returns the failing ones.";
  if (Instances?.length) return "It has no effect while an instance is healthy.";
  return "DNS isn't returning any instances yet: check the name, maintenance mode, and the permissions of your token and the DNS token.";
}
