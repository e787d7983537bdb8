/**
 * Runs the guides for Spring, Go, Python and Node as their pages show them: without ACLs, with only
 * the policy of the page, and in a cluster that then loses its servers. The shell of a page has no
 * network, so each test first downloads the packages of its guide.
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

// oxlint-disable-next-line clusters/use-the-starter -- the agents run in the network of the page
const [BOOTSTRAP, JOIN] = ["-bootstrap-expect=3", "-retry-join=127.0.0.2"];

/**
 * Shell functions for a cluster. The servers are no jobs of the shell, so the page's `%1` still
 * means its first instance.
 */
const CLUSTER_FUNCTIONS = `
start_server() {
  (rollcall agent -server ${BOOTSTRAP} -node=s$1 -data-dir=s$1 -pid-file=s$1.pid \\
    -bind=127.0.0.$1 -client=127.0.0.$1 ${JOIN} '${ACL_FLAG}' >>s$1.log 2>&1 &)
}
ask_app() {
  for route in $ROUTES; do curl --fail --max-time 5 localhost:8082$route; done
  curl -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" localhost:8500/v1/agent/checks | jq 'map(.Status)'
}
record_changes_for() {
  local end=$((SECONDS + $1))
  while ((SECONDS < end)); do ask_app 2>&1 | diff before - >>changes; sleep 1; done
}`;
/** Exceeds the caches of the guides, their TTL checks, and the 7 s wait for a leader. */
const OUTAGE_S = 25;

/** Returns the blocks of a page for a client agent with three servers, followed by their outage. */
function withOutages(steps: string, aclSection: string): readonly Block[] {
  const client = `agent -data-dir=client -bind=127.0.0.1 ${JOIN}`;
  const routes = ["/greeting", "/instances", "/call"].filter((route) => steps.includes(route));
  const hasNoChanges = "cat changes && test ! -s changes";
  const listed = `curl -H "X-Consul-Token: ${ROOT}" 'localhost:8500/v1/health/service/greeter?passing'`;
  const isListed = `${listed} | jq -e 'map(.Service.Port) == [8082]'`;
  return [
    prepare(`${CLUSTER_FUNCTIONS}\nfor n in 2 3 4; do start_server $n; done`),
    ...withAcls(steps, aclSection).map((block) =>
      block.kind === "command"
        ? { ...block, command: block.command.replace("agent -dev", client) }
        : block,
    ),
    ...[
      isListed,
      `ROUTES='${routes.join(" ")}'; ask_app >before 2>&1; ! grep -E 'curl:|8081' before`,
      `kill -9 $(cat s3.pid) $(cat s4.pid) && record_changes_for ${OUTAGE_S}`,
      hasNoChanges,
      `kill -9 $(cat s2.pid) && record_changes_for ${OUTAGE_S}`,
      hasNoChanges,
      "for n in 2 3 4; do start_server $n; done",
      isListed,
      "record_changes_for 5",
      hasNoChanges,
    ].map(prepare),
  ];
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
      ["without a quorum, and without servers", () => withOutages(steps, aclSection)],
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
