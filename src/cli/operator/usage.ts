/**
 * `rollcall operator usage instances`: prints how many nodes, services and instances datacenters
 * have.
 */
import { sortedEntries } from "../../collections/index.ts";
import type { ServiceUsage } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { checkArgumentCount, Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { alignTabs } from "../output/table.ts";

type Datacenter = readonly [name: string, usage: ServiceUsage];

export const operatorUsageInstances: Command = {
  name: "operator usage instances",
  usage: `
Usage: rollcall operator usage instances [options]

  Prints the number of nodes, services and instances in the datacenter.

      $ rollcall operator usage instances -all-datacenters`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("bool", "all-datacenters", "Include counts for the other datacenters."),
    flag("bool", "billable", "Print only services that are neither proxies nor gateways."),
    flag("bool", "connect", "Print only instances in the service mesh."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    checkArgumentCount(context.args, 0);
    const [onlyBillable, onlyMesh] = [flags.bool("billable"), flags.bool("connect")];
    if (onlyBillable && onlyMesh) {
      throw new Failure("Cannot specify both -billable and -connect flags");
    }
    using api = await createApiClient(context);
    const isGlobal = flags.bool("all-datacenters");
    const request = api.call("GET /v1/operator/usage", { query: { global: isGlobal } });
    const { Usage } = await prefixErrors("Error fetching usage information", request);
    const datacenters = sortedEntries(Usage ?? {});
    if (!onlyMesh) {
      stdout(`${billableTotals(datacenters)}\n\n${table(billable(datacenters), isGlobal)}\n\n\n`);
      stdout(`${nodes(datacenters)}\n\n\n`);
    }
    if (!onlyBillable) stdout(`${table(mesh(datacenters), isGlobal)}\n`);
    return 0;
  },
};

const sum = (
  datacenters: readonly Datacenter[],
  numberOf: (usage: ServiceUsage) => number,
): number => datacenters.reduce((total, [, usage]) => total + numberOf(usage), 0);

const billableOf = (usage: ServiceUsage): number => usage.BillableServiceInstances;

function billableTotals(datacenters: readonly Datacenter[]): string {
  const total = `Billable Service Instances Total: ${sum(datacenters, billableOf)}`;
  const each = datacenters.map(
    ([name, usage]) => `${name} Billable Service Instances: ${billableOf(usage)}`,
  );
  return [total, ...each].join("\n");
}

const align = (lines: readonly (readonly string[])[]): string =>
  alignTabs(lines.map((cells) => cells.join("\t")).join("\n"));

/**
 * Formats a table with its title. With `isGlobal`, it has a column for the datacenter and a row for
 * the total.
 */
function table({ title, header, rows, total }: Rows, isGlobal: boolean): string {
  const lines = isGlobal
    ? [["Datacenter", ...header], ...rows, total.map(() => ""), total]
    : [header, ...rows.map((row) => row.slice(1))];
  return `${title}\n${align(lines)}`;
}
interface Rows {
  readonly title: string;
  readonly header: readonly string[];
  /** The rows of the table. Each starts with the name of its datacenter. */
  readonly rows: readonly (readonly string[])[];
  readonly total: readonly string[];
}

function billable(datacenters: readonly Datacenter[]): Rows {
  return {
    title: "Billable Services",
    header: ["Services", "Service instances"],
    rows: datacenters.map(([name, usage]) => [
      name,
      String(usage.Services),
      String(billableOf(usage)),
    ]),
    total: [
      "Total",
      String(sum(datacenters, ({ Services }) => Services)),
      String(sum(datacenters, billableOf)),
    ],
  };
}

function nodes(datacenters: readonly Datacenter[]): string {
  const rows = datacenters.map(([name, { Nodes }]) => [name, String(Nodes)]);
  const total = ["Total", String(sum(datacenters, ({ Nodes }) => Nodes))];
  return `Nodes\n${align([["Datacenter", "Count", "", ""], ...rows, ["", ""], total])}`;
}

function mesh(datacenters: readonly Datacenter[]): Rows {
  const rows = datacenters.flatMap(([name, { ConnectServiceInstances }]) =>
    sortedEntries(ConnectServiceInstances ?? {}).map(([kind, count]) => [
      name,
      kind,
      String(count),
    ]),
  );
  const total = String(rows.reduce((count, row) => count + Number(row.at(-1)), 0));
  return {
    title: "Connect Services",
    header: ["Type", "Service instances"],
    rows,
    total: ["Total", "", total],
  };
}
