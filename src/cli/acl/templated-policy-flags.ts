/**
 * The flags -templated-policy, -var and -templated-policy-file, and the file that the last one
 * names.
 */
import { refused } from "../../errors/index.ts";
import { parseHcl, toPlain, type Plain } from "../../encoding/hcl/index.ts";
import { refuseRepeatedKey } from "../../encoding/json/index.ts";
import { readUserText } from "../../limits/index.ts";
import type { AclTemplatedPolicy } from "../../model/index.ts";
import type { Disk } from "../../platform/index.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlag } from "../base/flags.ts";

export const variableFlag: CommandFlag = flag(
  "list",
  "var",
  "Variable for the templated policy, as NAME:VALUE. May be repeated.",
  { value: "name:value" },
);

const NAME = "templated-policy";
const FILE = "templated-policy-file";

const policyFlags = (prefix: string, note: string): readonly CommandFlag[] => [
  flag("text", `${prefix}${NAME}`, `Name of a templated policy, such as builtin/service.${note}`),
  flag(
    "text",
    `${prefix}${FILE}`,
    `HCL or JSON file containing templated policies and their variables.${note}`,
  ),
];

export const templatedPolicyFlags: readonly CommandFlag[] = [...policyFlags("", ""), variableFlag];
/** Flags that keep the existing templated policies. */
export const appendTemplatedPolicyFlags = policyFlags("append-", " Existing ones are kept.");
/** Flags that remove the existing templated policies. */
export const replaceTemplatedPolicyFlags = policyFlags("replace-", " Existing ones are removed.");

/** The flags that name a templated policy, to any of which -var can belong. */
const NAME_FLAGS = [NAME, `append-${NAME}`, `replace-${NAME}`];

/**
 * Reads the templated policies that the flags select.
 *
 * @param prefix `append-` or `replace-`, for the flags with these names
 */
export const readTemplatedPolicies = (
  context: CommandContext,
  prefix = "",
): Promise<readonly AclTemplatedPolicy[]> =>
  templatedPoliciesOf(context, `${prefix}${NAME}`, `${prefix}${FILE}`);

/**
 * Reads the templated policies from a flag with a name and a flag with a file.
 *
 * @throws {Failure} for an invalid file or variable
 */
export async function templatedPoliciesOf(
  { flags, platform }: CommandContext,
  nameFlag: string,
  fileFlag: string,
): Promise<readonly AclTemplatedPolicy[]> {
  const TemplateName = flags.text(nameFlag);
  const file = flags.text(fileFlag);
  if (TemplateName !== "" && file !== "") {
    throw new Failure(`Cannot specify both -${nameFlag} and -${fileFlag}`);
  }
  if (![nameFlag, ...NAME_FLAGS].some((name) => flags.text(name) !== "") && flags.has("var")) {
    throw new Failure(`Cannot use -var without -${nameFlag}`);
  }
  if (TemplateName !== "") {
    const TemplateVariables = readVariables(flags.list("var"), "var");
    return [{ TemplateName, TemplateVariables, Datacenters: null }];
  }
  if (file === "") return [];
  const reading = readTemplatedPolicyFile(file, platform.disk);
  return await prefixErrors(`Error reading templated policies from ${file}`, reading);
}

type Variables = AclTemplatedPolicy["TemplateVariables"];

/**
 * Reads variables as `name:web`.
 *
 * @throws {Failure} `Malformed -var argument: "x"`
 */
export function readVariables(texts: readonly string[], flagName: string): Variables {
  const pairs = texts.map((pair): readonly [string, string] => {
    const at = pair.indexOf(":");
    if (at < 0) throw new Failure(`Malformed -${flagName} argument: ${JSON.stringify(pair)}`);
    return [pair.slice(0, at), pair.slice(at + 1)];
  });
  return variablesOf(pairs);
}

/**
 * Returns the variables of a templated policy. The only one is `name`, which is accepted in any
 * letter case, as in Consul.
 */
function variablesOf(pairs: readonly (readonly [name: string, value: Plain])[]): Variables {
  let Name = "";
  for (const [name, value] of pairs) {
    if (name.toLowerCase() !== "name" || typeof value !== "string") {
      throw new Failure(`Unknown templated policy variable: ${name}`);
    }
    Name = value;
  }
  return { Name };
}

/**
 * Reads blocks such as
 *
 *     TemplatedPolicy "builtin/service" { Name = "web" }
 */
async function readTemplatedPolicyFile(
  path: string,
  disk: Disk,
): Promise<readonly AclTemplatedPolicy[]> {
  const text = await readUserText(disk, path);
  return entriesOf(toPlain(parseHcl(text, refuseRepeatedKey))).flatMap(([keyword, templates]) => {
    if (keyword !== "TemplatedPolicy") throw refused(`unknown block ${keyword}`);
    return entriesOf(templates).flatMap(([TemplateName, blocks]) =>
      (Array.isArray(blocks) ? (blocks as readonly Plain[]) : [blocks]).map((block) => ({
        TemplateName,
        TemplateVariables: variablesOf(entriesOf(block)),
        Datacenters: null,
      })),
    );
  });
}

/** Returns the entries of a map, or of a list of maps: repeated blocks are a list. */
function entriesOf(value: Plain): readonly (readonly [string, Plain])[] {
  if (Array.isArray(value)) return (value as readonly Plain[]).flatMap(entriesOf);
  if (typeof value === "object") return Object.entries(value ?? {});
  throw refused(`expected a block, not ${JSON.stringify(value)}`);
}
