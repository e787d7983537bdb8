/**
 * `rollcall acl templated-policy`: lists, reads and previews the policies that Consul has for
 * common purposes.
 */
import {
  jsonEncoder,
  map,
  struct,
  text,
  type AclPolicy,
  type AclTemplatedPolicy,
} from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { policyKind } from "./policy-kind.ts";
import { requestFlags } from "./record-commands.ts";
import { formatFlag, isJson, openAclApi, printRecord, toText } from "./record-output.ts";
import { templatedPoliciesOf, variableFlag } from "./templated-policy-flags.ts";

/** The fields that -format=json prints. */
const Template = struct("ACLTemplatedPolicyResponse", {
  TemplateName: text(),
  Schema: text(),
  Template: text(),
});
const toJson = jsonEncoder(Template, "pretty");
const mapToJson = jsonEncoder(map(Template), "pretty");

const metaFlag = flag("bool", "meta", "Include the template and the schema for its variables.");
const nameFlag = flag("text", "name", "Name of the templated policy, such as builtin/service.");

export const aclTemplatedPolicyList: Command = {
  name: "acl templated-policy list",
  usage: `
Usage: rollcall acl templated-policy list [options]

  Lists the available templated policies by name.`,
  flags: [...requestFlags, formatFlag],
  async run(context) {
    using api = await openAclApi(context);
    const request = api.call("GET /v1/acl/templated-policies");
    const templates = await prefixErrors("Failed to retrieve the templated policies list", request);
    const names = Object.keys(templates ?? {}).toSorted();
    context.stdout(isJson(context.flags) ? `${mapToJson(templates)}\n` : toText(names));
    return 0;
  },
};

export const aclTemplatedPolicyRead: Command = {
  name: "acl templated-policy read",
  usage: `
Usage: rollcall acl templated-policy read -name NAME [options]

  Prints a templated policy's variables.

      $ rollcall acl templated-policy read -name=builtin/service`,
  flags: [...requestFlags, formatFlag, nameFlag, metaFlag],
  async run(context) {
    const name = context.flags.text("name");
    if (name === "") throw new Failure("Must specify the -name parameter");
    using api = await openAclApi(context);
    const request = api.call("GET /v1/acl/templated-policy/name/:name", { path: name });
    const template = await prefixErrors(`Error reading templated policy "${name}"`, request);
    const raw = ["Schema:", template.Schema, "", "Raw Template:", template.Template];
    const lines = [...describe(template), ...(context.flags.bool("meta") ? raw : [])];
    context.stdout(isJson(context.flags) ? `${toJson(template)}\n` : toText(lines));
    return 0;
  },
};

/** Describes the variables of a template: none if it has no schema, otherwise only `name`. */
function describe({ TemplateName, Schema }: { TemplateName: string; Schema: string }) {
  const usage = `\trollcall acl token create -templated-policy ${TemplateName}`;
  const subject = TemplateName.replace(/^.*\//, "").replaceAll("-", " ");
  const variables =
    Schema === ""
      ? ["Input variables: None", "Example usage:", usage]
      : [
          "Input variables:",
          `\tName: String - Required - The name of the ${subject}.`,
          "Example usage:",
          `${usage} -var name:api`,
        ];
  return [`Name:            ${TemplateName}`, ...variables];
}

export const aclTemplatedPolicyPreview: Command = {
  name: "acl templated-policy preview",
  usage: `
Usage: rollcall acl templated-policy preview [options]

  Renders a templated policy to show the rules that a token would receive.

      $ rollcall acl templated-policy preview -name=builtin/service -var=name:web`,
  flags: [
    ...requestFlags,
    formatFlag,
    nameFlag,
    variableFlag,
    flag("text", "file", "HCL or JSON file containing templated policies and their variables."),
  ],
  async run(context) {
    const templates = await templatedPoliciesOf(context, "name", "file");
    if (templates.length === 0) {
      throw new Failure("Must specify either the -name or -file parameters");
    }
    using api = await openAclApi(context);
    for (const template of templates) {
      printRecord(context, policyKind, await preview(api, template));
    }
    return 0;
  },
};

const encodeVariables = jsonEncoder(struct("ACLTemplatedPolicyVariables", { Name: text() }));

async function preview(
  api: ApiClient,
  { TemplateName, TemplateVariables }: AclTemplatedPolicy,
): Promise<AclPolicy> {
  const body = `${encodeVariables(TemplateVariables)}\n`;
  const request = api.call("POST /v1/acl/templated-policy/preview/:name", {
    path: TemplateName,
    body,
  });
  return await prefixErrors(`Failed to generate the templated policy preview`, request);
}
