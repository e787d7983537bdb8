/**
 * Runs the fuzz tests with many more inputs than the test suite, one kind after the other. Prints
 * the number of inputs, the duration, and the memory of the process before and after.
 * `scripts/hostile/hostile-inputs.ts` attacks running servers.
 *
 *     nice -n 10 npm run fuzz -- [count] [kind …]     default: 1000000 of each kind
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Measurement } from "./fuzz-setup.ts";

const KINDS = [
  { kind: "dns", inputs: "DNS packets", file: "src/dns/handler.test.ts", tests: "mangled packets" },
  {
    kind: "lookups",
    inputs: "responses of name servers",
    file: "src/platform/node/address-query.test.ts",
    tests: "mutated responses",
  },
  {
    kind: "filters",
    inputs: "filters",
    file: "src/model/filter/compile-filter.test.ts",
    tests: "mutated expressions",
  },
  {
    kind: "hcl",
    inputs: "HCL documents",
    file: "src/encoding/hcl/parse-hcl.test.ts",
    tests: "crashes the hcl",
  },
  {
    kind: "json",
    inputs: "JSON documents",
    file: "src/encoding/hcl/parse-hcl.test.ts",
    tests: "crashes the json",
  },
  {
    kind: "templates",
    inputs: "address templates",
    file: "src/config/address-template/expand-address-template.test.ts",
    tests: "mutated template",
  },
  {
    kind: "acl",
    inputs: "ACL rules",
    file: "src/acl/parse-policy.test.ts",
    tests: "rule text",
  },
  // Mutated commands of every type, and wrong chunks.
  {
    kind: "log",
    inputs: "log entries",
    file: "src/server/consensus/fsm.test.ts",
    tests: "hostile log",
  },
  // Mutated calls in valid yamux frames, mutated frames, and bytes without frames.
  { kind: "rpc", inputs: "RPC connections", file: "src/rpc/fuzz.test.ts", tests: "." },
  {
    kind: "deltas",
    inputs: "deltas of replies",
    file: "src/rpc/deltas/reply-deltas.test.ts",
    tests: "damaged",
  },
  {
    kind: "http2",
    inputs: "gRPC connections",
    file: "src/grpc/http2-connection.test.ts",
    tests: "damaged",
  },
  {
    kind: "grpc-client",
    inputs: "responses of gRPC servers",
    file: "src/grpc/grpc-channel.test.ts",
    tests: "damaged",
  },
  {
    kind: "cache",
    inputs: "saved agent caches",
    file: "src/agent/calls/cache-file.test.ts",
    tests: "mutated",
  },
  {
    kind: "aws",
    inputs: "AWS profiles",
    file: "src/http-client/cloud/aws-credentials.test.ts",
    tests: "mutated",
  },
  { kind: "hpack", inputs: "HTTP/2 headers", file: "src/grpc/hpack.test.ts", tests: "any bytes" },
];

const [count = "1000000", ...selected] = process.argv.slice(2);
const kinds = selected.length === 0 ? KINDS : KINDS.filter(({ kind }) => selected.includes(kind));
if (!/^\d+$/.test(count) || kinds.length === 0) {
  console.error(`usage: npm run fuzz -- [count] [${KINDS.map(({ kind }) => kind).join("|")} …]`);
  process.exit(2);
}

const root = fileURLToPath(new URL("../..", import.meta.url));
const directory = mkdtempSync(join(tmpdir(), "rollcall-fuzz-"));
const mebibytes = (bytes: number) => `${Math.round(bytes / 2 ** 20)} MiB`;
let failed = false;
console.log("| input | count | seconds | before | after | peak | result |");
console.log("| --- | --: | --: | --: | --: | --: | --- |");
for (const { kind, inputs, file, tests } of kinds) {
  const report = join(directory, kind);
  const argv = [
    "vitest",
    "run",
    "--config=scripts/fuzz/fuzz.config.ts",
    file,
    `--testNamePattern=${tests}`,
  ];
  const env = { ...process.env, FUZZ_RUNS: count, FUZZ_REPORT: report };
  const run = spawnSync("npx", argv, { cwd: root, env, encoding: "utf8", maxBuffer: 2 ** 28 });
  const lines = run.status === 0 ? readFileSync(report, "utf8").trim().split("\n") : [];
  const measured = lines.map((line): Measurement => JSON.parse(line));
  failed ||= run.status !== 0;
  const seconds = measured.reduce((sum, test) => sum + test.seconds, 0);
  const [before, after, peak] = [
    measured[0]?.beforeBytes ?? 0,
    measured.at(-1)?.afterBytes ?? 0,
    Math.max(0, ...measured.map(({ peakBytes }) => peakBytes)),
  ].map(mebibytes);
  const result = run.status === 0 ? "passed" : "FAILED";
  console.log(
    `| ${inputs} | ${count} | ${seconds.toFixed(0)} | ${before} | ${after} | ${peak} | ${result} |`,
  );
  if (run.status !== 0) console.error(`${run.stdout}\n${run.stderr}`.slice(-4000));
}
rmSync(directory, { recursive: true });
process.exit(failed ? 1 : 0);
