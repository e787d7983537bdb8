/**
 * Runs the guides for Spring, Go, Python and Node as their pages show them: once without ACLs, and
 * once with only the policy of the page. The shell of a page has no network, so each test first
 * downloads the packages of its guide.
 *
 * @module-tag nightly
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { parsePage, type Block } from "../docs/page-blocks.ts";
import { PageShell, SHELL_TAGS } from "../docs/page-shell.ts";
import { readGuide } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { createDirectory, run } from "../harness/index.ts";
import { ACL_FLAG, ROOT } from "./tool-policies.ts";

const ACL_HEADING = "With access control";
/** The first build downloads and compiles all packages. */
const TIMEOUT_MS = 10 * 60_000;
/** With only its simple compiler and collector, Java needs less time for a short run. */
const JAVA_FLAGS = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC";

interface Guide {
  readonly name: string;
  readonly tags: readonly string[];
  /**
   * Returns a script that runs with network access, in a directory with the files of the page. The
   * script downloads the packages, and prints the variables with which the shell of the page finds
   * them.
   */
  readonly download: (page: string) => string;
}

const GUIDES: readonly Guide[] = [
  {
    name: "spring",
    tags: ["mvn"],
    download: () => `
      export JAVA_TOOL_OPTIONS='${JAVA_FLAGS}'
      mvn --batch-mode --quiet package >&2
      echo "JAVA_TOOL_OPTIONS='$JAVA_TOOL_OPTIONS'"`,
  },
  {
    name: "go",
    tags: ["go"],
    download: (page) => `
      export CGO_ENABLED=0 GOFLAGS='-buildvcs=false -trimpath'
      go mod init greeter && ${/go get \S+/.exec(page)?.[0]} && go build
      echo "CGO_ENABLED=0 GOFLAGS='$GOFLAGS' GOSUMDB=off GOCACHE=$(go env GOCACHE)"
      echo "GOMODCACHE=$(go env GOMODCACHE) GOPROXY=file://$(go env GOMODCACHE)/cache/download"`,
  },
  {
    name: "python",
    tags: ["python3-venv"],
    download: (page) => `
      python3 -m pip download --quiet --dest wheels ${/py-consul==\S+/.exec(page)?.[0]} >&2
      echo "PIP_NO_INDEX=1 PIP_FIND_LINKS=$PWD/wheels"`,
  },
  // The shell is inside the repository, where Node finds the client.
  { name: "node", tags: [], download: () => "" },
];

/** Downloads the packages of a guide, and returns the command that lets its shell use them. */
async function downloadPackages({ download }: Guide, page: string): Promise<Block> {
  const directory = createDirectory();
  for (const block of parsePage(page)) {
    if (block.kind !== "file") continue;
    mkdirSync(dirname(join(directory, block.name)), { recursive: true });
    writeFileSync(join(directory, block.name), block.text);
  }
  const script = `cd '${directory}'\n${download(page)}`;
  const { code, stdout, stderr } = await run(["bash", "-e", "-c", script]);
  expect(code, stderr).toBe(0);
  return prepare(`export ${stdout.replaceAll("\n", " ")}`);
}

/**
 * Returns the blocks of a page for an agent with ACLs. The commands have all permissions, and the
 * example only those of its policy.
 */
function withAcls(steps: string, aclSection: string): readonly Block[] {
  const [agent, ...others] = parsePage(
    steps
      .replace("$ rollcall agent -dev", `$& '${ACL_FLAG}'`)
      .replaceAll(/^\$ (?=.* &$)/gm, () => "$ CONSUL_HTTP_TOKEN=$(cat greeter.token) "),
  );
  if (agent === undefined) throw new Error("the page has no commands");
  return [agent, prepare(`export CONSUL_HTTP_TOKEN=${ROOT}`), ...parsePage(aclSection), ...others];
}

for (const guide of GUIDES) {
  const page = readGuide(`develop/${guide.name}`);
  const aclSection = readGuide(`develop/${guide.name}`, ACL_HEADING);
  const steps = page.replace(`## ${aclSection}`, "");
  const options = { tags: [...SHELL_TAGS, ...guide.tags], timeout: TIMEOUT_MS };

  describe(`docs/develop/${guide.name}.md`, () => {
    test.for([
      ["without ACLs", () => parsePage(steps)],
      ["with only its policy", () => withAcls(steps, aclSection)],
    ] as const)("works %s", options, async ([, blocks]) => {
      const packages = await downloadPackages(guide, page);
      using shell = new PageShell();
      await shell.runBlocks([packages, ...blocks()]);
      // The stopped instance has deregistered itself. A failed check alone would also hide it from
      // the lookups of the page.
      const registered = `curl -H 'X-Consul-Token: '$CONSUL_HTTP_TOKEN localhost:8500/v1/agent/services`;
      await shell.runBlocks([prepare(`${registered} | jq -e 'map(.Port) == [8082]'`)]);
    });
  });
}
