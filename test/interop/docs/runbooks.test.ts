/**
 * Runs the commands of docs/runbooks on clusters of `rollcall secure init`, with three servers and
 * a client agent. Each command has only the permissions that the manual lists. runbook-machines.sh
 * stands in for ssh and systemd, so ../platforms/cluster-life.test.ts runs the steps that push.
 *
 * @module-tag nightly
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { installAndStart } from "./namespace-machines.ts";
import { blocksOf, parsePage, type Block } from "./page-blocks.ts";
import { PageShell, SHELL_TAGS } from "./page-shell.ts";
import { ALL_RULES, rulesFor } from "./permissions.ts";
import { readGuide } from "./read-guide.ts";
import { prepare } from "./secure-guide.ts";

const FOLDER = new URL("../../../docs/runbooks/", import.meta.url);

/** The pages of a row share one cluster. */
const CLUSTERS: readonly (readonly string[])[] = [
  ["renew-certificates", "servers"],
  [
    "server-conditions",
    "different-data",
    "failed-requests",
    "bad-check",
    "rollouts",
    "slow-cluster",
    "full-cluster",
    "loss-of-quorum",
  ],
  ["hidden-failures_before"],
  ["hidden-failures_after"],
  ["tokens"],
  ["failed-backups", "replace-mesh-ca", "restore", "old-answers"],
];
/** Pages that promise that no request fails, with the agent that gets requests meanwhile. */
const WITHOUT_OUTAGE: Readonly<Record<string, string>> = {
  "renew-certificates": "10.0.0.1",
};

/** Only shortens waits. */
const TIMING = `
retry_interval = "500ms"
performance { raft_multiplier = 3, leave_drain_time = "100ms" }
gossip_lan { probe_interval = "500ms", probe_timeout = "300ms" }
autopilot { server_stabilization_time = "1s" }
`;
/** Gives the loopback interface the network 10.0.0.0/8 (SIOCSIFADDR). */
const ADD_NETWORK = `socket(S, 2, 2, 0) && ioctl(S, 0x8916, $_ = pack("a16 S n C4 x16", "lo:1", 2, 0, 10, 0, 0, 1)) or die $!`;

const CREATE_CLUSTER = [
  `perl -e '${ADD_NETWORK}'`,
  "mkdir ~/bin && mv timing.hcl ~ && PATH=~/bin:$PATH",
  "for name in ssh scp systemctl journalctl runuser chown; do ln -s $PWD/test/interop/docs/runbook-machines.sh ~/bin/$name; done",
  "rollcall secure init 10.0.0.1 10.0.0.2 10.0.0.3",
  ...[1, 2, 3].map((n) => installAndStart(`server-${n}`, `10.0.0.${n}`)),
  "rollcall secure create-tokens",
];
const CREATE_CLIENT = [
  "MANAGEMENT=$CONSUL_HTTP_TOKEN && api acl/token/self | grep SecretID",
  "api acl/tokens | jq -e 'length == 6'",
  "rollcall secure add-client client",
  installAndStart("nodes/client", "10.0.0.11"),
  "api catalog/node/client | grep 10.0.0.11",
  `api operator/autopilot/health | grep '"FailureTolerance":1'`,
];

/**
 * Each section of hidden-failures.md waits for gossip, so two clusters share that page: before this
 * heading, and after it.
 */
const SPLIT_AT = "## Two agents have the same name";
const fileOf = (page: string): string => `${page.split("_")[0]}.md`;

const RELOAD = "'rollcall secure install && systemctl reload rollcall'";
const RELOAD_SERVERS = `for n in 1 2 3; do rollcall secure export server-$n | ssh 10.0.0.$n ${RELOAD}; done`;
const RELOAD_ALL = `${RELOAD_SERVERS}; rollcall secure export nodes/client | ssh 10.0.0.11 ${RELOAD}`;

/** Replaces a push that only reloads agents. */
const withoutPush = (markdown: string, command = RELOAD_SERVERS): string =>
  markdown.replaceAll(/^\$ rollcall secure push$/gm, () => `$ ${command}`);

function read(page: string): string {
  const markdown = readFileSync(new URL(fileOf(page), FOLDER), "utf8");
  const text = withoutPush(markdown, page === "renew-certificates" ? RELOAD_ALL : RELOAD_SERVERS);
  if (!page.includes("_")) return text;
  const [before = "", after] = text.split(SPLIT_AT);
  if (after === undefined) throw new Error(`${fileOf(page)} has no heading "${SPLIT_AT}"`);
  return page.endsWith("_before") ? before : after;
}

/** Returns the commands of a page, each after one that selects its token. */
function withTokens(page: string): readonly Block[] {
  const blocks = parsePage(read(page));
  // Hidden commands cause the failure that the page repairs.
  const rulesOf = (block: Extract<Block, { kind: "command" }>): string =>
    block.until === "exit code 0" ? ALL_RULES : rulesFor(block.command, blocks);
  const secrets = new Map([
    ["", ""],
    [ALL_RULES, "$MANAGEMENT"],
  ]);
  const create = (kind: string, body: object): Block =>
    prepare(
      `curl -X PUT -H X-Consul-Token:$MANAGEMENT 10.0.0.1:8500/v1/acl/${kind} -d '${JSON.stringify(body)}' | grep -E 'CreateIndex|already'`,
    );
  const creations = blocks.flatMap((block, at) => {
    if (block.kind !== "command" || secrets.has(rulesOf(block))) return [];
    const [Name, Rules, SecretID] = [`${page}-${at}`, rulesOf(block), crypto.randomUUID()];
    secrets.set(Rules, SecretID);
    return [create("policy", { Name, Rules }), create("token", { SecretID, Policies: [{ Name }] })];
  });
  return [
    ...creations,
    ...blocks.flatMap((block) =>
      block.kind === "command"
        ? [prepare(`export CONSUL_HTTP_TOKEN=${secrets.get(rulesOf(block))}`), block]
        : [block],
    ),
  ];
}

function withRequests(page: string): readonly Block[] {
  const address = WITHOUT_OUTAGE[page];
  if (address === undefined) return withTokens(page);
  const request = `curl -o /dev/null -w '%{http_code}\\n' ${address}:8500/v1/catalog/nodes?consistent`;
  const statuses = `sort -u ${page}.log`;
  return [
    prepare(`(until [ -e ${page}.end ]; do ${request}; sleep 0.2; done >${page}.log 2>&1 &)`),
    ...withTokens(page),
    prepare(`touch ${page}.end && ${request} >>${page}.log`),
    { kind: "command", command: statuses, output: "200", until: "output matches", order: "same" },
  ];
}

test("each runbook runs on a cluster", () => {
  const pages = ["README", ...CLUSTERS.flat()].map(fileOf);
  expect(readdirSync(FOLDER).toSorted()).toEqual([...new Set(pages)].toSorted());
});

test.concurrent.for(CLUSTERS.map((pages) => [pages.join(", "), pages] as const))(
  "%s",
  { tags: [...SHELL_TAGS, "iptables"] },
  async ([, pages]) => {
    using shell = new PageShell();
    shell.write("timing.hcl", TIMING);
    await shell.runBlocks([
      ...CREATE_CLUSTER.map(prepare),
      ...parsePage(read("README")),
      ...CREATE_CLIENT.map(prepare),
      ...pages.flatMap(withRequests),
    ]);
  },
);

/** A chat that accepts each message, and writes its text to `chat.log`. */
const CHAT = `
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
createServer(async (request, response) => {
  console.log((await json(request)).text);
  response.end("ok");
}).listen(8080, "10.0.0.99");
`;

test.concurrent("the steps of docs/operate/notifications.md", { tags: SHELL_TAGS }, async () => {
  const blocksIn = (heading: string): readonly Block[] =>
    blocksOf(
      withoutPush(readGuide("operate/notifications", heading)).replace(
        "https://chat.example",
        "http://10.0.0.99:8080",
      ),
    );
  const [register, deregister] = [
    blocksIn("Simulate a failure").slice(0, -1),
    blocksIn("Simulate a failure").slice(-1),
  ];
  using shell = new PageShell();
  shell.write("timing.hcl", TIMING);
  shell.write("chat.mjs", CHAT);
  await shell.runBlocks([
    ...CREATE_CLUSTER.map(prepare),
    prepare("(node chat.mjs >chat.log &)"),
    ...blocksIn("Connect a webhook"),
    prepare("grep 'Rollcall dc1: this is a test message (from server-1)' chat.log"),
    prepare("grep 'Rollcall dc1: no open problems (from server-1)' chat.log"),
    ...register,
    prepare("grep 'CRITICAL trial: 0 of 1 healthy. Check: ready' chat.log"),
    ...deregister,
    prepare("grep 'GONE trial' chat.log && ! grep -E 'UNKNOWN|RESOLVED' chat.log"),
  ]);
});
