/**
 * `rollcall config`: writes, prints, lists and deletes config entries, the cluster-wide settings of
 * the service mesh.
 */
import { decodeConfigEntry } from "../mesh/config-entries/index.ts";
import { parseHcl, toJsonValue } from "../encoding/hcl/index.ts";
import { refused } from "../errors/index.ts";
import {
  ENTRY_JSON,
  jsonEncoder,
  type FieldSchema,
  type ConfigEntry,
  type ConfigEntryKind,
  type TSchema,
} from "../model/index.ts";
import { createApiClient } from "./api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "./base/client-flags.ts";
import {
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
  readInputText,
} from "./base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "./base/flags.ts";
import { unmarshalJson } from "./base/unmarshal-json.ts";
import { formatLines } from "./output/lines.ts";

const commonFlags: readonly CommandFlag[] = [...clientFlags, ...serverFlags, ...scopeFlags];
const kindFlag = flag("text", "kind", "Kind of config entry, such as service-defaults.");
const nameFlag = flag("text", "name", "Name of the config entry.");

function requireFlag(flags: CommandFlags, name: "kind" | "name"): string {
  const value = flags.text(name);
  if (value === "") throw new Failure(`Must specify the -${name} parameter`);
  return value;
}

/** HCL would merge two entries in one file into an entry that differs from both. */
function refuseSecondValue(key: string): never {
  const hint = /^(?:kind|name)$/i.test(key) ? ". A file can hold only one config entry" : "";
  throw refused(`the key ${JSON.stringify(key)} appears twice${hint}`);
}

/**
 * Reads a config entry in HCL or JSON from a file, or from standard input for `-`.
 *
 * @throws {Failure}
 */
async function readEntry(path: string, context: CommandContext): Promise<ConfigEntry> {
  const reading = readInputText(path, context);
  const source = await prefixErrors("Failed to load data: Failed to read file", reading);
  const decoding = async (): Promise<ConfigEntry> => {
    if (source.trimStart().startsWith("{")) return unmarshalJson(source, decodeConfigEntry);
    return decodeConfigEntry(toJsonValue(parseHcl(source, refuseSecondValue)));
  };
  return await prefixErrors("Failed to decode config entry input", decoding());
}

/** Kinds with only one entry. That of `mesh` has no name in files and responses. */
const FIXED_NAMES: Readonly<Record<string, string>> = { mesh: "mesh", "proxy-defaults": "global" };
const nameOf = ({ Kind, Name }: Pick<ConfigEntry, "Kind" | "Name">): string =>
  FIXED_NAMES[Kind] ?? Name;

/** Returns an entry as JSON, without the empty fields that an earlier version may not know. */
function encodeEntry(entry: ConfigEntry): string {
  const schema = ENTRY_JSON[entry.Kind as ConfigEntryKind] as FieldSchema;
  const fields = Object.entries(schema.properties ?? {}).map(
    ([name, field]) => [name, { ...field, "x-omitzero": field["x-extra"] }] as const,
  );
  return jsonEncoder<TSchema>({ ...schema, properties: Object.fromEntries(fields) })(entry);
}

export const configWrite: Command = {
  name: "config write",
  usage: `
Usage: rollcall config write [options] FILE

  Creates or replaces a config entry from an HCL or JSON file. Use "-" to read
  from standard input.

      $ rollcall config write web.hcl`,
  flags: [
    ...commonFlags,
    flag("bool", "cas", "Write only if the entry's ModifyIndex equals -modify-index."),
    flag(
      "uint",
      "modify-index",
      "Expected ModifyIndex, for -cas. Use 0 to write only if the entry doesn't exist.",
    ),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const [path = ""] = args;
    if (args.length !== 1) {
      throw new Failure(
        "Must provide exactly one positional argument to specify the config entry to write",
      );
    }
    if (!flags.bool("cas") && flags.uint("modify-index") !== 0n) {
      throw new Failure("Cannot specify -modify-index without -cas");
    }
    const entry = await readEntry(path, context);
    const title = `${entry.Kind}/${nameOf(entry)}`;
    using api = await createApiClient(context);
    const request = api.call("PUT /v1/config", {
      query: { cas: flags.bool("cas") ? flags.uint("modify-index") : undefined },
      body: `${encodeEntry(entry)}\n`,
    });
    const isWritten = await prefixErrors(`Error writing config entry ${title}`, request);
    if (!isWritten) throw new Failure(`Config entry not updated: ${title}`);
    stdout(`Config entry written: ${title}\n`);
    return 0;
  },
};

export const configRead: Command = {
  name: "config read",
  usage: `
Usage: rollcall config read [options] -kind KIND -name NAME

  Prints a config entry as JSON.

      $ rollcall config read -kind=proxy-defaults -name=global`,
  flags: [...commonFlags, kindFlag, nameFlag],
  async run(context) {
    const { flags, stdout } = context;
    const [kind, name] = [requireFlag(flags, "kind"), requireFlag(flags, "name")];
    using api = await createApiClient(context);
    // Not decoded by a schema: servers of later versions have more kinds and fields.
    const request = api
      .request("GET /v1/config/:kindAndName", { path: `${kind}/${name}` })
      .then((response) => response.json());
    const entry = await prefixErrors(`Error reading config entry ${kind}/${name}`, request);
    const fields = { ...entry, Hash: undefined };
    stdout(`${JSON.stringify(fields, undefined, 4)}\n`);
    return 0;
  },
};

export const configList: Command = {
  name: "config list",
  usage: `
Usage: rollcall config list [options] -kind KIND

  Lists the names of all config entries of the given kind.

      $ rollcall config list -kind=service-defaults`,
  flags: [
    ...commonFlags,
    kindFlag,
    flag(
      "text",
      "filter",
      "Filter expression that the entries must match. Only for service-defaults.",
    ),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const kind = requireFlag(flags, "kind");
    const query = { filter: flags.has("filter") ? flags.text("filter") : undefined };
    using api = await createApiClient(context);
    const entries = await prefixErrors(
      `Error listing config entries for kind "${kind}"`,
      api.call("GET /v1/config/:kind", { path: kind, query }),
    );
    for (const { Name } of entries ?? []) stdout(formatLines([nameOf({ Kind: kind, Name })]));
    return 0;
  },
};

export const configDelete: Command = {
  name: "config delete",
  usage: `
Usage: rollcall config delete [options] -kind KIND -name NAME

  Deletes a config entry. Specify its kind and name, or pass the file that
  defines it.

      $ rollcall config delete -kind=service-defaults -name=web
      $ rollcall config delete -filename=web.hcl`,
  flags: [
    ...commonFlags,
    kindFlag,
    nameFlag,
    flag("text", "filename", "HCL or JSON file containing the config entry to delete.", {
      value: "file",
    }),
    flag("bool", "cas", "Delete only if the entry's ModifyIndex equals -modify-index."),
    flag("uint", "modify-index", "Expected ModifyIndex, for -cas."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const isConditional = flags.bool("cas");
    const index = flags.uint("modify-index");
    if (isConditional && index === 0n) {
      throw new Failure("Must specify a -modify-index greater than 0 with -cas");
    }
    if (!isConditional && index !== 0n) {
      throw new Failure("Cannot specify -modify-index without -cas");
    }
    const file = flags.text("filename");
    const isNamed = flags.text("kind") !== "" || flags.text("name") !== "";
    if (file !== "" && isNamed) throw new Failure("filename can't be used with kind or name");
    if (file === "" && !isNamed) throw new Failure("Must specify the -kind or -filename parameter");
    const entry = isNamed ? undefined : await readEntry(file, context);
    const title =
      entry === undefined
        ? `${requireFlag(flags, "kind")}/${requireFlag(flags, "name")}`
        : `${entry.Kind}/${nameOf(entry)}`;
    using api = await createApiClient(context);
    const request = api.call("DELETE /v1/config/:kindAndName", {
      path: title,
      query: { cas: isConditional ? index : undefined },
    });
    const isDeleted = await prefixErrors(`Error deleting config entry ${title}`, request);
    if (isDeleted === false) throw new Failure(`Config entry not deleted: ${title}`);
    stdout(`Config entry deleted: ${title}\n`);
    return 0;
  },
};
