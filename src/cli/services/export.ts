/**
 * `rollcall services export` and `services exported-services`: add a service to the entry
 * `exported-services`, and list its services.
 */
import { goQuote } from "../../encoding/go/index.ts";
import {
  CONFIG_ENTRIES,
  jsonEncoder,
  list,
  ResolvedExportedService,
  zeroValue,
} from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { retryEdit } from "../api/retry-edit.ts";
import { clientFlags, partitionFlag, scopeFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { FORMAT, requireFlag, wantsJson } from "../peering.ts";
import { formatTable } from "../output/table.ts";

const Kind = "exported-services";
const ENTRY = CONFIG_ENTRIES[Kind];
const SERVICES = list(ResolvedExportedService);

const CONSUMERS = [
  { flag: "consumer-peers", field: "Peer", noun: "cluster peers" },
  { flag: "consumer-partitions", field: "Partition", noun: "partitions" },
] as const;

export const servicesExport: Command = {
  name: "services export",
  usage: `
Usage: rollcall services export [options] -name=<service> -consumer-peers=<peers>

  Exports a service to peers by adding it to the exported-services config entry.
  To stop exporting it, edit that entry with "rollcall config".

      $ rollcall services export -name=web -consumer-peers=west`,
  flags: [
    ...clientFlags,
    ...scopeFlags,
    flag("text", "name", "Name of the service, or * for all. Required."),
    flag("text", "consumer-peers", "Comma-separated list of peer names."),
    flag(
      "text",
      "consumer-partitions",
      "Admin partitions (Consul Enterprise). These are stored but have no effect.",
    ),
  ],
  async run(context) {
    const Name = requireFlag(context, "name");
    const given = CONSUMERS.map((kind) => ({
      ...kind,
      text: context.flags.text(kind.flag),
    })).filter(({ text }) => text !== "");
    if (given.length === 0) {
      throw new Failure("Missing the required -consumer-peers or -consumer-partitions flag");
    }
    const empty = given.find(({ text }) => text.split(",").includes(""));
    if (empty !== undefined) throw new Failure(`Invalid ${empty.field.toLowerCase()} ""`);
    using api = await createApiClient(context);
    const failure = "Config entry was changed during update. Please try again";
    await retryEdit(context, failure, async (edit) => {
      const path = `${Kind}/default`;
      const stored = await prefixErrors(
        `Error reading config entry ${path}`,
        api.callIfFound("GET /v1/config/exported-services/:name", { path: "default" }),
      );
      const entry = stored ?? { ...zeroValue(ENTRY), Kind, Name: "default" };
      const services = entry.Services ?? [];
      const known = services.find((service) => service.Name === Name);
      const added = given.flatMap(({ field, text }) =>
        [...new Set(text.split(","))]
          .filter((name) => !known?.Consumers?.some((consumer) => consumer[field] === name))
          .map((name) => ({ Peer: "", Partition: "", SamenessGroup: "", [field]: name })),
      );
      const next = { Name, Namespace: "", Consumers: [...(known?.Consumers ?? []), ...added] };
      const Services = known ? services.with(services.indexOf(known), next) : [...services, next];
      const body = jsonEncoder(ENTRY)({ ...entry, Services });
      const writing = edit.write(entry.ModifyIndex, (query) =>
        api.call("PUT /v1/config", { query, body }),
      );
      await prefixErrors("Error writing config entry", writing);
    });
    const to = given.map(({ noun, text }) => `to ${noun} ${goQuote(text)}`).join(" and ");
    context.stdout(`Successfully exported service ${goQuote(Name)} ${to}\n`);
    return 0;
  },
};

export const servicesExportedServices: Command = {
  name: "services exported-services",
  usage: `
Usage: rollcall services exported-services [options]

  Lists the exported services and their peers, with wildcards resolved.`,
  flags: [...clientFlags, partitionFlag, FORMAT],
  async run(context) {
    const isJson = wantsJson(context);
    using api = await createApiClient(context);
    const services = await prefixErrors(
      "Error reading exported services",
      api.call("GET /v1/exported-services"),
    );
    const rows = (services ?? []).map(({ Service, Consumers }) => [
      Service,
      (Consumers.Peers ?? []).join(", "),
    ]);
    const table = formatTable([["Service", "Consumer Peers"], ...rows]);
    const pretty = rows.length === 0 ? "No exported services found" : table;
    context.stdout(`${isJson ? jsonEncoder(SERVICES)(services) : pretty}\n`);
    return 0;
  },
};
