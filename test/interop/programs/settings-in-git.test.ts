/**
 * Runs the sections of docs/kv/settings-in-git.md that need Spring or OpenTofu.
 * test/interop/docs/docs-examples.test.ts runs the others.
 *
 * @module-tag nightly
 */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { blocksOf } from "../docs/page-blocks.ts";
import { PageShell, SHELL_TAGS } from "../docs/page-shell.ts";
import { readGuide } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { createDirectory, findProgram, run } from "../harness/index.ts";
import { ACL_FLAG, ROOT } from "./tool-policies.ts";

const GUIDE = "kv/settings-in-git";
/** The first build downloads all packages. */
const BUILD_TIMEOUT_MS = 10 * 60_000;
/** With only its simple compiler and collector, Java needs less time for a short run. */
const JAVA_OPTIONS = "export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'";

/** Builds the project of the guide to Spring, and returns its directory `target`. */
async function buildGreeter(): Promise<string> {
  const directory = createDirectory();
  const example = new URL("../../../examples/clients/spring", import.meta.url);
  cpSync(example, directory, { recursive: true });

  const script = `cd '${directory}'; ${JAVA_OPTIONS}; mvn --batch-mode --quiet package`;
  const { code, stdout } = await run(["bash", "-e", "-c", script]);
  expect(code, stdout).toBe(0);
  return join(directory, "target");
}

test(
  "Spring reloads a synced YAML file, first on the canary, and again after an undo",
  { tags: [...SHELL_TAGS, "mvn"], timeout: BUILD_TIMEOUT_MS },
  async () => {
    const [steps = ""] = readGuide(GUIDE).split("## Policies and config entries");
    const target = await buildGreeter();
    const waitFor = (greeting: string) =>
      prepare(`curl localhost:8082/greeting | grep '^${greeting} '`);

    using shell = new PageShell();
    await shell.runBlocks([prepare(`${JAVA_OPTIONS}; ln -s '${target}' .`), ...blocksOf(steps)]);
    await shell.runBlocks([
      prepare("echo 'greeting: Hola' >config/greeter,canary/data"),
      prepare("sh settings.sh publish >publish.log"),
      waitFor("Hola"),
      prepare("echo yes | $(sed -n 's/^To revert: //p' publish.log)"),
      waitFor("Ciao"),
    ]);
  },
);

test(
  "OpenTofu creates, changes and deletes a policy and a config entry with the token of the guide",
  { tags: [...SHELL_TAGS, "tofu", "terraform-provider-consul"] },
  async () => {
    const blocks = blocksOf(readGuide(GUIDE, "Policies and config entries"));
    // OpenTofu looks into this directory before it asks its registry.
    const architecture = process.arch === "x64" ? "amd64" : process.arch;
    const plugins = `~/.terraform.d/plugins/registry.opentofu.org/hashicorp/consul/2.23.0/linux_${architecture}`;
    const readEntry = "rollcall config read -kind=service-defaults -name=greeter";

    using shell = new PageShell();
    await shell.runBlocks([
      ...blocks.filter(({ kind }) => kind === "file"),
      prepare("unset TF_CLI_CONFIG_FILE"),
      prepare(`mkdir -p ${plugins} && cp '${findProgram("terraform-provider-consul")}' ${plugins}`),
      prepare(`rollcall agent -dev '${ACL_FLAG}' >agent.log &`),
      prepare(`rollcall acl policy create -token=${ROOT} -name=tofu -rules=@tofu-policy.hcl`),
      prepare(`rollcall acl token create -token=${ROOT} -policy-name=tofu -format=json >token`),
      prepare("export CONSUL_HTTP_TOKEN=$(jq -r .SecretID token)"),
      ...blocks,
      prepare(`sed -i 's/"http"/"grpc"/; s/"read"/"write"/' main.tf && tofu apply -auto-approve`),
      prepare(`${readEntry} | grep grpc && rollcall acl policy read -name=greeter | grep write`),
      prepare("tofu destroy -auto-approve"),
      prepare(`! ${readEntry} && ! rollcall acl policy read -name=greeter`),
    ]);
  },
);
