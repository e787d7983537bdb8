/**
 * Runs the apps of examples/clients as docs/develop/clients.md shows them: without ACLs, with only
 * their policy, and in a cluster that then loses its servers. The shell of a page has no network,
 * so each test first downloads the packages of its app.
 *
 * @module-tag nightly
 */
import { cpSync, existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { parsePage, type Block } from "../docs/page-blocks.ts";
import { PageShell, SHELL_TAGS } from "../docs/page-shell.ts";
import { readGuide } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { createDirectory, run } from "../harness/index.ts";
import { ACL_FLAG, ROOT } from "./tool-policies.ts";

const PAGE = "develop/clients";
const EXAMPLES = fileURLToPath(new URL("../../../examples/clients", import.meta.url));
/** The first build downloads and compiles all packages. */
const TIMEOUT_MS = 10 * 60_000;
/** With only its simple compiler and collector, Java needs less time for a short run. */
const JAVA_FLAGS = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC";

interface Guide {
  /** The app's folder in examples/clients. */
  readonly name: string;
  /** The sections of the page that run the app. */
  readonly headings: readonly string[];
  /** The app's endpoints, whose responses must not change during an outage. */
  readonly routes: string;
  readonly tags: readonly string[];
  /**
   * Returns a script that runs with network access, in a directory with the files of the app. The
   * script downloads the packages, and prints the variables with which the shell of the page finds
   * them.
   */
  readonly download: (page: string) => string;
}

const GUIDES: readonly Guide[] = [
  {
    name: "spring",
    headings: ["Use Rollcall from Spring"],
    routes: "/greeting /instances /call",
    tags: ["mvn"],
    download: () => `
      export JAVA_TOOL_OPTIONS='${JAVA_FLAGS}'
      mvn --batch-mode --quiet package >&2
      echo "JAVA_TOOL_OPTIONS='$JAVA_TOOL_OPTIONS'"`,
  },
  {
    name: "go",
    headings: ["Use Rollcall from Go", "Try the service"],
    routes: "/greeting /instances",
    tags: ["go"],
    download: (page) => `
      export CGO_ENABLED=0 GOFLAGS='-buildvcs=false -trimpath'
      go mod init greeter && ${/go get \S+/.exec(page)?.[0]} && go build
      echo "CGO_ENABLED=0 GOFLAGS='$GOFLAGS' GOSUMDB=off GOCACHE=$(go env GOCACHE)"
      echo "GOMODCACHE=$(go env GOMODCACHE) GOPROXY=file://$(go env GOMODCACHE)/cache/download"`,
  },
  {
    name: "python",
    headings: ["Use Rollcall from Python", "Try the service"],
    routes: "/greeting /instances",
    tags: ["python3-venv"],
    download: (page) => `
      python3 -m pip download --quiet --dest wheels ${/py-consul==\S+/.exec(page)?.[0]} >&2
      echo "PIP_NO_INDEX=1 PIP_FIND_LINKS=$PWD/wheels"`,
  },
  {
    name: "node",
    headings: ["Use Rollcall from Node", "Try the service"],
    routes: "/greeting /instances /call",
    tags: [],
    // The shell is inside the repository, where Node finds the client.
    download: () => "",
  },
];

/** Downloads the packages of a guide, and returns the command that lets its shell use them. */
async function downloadPackages({ name, download }: Guide, page: string): Promise<Block> {
  const directory = createDirectory();
  cpSync(join(EXAMPLES, name), directory, { recursive: true });
  const script = `cd '${directory}'\n${download(page)}`;
  const { code, stdout, stderr } = await run(["bash", "-e", "-c", script]);
  expect(code, stderr).toBe(0);
  return prepare(`export ${stdout.replaceAll("\n", " ")}`);
}

/**
 * Returns the blocks of a page for an agent with ACLs. The commands have all permissions, and the
 * example only those of its policy.
 */
function withAcls(steps: string, aclBlocks: readonly Block[]): readonly Block[] {
  const [agent, ...others] = parsePage(
    steps
      .replace("$ rollcall agent -dev", `$& '${ACL_FLAG}'`)
      .replaceAll(/^\$ (?=.* &$)/gm, () => "$ CONSUL_HTTP_TOKEN=$(cat greeter.token) "),
  );
  if (agent === undefined) throw new Error("the page has no commands");
  return [agent, prepare(`export CONSUL_HTTP_TOKEN=${ROOT}`), ...aclBlocks, ...others];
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
function withOutages(steps: string, aclBlocks: readonly Block[], routes: string): readonly Block[] {
  const client = `agent -data-dir=client -bind=127.0.0.1 ${JOIN}`;
  const hasNoChanges = "cat changes && test ! -s changes";
  const listed = `curl -H "X-Consul-Token: ${ROOT}" 'localhost:8500/v1/health/service/greeter?passing'`;
  const isListed = `${listed} | jq -e 'map(.Service.Port) == [8082]'`;
  return [
    prepare(`${CLUSTER_FUNCTIONS}\nfor n in 2 3 4; do start_server $n; done`),
    ...withAcls(steps, aclBlocks).map((block) =>
      block.kind === "command"
        ? { ...block, command: block.command.replace("agent -dev", client) }
        : block,
    ),
    ...[
      isListed,
      `ROUTES='${routes}'; ask_app >before 2>&1; ! grep -E 'curl:|8081' before`,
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
  const steps = ["Start an agent", ...guide.headings]
    .map((heading) => `## ${readGuide(PAGE, heading)}`)
    .join("");
  // An app's own policy takes the place of the page's.
  const aclBlocks = parsePage(readGuide(PAGE, "With access control")).filter(
    (block) => block.kind !== "file" || !existsSync(join(EXAMPLES, guide.name, block.name)),
  );
  const copyApp = prepare(`cp -R examples/clients/${guide.name}/. .`);
  const options = { tags: [...SHELL_TAGS, ...guide.tags], timeout: TIMEOUT_MS };

  describe(`examples/clients/${guide.name}`, () => {
    test.for([
      ["without ACLs", () => parsePage(steps)],
      ["with only its policy", () => withAcls(steps, aclBlocks)],
      ["without a quorum, and without servers", () => withOutages(steps, aclBlocks, guide.routes)],
    ] as const)("works %s", options, async ([, blocks]) => {
      const packages = await downloadPackages(guide, steps);
      using shell = new PageShell();
      await shell.runBlocks([packages, copyApp, ...blocks()]);
      // The stopped instance has deregistered itself. A failed check alone would also hide it from
      // the lookups of the page.
      const registered = `curl -H 'X-Consul-Token: '$CONSUL_HTTP_TOKEN localhost:8500/v1/agent/services`;
      await shell.runBlocks([prepare(`${registered} | jq -e 'map(.Port) == [8082]'`)]);
    });
  });
}
