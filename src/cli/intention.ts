/**
 * `rollcall intention`: manages intentions, which define the services that may connect to each
 * other.
 */
import { sortedEntries } from "../collections/index.ts";
import { decidingIntention, parseServiceName, toLocalIntention } from "../mesh/intentions/index.ts";
import { reasonOf, refused } from "../errors/index.ts";
import { formatTime, timeAt } from "../encoding/go/index.ts";
import {
  Intention,
  jsonDecoder,
  jsonEncoder,
  int,
  map,
  omitEmpty,
  struct,
  time,
  text,
  ZERO_INTENTION,
} from "../model/index.ts";
import { createApiClient, type ApiClient } from "./api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "./base/client-flags.ts";
import {
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
  readInputText,
} from "./base/command.ts";
import { flag, type CommandFlag } from "./base/flags.ts";
import { formatTable } from "./output/table.ts";
import { unmarshalJson } from "./base/unmarshal-json.ts";
import { formatLines } from "./output/lines.ts";

const requestFlags: readonly CommandFlag[] = [...clientFlags, ...serverFlags, ...scopeFlags];

/** The fields that Consul's client sends. */
const encodeIntention = jsonEncoder(
  struct("Intention", {
    ID: omitEmpty(text()),
    Description: omitEmpty(text()),
    SourceNS: text(),
    SourceName: text(),
    DestinationNS: text(),
    DestinationName: text(),
    SourcePeer: omitEmpty(text()),
    SourceType: text(),
    Action: omitEmpty(text()),
    Meta: omitEmpty(map(text())),
    Precedence: int(),
    CreatedAt: time(),
    UpdatedAt: time(),
    CreateIndex: int(),
    ModifyIndex: int(),
  }),
);
const decodeIntention = jsonDecoder(Intention, { unknown: "refuse" });

const decisionOf = ({ Action, Permissions }: Intention): string => {
  const count = Permissions?.length ?? 0;
  return count === 0 ? Action : `${count} permission${count === 1 ? "" : "s"}`;
};
const sourceText = ({ SourcePeer, SourceName }: Intention): string =>
  SourcePeer === "" ? SourceName : `peer:${SourcePeer}/${SourceName}`;
const describe = (intention: Intention): string =>
  `${sourceText(intention)} => ${intention.DestinationName} (${decisionOf(intention)})`;

const listIntentions = async (api: ApiClient): Promise<readonly Intention[]> =>
  (await api.call("GET /v1/connect/intentions")) ?? [];

type Services = Pick<Intention, "SourceName" | "DestinationName">;

/**
 * Parses the two arguments that name the source and the destination of an intention.
 *
 * @throws {RollcallError} if a service is not local
 */
const parseServices = ([source = "", destination = ""]: readonly string[]): Services => ({
  SourceName: parseServiceName(source),
  DestinationName: parseServiceName(destination),
});

const exactQuery = ({ SourceName, DestinationName }: Services) => ({
  source: SourceName,
  destination: DestinationName,
});

const describeServices = ({ SourceName, DestinationName }: Services): string =>
  `source "${SourceName}" and destination "${DestinationName}"`;

/** Returns the response with an intention; undefined if it does not exist. */
async function readIntention(api: ApiClient, target: string | Services) {
  const response = await (typeof target === "string"
    ? api.request("GET /v1/connect/intentions/:intention", { path: target })
    : api.request("GET /v1/connect/intentions/exact", { query: exactQuery(target) }));
  const { status, body } = response;
  if (status !== 200 && status !== 404) throw refused(`Unexpected response ${status}: ${body}`);
  return status === 200 ? response : undefined;
}

/**
 * Returns the ID, or the source and the destination.
 *
 * @throws {Failure}
 */
function parseTarget(args: readonly string[]): string | Services {
  const [id] = args;
  if (id === undefined || args.length > 2) {
    throw new Failure("command requires exactly 1 or 2 arguments");
  }
  return args.length === 1 ? id : parseServices(args);
}

/**
 * Returns the intentions that the command line defines.
 *
 * @throws {Failure}
 */
async function newIntentions(context: CommandContext): Promise<readonly Intention[]> {
  const { args, flags } = context;
  if (flags.bool("allow") && flags.bool("deny")) {
    throw new Failure("Only one of -allow or -deny may be specified.");
  }
  if (flags.bool("file")) {
    const unused = ["allow", "deny", "meta"].find((name) => flags.has(name));
    if (unused !== undefined) {
      throw new Failure(`Error: -${unused} can't be combined with -file. Set it in the file.`);
    }
    if (args.length === 0) throw new Failure("Error: Must specify at least one file");
    const read = async (path: string): Promise<Intention> => {
      const json = await readInputText(path, context);
      const intention = toLocalIntention(unmarshalJson(json, decodeIntention));
      if ((intention.Permissions ?? []).length === 0 && intention.JWT === null) return intention;
      throw refused(
        `cannot create L7 intention from file "${path}" using this CLI; use 'consul config write' instead`,
      );
    };
    return await prefixErrors("Error", Promise.all(args.map(read)));
  }
  if (args.length !== 2) {
    throw new Failure("Error: Must specify two arguments: source and destination");
  }
  const Meta = flags.pairs("meta").size === 0 ? null : Object.fromEntries(flags.pairs("meta"));
  const Action = flags.bool("deny") ? "deny" : "allow";
  return [{ ...ZERO_INTENTION, ...parseServices(args), SourceType: "consul", Action, Meta }];
}

export const intentionCreate: Command = {
  name: "intention create",
  usage: `
Usage: rollcall intention create [options] SOURCE DESTINATION
Usage: rollcall intention create [options] -file FILE...

  Allows or denies connections from one service to another. Use "*" to match all
  services.

      $ rollcall intention create web db
      $ rollcall intention create -deny '*' db

  With -file, each file contains one intention as JSON. Use "-" to read from
  standard input.`,
  flags: [
    ...requestFlags,
    flag("bool", "allow", "Allow connections. This is the default."),
    flag("bool", "deny", "Deny connections from the source to the destination."),
    flag("bool", "file", "Treat the arguments as files to read intentions from."),
    flag("pairs", "meta", "Metadata, as key=value. May be repeated."),
    flag("bool", "replace", "Replace an intention with the same source and destination."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const intentions = await newIntentions(context);
    using api = await createApiClient(context);
    for (const intention of intentions) {
      const services = describeServices(intention);
      const old = flags.bool("replace")
        ? await prefixErrors(
            `Error looking up intention for replacement with ${services}`,
            readIntention(api, intention),
          )
        : undefined;
      if (old === undefined) {
        const body = `${encodeIntention(intention)}\n`;
        const request = api
          .call("POST /v1/connect/intentions", { body })
          .catch((error: unknown) => {
            // The sources of a config entry have no IDs, so that only a write by name can add one.
            if (!flags.bool("replace") || reasonOf(error) !== "intention-name-required") {
              throw error;
            }
            return api.call("PUT /v1/connect/intentions/exact", {
              body,
              query: exactQuery(intention),
            });
          });
        await prefixErrors(`Error creating intention "${describe(intention)}"`, request);
        stdout(`Created: ${describe(intention)}\n`);
      } else {
        const { ID } = old.value();
        const body = `${encodeIntention({ ...intention, ID })}\n`;
        const request: Promise<unknown> =
          ID === ""
            ? api.call("PUT /v1/connect/intentions/exact", { body, query: exactQuery(intention) })
            : api.call("PUT /v1/connect/intentions/:intention", { path: ID, body });
        await prefixErrors(`Error replacing intention with ${services}`, request);
      }
    }
    return 0;
  },
};

export const intentionGet: Command = {
  name: "intention get",
  usage: `
Usage: rollcall intention get [options] SOURCE DESTINATION
Usage: rollcall intention get [options] ID

  Prints an intention.

      $ rollcall intention get web db`,
  flags: requestFlags,
  async run(context) {
    using api = await createApiClient(context);
    const target = parseTarget(context.args);
    const found = await prefixErrors("Error reading the intention", readIntention(api, target));
    if (found === undefined) {
      const given = typeof target === "string" ? `ID "${target}"` : describeServices(target);
      throw new Failure(`Intention not found with ${given}`);
    }
    const intention = found.value();
    const { Description, Meta } = intention;
    const meta = sortedEntries(Meta ?? {});
    const rows = [
      ["Source:", intention.SourceName],
      ["Destination:", intention.DestinationName],
      ...(intention.Action === "" ? [] : [["Action:", intention.Action]]),
      ...(intention.ID === "" ? [] : [["ID:", intention.ID]]),
      ...(Description === "" ? [] : [["Description:", Description]]),
      ...meta.map(([key, value]) => [`Meta[${key}]:`, value]),
      ["Created At:", formatDate(intention.CreatedAt)],
    ];
    context.stdout(`${formatTable(rows)}\n`);
    if ((intention.Permissions ?? []).length > 0) {
      const { Permissions } = found.json();
      context.stdout(`Permissions:\n${JSON.stringify(Permissions, undefined, 2)}\n`);
    }
    return 0;
  },
};

/** The days of the week, starting with that of January 1, 1970. */
const WEEKDAYS = ["Thursday", "Friday", "Saturday", "Sunday", "Monday", "Tuesday", "Wednesday"];
const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const DAY_SECONDS = 86_400;

/** Returns a time in the format of RFC 850: `Monday, 23-Nov-26 13:22:48 UTC`. */
function formatDate({ unixSeconds }: Intention["CreatedAt"]): string {
  const [date = "", time] = formatTime(timeAt(unixSeconds * 1000))
    .slice(0, -1)
    .split("T");
  const [year = "", month, day] = date.split("-");
  const weekday = WEEKDAYS.at(Math.floor(unixSeconds / DAY_SECONDS) % WEEKDAYS.length);
  return `${weekday}, ${day}-${MONTHS[Number(month) - 1]}-${year.slice(-2)} ${time} UTC`;
}

export const intentionDelete: Command = {
  name: "intention delete",
  usage: `
Usage: rollcall intention delete [options] SOURCE DESTINATION
Usage: rollcall intention delete [options] ID

  Deletes an intention.

      $ rollcall intention delete web db`,
  flags: requestFlags,
  async run(context) {
    using api = await createApiClient(context);
    const target = parseTarget(context.args);
    const deleting =
      typeof target === "string"
        ? api.call("DELETE /v1/connect/intentions/:intention", { path: target })
        : api.call("DELETE /v1/connect/intentions/exact", { query: exactQuery(target) });
    await prefixErrors("Error deleting the intention", deleting);
    context.stdout("Intention deleted.\n");
    return 0;
  },
};

export const intentionList: Command = {
  name: "intention list",
  usage: `
Usage: rollcall intention list [options]

  Lists all intentions. When several match a connection, the one with the
  highest precedence wins. The exit code is 2 if there are no intentions.`,
  flags: requestFlags,
  async run(context) {
    using api = await createApiClient(context);
    const intentions = await prefixErrors(
      "Failed to retrieve the intentions list",
      listIntentions(api),
    );
    if (intentions.length === 0) throw new Failure("There are no intentions.", 2);
    const rows = intentions.map((intention) => {
      const { ID, DestinationName, Precedence } = intention;
      return [ID, sourceText(intention), intention.Action, DestinationName, String(Precedence)];
    });
    const head = ["ID", "Source", "Action", "Destination", "Precedence"];
    context.stdout(`${formatTable([head, ...rows])}\n`);
    return 0;
  },
};

export const intentionMatch: Command = {
  name: "intention match",
  usage: `
Usage: rollcall intention match [options] SERVICE

  Lists the intentions that apply to a service's inbound or outbound
  connections. The first one that matches a connection wins.

      $ rollcall intention match db
      $ rollcall intention match -source web`,
  flags: [
    ...requestFlags,
    flag("bool", "destination", "Match connections to the service. This is the default."),
    flag("bool", "source", "Match connections from the service."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const name = parseServiceName(args[0] ?? "");
    if (args.length !== 1) {
      throw new Failure("Error: command requires exactly one argument: src or dst");
    }
    if (flags.bool("source") && flags.bool("destination")) {
      throw new Failure("Error: only one of -source or -destination may be specified");
    }
    using api = await createApiClient(context);
    const by = flags.bool("source") ? "source" : "destination";
    const request = api.call("GET /v1/connect/intentions/match", { query: { by, name } });
    const matches = await prefixErrors("Error matching the connection", request);
    for (const intention of matches?.[name] ?? []) stdout(formatLines([describe(intention)]));
    return 0;
  },
};

/** The exit code for errors. 1 is a denied connection. */
const CHECK_FAILED = 2;

function failCheck(error: unknown): never {
  throw error instanceof Failure ? new Failure(error.message, CHECK_FAILED) : error;
}

/**
 * Returns lines that name the intention that decides about a connection. Works with servers of
 * Consul too.
 */
async function explain(api: ApiClient, { SourceName, DestinationName }: Services): Promise<string> {
  const query = { by: "destination", name: DestinationName };
  const matches = await api.call("GET /v1/connect/intentions/match", { query });
  const deciding = decidingIntention(matches?.[DestinationName] ?? [], SourceName, DestinationName);
  if (deciding === undefined) return "No intention matches, so the default policy applies.\n";
  const note = deciding.Permissions?.length
    ? "Its permissions apply to individual HTTP requests. Other connections are denied.\n"
    : "";
  return `Matched intention ${describe(deciding)} with precedence ${deciding.Precedence}.\n${note}`;
}

export const intentionCheck: Command = {
  name: "intention check",
  usage: `
Usage: rollcall intention check [options] SOURCE DESTINATION

  Checks whether one service is allowed to connect to another. The exit code is
  0 if the connection is allowed, 1 if it is denied and 2 on error.

      $ rollcall intention check web db`,
  flags: [
    ...requestFlags,
    flag(
      "bool",
      "explain",
      "Show which intention determined the result. Requires intentions:read on the destination.",
    ),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    if (args.length !== 2) {
      const text = "Error: command requires exactly two arguments: src and dst";
      throw new Failure(text, CHECK_FAILED);
    }
    const parsing = prefixErrors("Error", Promise.resolve(args).then(parseServices));
    const services = await parsing.catch(failCheck);
    using api = await createApiClient(context).catch(failCheck);
    const query = { ...exactQuery(services), "source-type": "consul" };
    const request = api.call("GET /v1/connect/intentions/check", { query });
    const checking = prefixErrors("Error checking the connection", request);
    const { Allowed } = await checking.catch(failCheck);
    stdout(`${Allowed ? "Allowed" : "Denied"}\n`);
    if (flags.bool("explain")) {
      const explaining = explain(api, services);
      stdout(await prefixErrors("Error matching the connection", explaining).catch(failCheck));
    }
    return Allowed ? 0 : 1;
  },
};
