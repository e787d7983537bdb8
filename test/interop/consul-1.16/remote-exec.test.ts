/**
 * Runs `consul exec` and `rollcall exec` in pools with agents of both programs. Their output must
 * be the same.
 *
 * @module-tag consul-1_16
 */
import { beforeAll, describe, expect, test, vi } from "vitest";
import {
  eventually,
  PROGRAMS,
  ROLLCALL,
  run,
  startCluster,
  type Cluster,
} from "../harness/index.ts";

/**
 * A command ends after this time without a message from the nodes, or twice this time while a node
 * runs it.
 */
const WAIT_S = 10;
// All commands wait at the same time.
vi.setConfig({ maxConcurrency: 100 });

const ENABLED = "-hcl=disable_remote_exec = false";

interface Job {
  readonly title: string;
  readonly args: readonly string[];
  readonly stdin?: string;
  readonly output: string;
  readonly nodeExitCode: number;
}
const numbers = Array.from({ length: 3000 }, (_, i) => i + 1).join("\n");
const JOBS: readonly Job[] = [
  {
    title: "a shell command that fails",
    args: ["echo a; echo b >&2; echo c; exit 3"],
    output: "a\nb\nc\n",
    nodeExitCode: 3,
  },
  {
    title: "a program without a shell",
    args: ["-shell=false", "printf", "%s", "a  $b"],
    output: "a  $b",
    nodeExitCode: 0,
  },
  {
    title: "a program that does not exist",
    args: ["-shell=false", "/no/such"],
    output: "",
    nodeExitCode: 255,
  },
  {
    title: "a script with its own interpreter",
    args: ["-"],
    stdin: "#!/usr/bin/env -S sed 1d\na\nb\n",
    output: "a\nb\n",
    nodeExitCode: 0,
  },
  {
    title: "a command that a signal ends",
    args: ["printf x; kill -9 $$"],
    output: "x",
    nodeExitCode: -1,
  },
  {
    title: "a command that is silent for longer than the sender waits",
    args: [`sleep ${2 * WAIT_S + 1}; echo late`],
    output: "late\n",
    nodeExitCode: 0,
  },
  { title: "several chunks", args: ["seq 3000"], output: `${numbers}\n`, nodeExitCode: 0 },
];

/** The output of a command for one node. */
interface NodeResult {
  output: string;
  exitCode?: number;
}
/**
 * Consul prints exit codes and output in random order. Each chunk of output begins on a new line.
 */
function parseResults(stdout: string): Readonly<Record<string, NodeResult>> {
  const results: Record<string, NodeResult> = {};
  for (const line of stdout.split("\n")) {
    const [, kind, node = "", text = ""] = /^(==>| {3}) (\w+):(?: (.*))?$/.exec(line) ?? [];
    if (kind === undefined) continue;
    const result = (results[node] ??= { output: "" });
    if (kind === "==>") result.exitCode = Number(text.replace("finished with exit code ", ""));
    else result.output += `${text}\n`;
  }
  return results;
}

describe.concurrent.each([
  ["consul-1.16", "rollcall"],
  ["rollcall", "consul-1.16"],
] as const)("a %s server with a %s client", (server, client) => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await startCluster({
      servers: [{ name: "server", implementation: server, flags: [ENABLED] }],
      clients: [{ name: "client", implementation: client, flags: [ENABLED] }, { name: "other" }],
      // A failed member would lose its sessions.
      flags: ["-hcl=gossip_lan { suspicion_mult = 100 }"],
    });
    await eventually(
      "all nodes are in the catalog",
      () => cluster.agent("server").request("/v1/catalog/nodes"),
      ({ body }) => cluster.agents.every(({ name }) => body.includes(`"${name}"`)),
    );
  });

  describe.each([
    ["consul", PROGRAMS["consul-1.16"]],
    ["rollcall", ROLLCALL],
  ])("%s exec", (_, program) => {
    test.concurrent.each(JOBS)(
      "runs $title",
      async ({ args, stdin = "", output, nodeExitCode }) => {
        const argv = [
          program,
          "exec",
          `-http-addr=${cluster.agent("client").address}:8500`,
          `-wait=${WAIT_S}s`,
          ...args,
        ];
        const { code, stdout, stderr } = await run(argv, stdin);
        expect(stderr).toBe("");
        const results = parseResults(stdout);
        // Only the nodes with `disable_remote_exec = false`.
        expect(Object.keys(results).toSorted()).toEqual(["client", "server"]);
        for (const [node, result] of Object.entries(results)) {
          expect(result.exitCode, node).toBe(nodeExitCode);
          expect(result.output.replaceAll("\n", ""), node).toBe(output.replaceAll("\n", ""));
          if (output.length < 4096 && output !== "") {
            expect(result.output, node).toBe(`${output}\n`);
          }
        }
        expect(stdout).toMatch(/^2 \/ 2 node\(s\) completed \/ acknowledged\n$/m);
        expect(code).toBe(nodeExitCode === 0 ? 0 : 2);
      },
    );
  });
});
