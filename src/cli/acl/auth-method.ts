/**
 * `rollcall acl auth-method`: creates, reads, updates, lists and deletes auth methods, which verify
 * logins.
 */
import { MILLISECOND, formatDuration } from "../../encoding/go/index.ts";
import {
  AclAuthMethod,
  AclAuthMethodListStub,
  any,
  jsonDecoder,
  jsonEncoder,
  map,
} from "../../model/index.ts";
import {
  Failure,
  prefixErrors,
  readText,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag, type CommandFlag } from "../base/flags.ts";
import { unmarshalJson } from "../base/unmarshal-json.ts";
import {
  createDeleteCommand,
  createListCommand,
  createReadCommand,
  failWithHelp,
  requestFlags,
} from "./record-commands.ts";
import { defineKind, requireSelector, updateRecord, writeRecord } from "./record-kind.ts";
import {
  formatField,
  formatMetadata,
  indent,
  openAclApi,
  outputFlags,
  printRecord,
  toText,
} from "./record-output.ts";

type Config = AclAuthMethod["Config"];
const decodeConfig = jsonDecoder(map(any()), { unknown: "ignore" });
const configToJson = jsonEncoder(map(any()), "pretty");
const halfIndent = (json: string): string =>
  json.replace(/^ +/gm, (spaces) => spaces.slice(spaces.length / 2));

const LABEL_COLUMNS = 15;
const optionalField = (label: string, value: string, columns?: number): readonly string[] =>
  value === "" ? [] : [formatField(label, value, columns)];

const authMethodKind = defineKind({
  name: "auth method",
  list: (api, query) => api.call("GET /v1/acl/auth-methods", { query }),
  read: (api, path, query) => api.callIfFound("GET /v1/acl/auth-method/:method", { path, query }),
  readByName: (api, path, query) =>
    api.callIfFound("GET /v1/acl/auth-method/:method", { path, query }),
  create: (api, body) => api.call("PUT /v1/acl/auth-method", { body }),
  update: (api, path, body, query) =>
    api.call("PUT /v1/acl/auth-method/:method", { path, body, query }),
  remove: (api, path) => api.call("DELETE /v1/acl/auth-method/:method", { path }),
  schema: AclAuthMethod,
  entry: AclAuthMethodListStub,
  selectors: ["name"],
  missing: {
    read: "Must specify the -name parameter",
    update: "Cannot update an auth method without specifying the -name parameter",
    delete: "Must specify the -name parameter",
  },
  idOf: ({ Name }) => Name,
  format: (method, withMetadata) =>
    [
      formatField("Name", method.Name, LABEL_COLUMNS),
      formatField("Type", method.Type, LABEL_COLUMNS),
      ...optionalField("DisplayName", method.DisplayName, LABEL_COLUMNS),
      formatField("Description", method.Description, LABEL_COLUMNS),
      ...(method.MaxTokenTTL === 0
        ? []
        : [formatField("MaxTokenTTL", formatDuration(method.MaxTokenTTL), LABEL_COLUMNS)]),
      ...optionalField("TokenLocality", method.TokenLocality, LABEL_COLUMNS),
      ...(withMetadata ? formatMetadata(method, LABEL_COLUMNS) : []),
      "Config:",
      halfIndent(configToJson(method.Config)),
    ].join("\n"),
  formatList: (methods, withMetadata) =>
    toText(
      methods.flatMap((method) => [
        `${method.Name}:`,
        ...indent([
          formatField("Type", method.Type),
          ...optionalField("DisplayName", method.DisplayName),
          formatField("Description", method.Description),
          ...(withMetadata ? formatMetadata(method) : []),
        ]),
      ]),
    ),
});

const nameFlag = flag("text", "name", "Unique name of the auth method, used when logging in.");
const contentFlags: readonly CommandFlag[] = [
  flag(
    "text",
    "config",
    "Auth method configuration as JSON. Use @FILE to read it from a file, or - for standard " +
      "input.",
    { value: "json" },
  ),
  flag("text", "description", "Human-readable description of the auth method."),
  flag("text", "display-name", "Name to display in user interfaces."),
  flag(
    "text",
    "kubernetes-ca-cert",
    "CA certificate (PEM) for the Kubernetes API. Use @FILE to read it from a file. Only for -type=kubernetes.",
    { value: "pem" },
  ),
  flag("text", "kubernetes-host", "URL of the Kubernetes API. Only for -type=kubernetes.", {
    value: "url",
  }),
  flag(
    "text",
    "kubernetes-service-account-jwt",
    "JWT that the servers use to verify logins against the Kubernetes API. Only for " +
      "-type=kubernetes.",
    { value: "jwt" },
  ),
  flag("duration", "max-token-ttl", "How long issued tokens are valid. Default: unlimited.", {
    value: "1h",
  }),
  flag(
    "text",
    "token-locality",
    'Where the tokens are valid: "local" (this datacenter) or "global". Default: local.',
    { value: "local|global" },
  ),
];

/** Flags for settings of the type kubernetes, and the names of these settings. */
const KUBERNETES: readonly (readonly [flag: string, setting: string])[] = [
  ["kubernetes-host", "Host"],
  ["kubernetes-ca-cert", "CACert"],
  ["kubernetes-service-account-jwt", "ServiceAccountJWT"],
];

/** Returns the settings that the flags in KUBERNETES contain. */
async function readKubernetesConfig(context: CommandContext): Promise<Record<string, string>> {
  const config: Record<string, string> = {};
  for (const [name, setting] of KUBERNETES) {
    const value = context.flags.text(name);
    if (value === "") continue;
    config[setting] =
      name === "kubernetes-ca-cert"
        ? await readText(value, context, `Invalid '-${name}' value:`)
        : value;
  }
  return config;
}

const parseConfig = async (json: string): Promise<Config> => unmarshalJson(json, decodeConfig);

/**
 * Returns the settings in the flags.
 *
 * @param isPartial whether the flags may omit settings, because the auth method has them already
 */
async function readConfig(
  context: CommandContext,
  type: string,
  texts: { readonly conflict: string; readonly invalid: string },
  isPartial = false,
): Promise<Config> {
  const { flags } = context;
  if (flags.text("config") !== "") {
    if (KUBERNETES.some(([name]) => flags.text(name) !== "")) throw new Failure(texts.conflict);
    const prefix = "Error loading configuration file:";
    const json = await readText(flags.text("config"), context, prefix);
    return await prefixErrors(texts.invalid, parseConfig(json));
  }
  if (type !== "kubernetes") return null;
  const missing = KUBERNETES.find(([name]) => flags.text(name) === "");
  if (!isPartial && missing !== undefined) {
    throw new Failure(`Missing required '-${missing[0]}' flag`);
  }
  return await readKubernetesConfig(context);
}

export const aclAuthMethodCreate: Command = {
  name: "acl auth-method create",
  usage: `
Usage: rollcall acl auth-method create -name NAME -type TYPE [options]

  Creates an auth method. Its binding rules determine which permissions a login
  receives.

      $ rollcall acl auth-method create -name=ci -type=jwt -config=@jwt.json
      $ rollcall acl auth-method create -name=minikube -type=kubernetes \\
          -kubernetes-host=https://apiserver.example.com:8443 \\
          -kubernetes-ca-cert=@ca.pem -kubernetes-service-account-jwt=<jwt>`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    nameFlag,
    flag("text", "type", "Auth method type: jwt, kubernetes or oidc.", { value: "type" }),
    ...contentFlags,
  ],
  async run(context) {
    const { flags } = context;
    const missing = ["type", "name"].find((name) => flags.text(name) === "");
    if (missing !== undefined) {
      return failWithHelp(context, aclAuthMethodCreate, `Missing required '-${missing}' flag`);
    }
    const method = {
      ...newMethod(context),
      Type: flags.text("type"),
      Config: await readConfig(context, flags.text("type"), {
        conflict: "Cannot use command line arguments with '-config' flags",
        invalid: "Error parsing JSON configuration file",
      }),
    };
    using api = await openAclApi(context);
    const prefix = "Failed to create new auth method";
    printRecord(context, authMethodKind, await writeRecord(api, authMethodKind, method, prefix));
    return 0;
  },
};

const newMethod = ({ flags }: CommandContext): Omit<AclAuthMethod, "Type" | "Config"> => ({
  MaxTokenTTL: flags.durationMs("max-token-ttl") * MILLISECOND,
  Name: flags.text("name"),
  DisplayName: flags.text("display-name"),
  Description: flags.text("description"),
  TokenLocality: flags.text("token-locality"),
  CreateIndex: 0,
  ModifyIndex: 0,
});

export const aclAuthMethodUpdate: Command = {
  name: "acl auth-method update",
  usage: `
Usage: rollcall acl auth-method update -name NAME [options]

  Updates an auth method. Settings you omit keep their values unless you pass
  -no-merge.

      $ rollcall acl auth-method update -name=ci -max-token-ttl=10m`,
  flags: [
    ...requestFlags,
    ...outputFlags,
    nameFlag,
    ...contentFlags,
    flag("bool", "no-merge", "Replace all settings, clearing any that you omit."),
  ],
  async run(context) {
    const { flags } = context;
    requireSelector(authMethodKind, "update", context);
    using api = await openAclApi(context);
    const name = flags.text("name");
    const isMerged = !flags.bool("no-merge");
    const given = newMethod(context);
    const texts = {
      conflict: "Cannot use command line arguments with '-config' flag",
      invalid: "Error parsing JSON for auth method config",
    };
    let reading: Promise<Config> | undefined;
    const updated = await updateRecord(context, api, authMethodKind, {
      key: name,
      by: "name",
      readError: "Error when retrieving current auth method",
      writeError: `Error updating auth method "${name}"`,
      async change(current) {
        const Config = await (reading ??= readConfig(context, current.Type, texts, isMerged));
        if (!isMerged) return { ...given, Type: current.Type, Config };
        const merged = Config === null ? current.Config : { ...current.Config, ...Config };
        return {
          ...current,
          MaxTokenTTL: given.MaxTokenTTL || current.MaxTokenTTL,
          DisplayName: given.DisplayName || current.DisplayName,
          Description: given.Description || current.Description,
          TokenLocality: given.TokenLocality || current.TokenLocality,
          Config: flags.text("config") === "" ? merged : Config,
        };
      },
    });
    printRecord(context, authMethodKind, updated);
    return 0;
  },
};

export const aclAuthMethodRead = createReadCommand(authMethodKind, {
  name: "acl auth-method read",
  usage: `
Usage: rollcall acl auth-method read -name NAME [options]

  Prints an auth method and its configuration.`,
  flags: [nameFlag],
});

export const aclAuthMethodList = createListCommand(authMethodKind, {
  name: "acl auth-method list",
  usage: `
Usage: rollcall acl auth-method list [options]

  Lists auth methods without their configuration.`,
  flags: [],
});

export const aclAuthMethodDelete = createDeleteCommand(authMethodKind, {
  name: "acl auth-method delete",
  usage: `
Usage: rollcall acl auth-method delete -name NAME [options]

  Deletes an auth method, its binding rules and all tokens it issued.`,
  flags: [nameFlag],
});
