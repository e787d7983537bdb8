/** `rollcall intention`: manages intentions, which define the services that may connect to each other. */
import {
  decidingIntention,
  parseServiceName,
  toLocalIntention,
} from "../connect/intentions/index.ts";
import { refused } from "../errors/index.ts";
import {
  bool,
  bytes,
  formatTime,
  Intention,
  jsonDecoder,
  jsonEncoder,
  LegacyIntention,
  list,
  map,
  struct,
  text,
  timeAt,
  ZERO_INTENTION,
} from "../model/index.ts";
import { createApiClient, type ApiClient } from "./api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "./client-flags.ts";
import {
  Failure,
  prefixErrors,
  readNamedFile,
  type Command,
  type CommandContext,
} from "./command.ts";
import { flag, type CommandFlag } from "./flags.ts";
import { formatTable } from "./table.ts";

const PATH = "/v1/connect/intentions";
const requestFlags: readonly CommandFlag[] = [...clientFlags, ...serverFlags, ...scopeFlags];

/** Clients always send the hash. */
const encodeIntention = jsonEncoder(
  struct("Intention", { ...LegacyIntention.properties, Action: text(), Hash: bytes() }),
);
const decodeIntention = jsonDecoder(Intention, { unknown: "ignore" });
const decodeFile = jsonDecoder(Intention, { unknown: "ignore" });
const decodeIntentions = jsonDecoder(list(Intention), { unknown: "ignore" });
const decodeMatches = jsonDecoder(map(list(Intention)), { unknown: "ignore" });
const decodeCheck = jsonDecoder(struct("Check", { Allowed: bool() }), { unknown: "ignore" });

const decisionOf = ({ Action, Permissions }: Intention): string => {
  const count = Permissions?.length ?? 0;
  return count === 0 ? Action : `${count} permission${count === 1 ? "" : "s"}`;
};
const sourceText = ({ SourcePeer, SourceName }: Intention): string =>
  SourcePeer === "" ? SourceName : `peer:${SourcePeer}/${SourceName}`;
const describe = (intention: Intention): string =>
  `${sourceText(intention)} => ${intention.DestinationName} (${decisionOf(intention)})`;

const listIntentions = async (api: ApiClient): Promise<readonly Intention[]> =>
  decodeIntentions(await api.fetch("GET", PATH)) ?? [];

type Services = Pick<Intention, "SourceName" | "DestinationName">;

/** @throws {RollcallError} if a service is not local */
const parseServices = ([source = "", destination = ""]: readonly string[]): Services => ({
  SourceName: parseServiceName(source),
  DestinationName: parseServiceName(destination),
});

async function findIntention(
  api: ApiClient,
  { SourceName, DestinationName }: Services,
): Promise<Intention | undefined> {
  const all = await listIntentions(api);
  return all.find(
    (other) => sourceText(other) === SourceName && other.DestinationName === DestinationName,
  );
}

/** The path and the query of one intention. Agents of Consul 1.8 know only IDs. */
const addressOf = ({ ID, SourceName, DestinationName }: Intention) =>
  ID === ""
    ? ({
        path: `${PATH}/exact`,
        query: [
          ["source", SourceName],
          ["destination", DestinationName],
        ],
      } as const)
    : { path: `${PATH}/${ID}`, query: [] };

/** Returns the intention that the arguments denote: an ID, or source and destination. @throws {Failure} */
async function addressFrom(args: readonly string[], api: ApiClient) {
  if (args.length === 0 || args.length > 2) {
    throw new Failure("Error: command requires exactly 1 or 2 arguments");
  }
  if (args.length === 1) return { path: `${PATH}/${args[0] ?? ""}`, query: [] };
  const { SourceName, DestinationName } = parseServices(args);
  const found = await prefixErrors("Error", findIntention(api, { SourceName, DestinationName }));
  if (found !== undefined) return addressOf(found);
  const services = `source "${SourceName}" and destination "${DestinationName}"`;
  throw new Failure(`Error: Intention with ${services} not found.`);
}

/** Returns the intentions that the command line defines. @throws {Failure} */
async function newIntentions(context: CommandContext): Promise<readonly Intention[]> {
  const { args, flags } = context;
  if (flags.bool("allow") && flags.bool("deny")) {
    throw new Failure("Only one of -allow or -deny may be specified.");
  }
  if (flags.bool("file")) {
    const read = async (path: string): Promise<Intention> => {
      const file = path === "-" ? context.readStdin() : readNamedFile(path, context.platform.disk);
      return toLocalIntention(decodeFile(Buffer.from(await file).toString("utf8")));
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

  Allows or denies connections from a service to another one; "*" is all
  services.

      $ rollcall intention create web db
      $ rollcall intention create -deny '*' db

  Files contain an intention as JSON; "-" is standard input.`,
  flags: [
    ...requestFlags,
    flag("bool", "allow", "Allow connections. This is the default."),
    flag("bool", "deny", "Deny connections."),
    flag("bool", "file", "The arguments are files with intentions."),
    flag("pairs", "meta", "Metadata, as key=value. May be repeated."),
    flag("bool", "replace", "Replace an intention with the same source and destination."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const intentions = await newIntentions(context);
    using api = await createApiClient(context);
    for (const intention of intentions) {
      const services = `source "${intention.SourceName}" and destination "${intention.DestinationName}"`;
      const old = flags.bool("replace")
        ? await prefixErrors(
            `Error looking up intention for replacement with ${services}`,
            findIntention(api, intention),
          )
        : undefined;
      if (old === undefined) {
        const body = `${encodeIntention(intention)}\n`;
        const request = api.fetch("POST", PATH, { body });
        await prefixErrors(`Error creating intention "${describe(intention)}"`, request);
        stdout(`Created: ${describe(intention)}\n`);
      } else {
        const body = `${encodeIntention({ ...intention, ID: old.ID })}\n`;
        const { path, query } = addressOf(old);
        const request = api.fetch("PUT", path, { body, query });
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
    const address = await addressFrom(context.args, api);
    const read = async (): Promise<Intention> => {
      const { status, body } = await api.send({ method: "GET", ...address });
      if (status !== 200) throw refused(`Unexpected response ${status}: ${body}`);
      return decodeIntention(body);
    };
    const intention = await prefixErrors("Error reading the intention", read());
    const { Description, Meta } = intention;
    const meta = Object.entries(Meta ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
    const rows = [
      ["Source:", intention.SourceName],
      ["Destination:", intention.DestinationName],
      ["Action:", decisionOf(intention)],
      ...(intention.ID === "" ? [] : [["ID:", intention.ID]]),
      ...(Description === "" ? [] : [["Description:", Description]]),
      ...meta.map(([key, value]) => [`Meta[${key}]:`, value]),
      ["Created At:", formatDate(intention.CreatedAt)],
    ];
    context.stdout(`${formatTable(rows)}\n`);
    return 0;
  },
};

/** From the day 0 of Unix time. */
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
    const { path, query } = await addressFrom(context.args, api);
    await prefixErrors("Error reading the intention", api.fetch("DELETE", path, { query }));
    context.stdout("Intention deleted.\n");
    return 0;
  },
};

export const intentionList: Command = {
  name: "intention list",
  usage: `
Usage: rollcall intention list [options]

  Lists all intentions. Of several that apply to a connection, the one with the
  highest precedence decides.`,
  flags: requestFlags,
  async run(context) {
    using api = await createApiClient(context);
    const intentions = await prefixErrors(
      "Failed to retrieve the intentions list",
      listIntentions(api),
    );
    if (intentions.length === 0) {
      context.stderr("There are no intentions.\n");
      return 0;
    }
    const rows = intentions.map((intention) => {
      const { ID, DestinationName, Precedence } = intention;
      return [
        ID,
        sourceText(intention),
        decisionOf(intention),
        DestinationName,
        String(Precedence),
      ];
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

  Prints the intentions that apply to connections to a service, or from it. The
  first one that matches a connection decides.

      $ rollcall intention match db
      $ rollcall intention match -source web`,
  flags: [
    ...requestFlags,
    flag("bool", "destination", "The service receives the connections. This is the default."),
    flag("bool", "source", "The service opens the connections."),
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
    const request = api.fetch("GET", `${PATH}/match`, {
      query: [
        ["by", by],
        ["name", name],
      ],
    });
    const matches = await prefixErrors(
      "Error matching the connection",
      request.then(decodeMatches),
    );
    for (const intention of matches?.[name] ?? []) stdout(`${describe(intention)}\n`);
    return 0;
  },
};

/** The exit code for errors. 1 is a denied connection. */
const CHECK_FAILED = 2;

function failCheck(error: unknown): never {
  throw error instanceof Failure ? new Failure(error.message, CHECK_FAILED) : error;
}

/** Returns lines that name the intention that decides about a connection. Works with servers of Consul too. */
async function explain(api: ApiClient, { SourceName, DestinationName }: Services): Promise<string> {
  const query = [
    ["by", "destination"],
    ["name", DestinationName],
  ] as const;
  const matches = decodeMatches(await api.fetch("GET", `${PATH}/match`, { query }));
  const deciding = decidingIntention(matches?.[DestinationName] ?? [], SourceName, DestinationName);
  if (deciding === undefined) return "No intention matches, so the default policy decides.\n";
  const note = deciding.Permissions?.length
    ? "Its permissions decide about single HTTP requests. Other connections are denied.\n"
    : "";
  return `The intention ${describe(deciding)} decides, with precedence ${deciding.Precedence}.\n${note}`;
}

export const intentionCheck: Command = {
  name: "intention check",
  usage: `
Usage: rollcall intention check [options] SOURCE DESTINATION

  Prints whether a service may connect to another one. The exit code is 0 if it
  may, 1 if not, and 2 after an error.

      $ rollcall intention check web db`,
  flags: [
    ...requestFlags,
    flag(
      "bool",
      "explain",
      "Also print the intention that decides. Needs intentions:read for the destination.",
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
    using api = await createApiClient(context);
    const query = [
      ["destination", services.DestinationName],
      ["source", services.SourceName],
      ["source-type", "consul"],
    ] as const;
    const request = api.fetch("GET", `${PATH}/check`, { query }).then(decodeCheck);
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
