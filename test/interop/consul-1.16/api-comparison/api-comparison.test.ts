/**
 * Sends the same requests to Consul 1.16.4 and to Rollcall. Status, headers and JSON must be equal,
 * unless scripts/codegen/consul-differences.ts lists the difference.
 *
 * After a change of the cases, record Consul again: set `CONSUL_1_16` and `RECORD=1`, and run this
 * file.
 *
 * @module-tag ci
 */
import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { beforeAll, describe, expect, test } from "vitest";
import { CONSUL_DIFFERENCES } from "../../../../scripts/codegen/consul-differences.ts";
import { REFUSALS } from "../../../../scripts/codegen/refusals.ts";
import { startAgentWithFlags } from "../../harness/embedded-agent.ts";
import { Program, PROGRAMS, TEST_TIMEOUT_MS } from "../../harness/index.ts";
import { casesOf, OPERATIONS, OWN_OPERATIONS } from "./cases.ts";
import { listDifferences } from "./comparable.ts";
import { BODIES, isConfigEntry, STRUCTS } from "./field-cases.ts";
import { TESTED_ELSEWHERE } from "./extra-requests.ts";
import { OpenApiConformance } from "./openapi-conformance.ts";
import type { Setup } from "./records.ts";
import { runCases, type Observer, type Responses } from "./run-cases.ts";
import { SAMPLES } from "./samples.ts";

const RECORDING = new URL("testdata/consul-1.16.json.br", import.meta.url);
/** The cases of a run need a minute of CPU time, and the run shares the cores with other files. */
const RUN_TIMEOUT_MS = 2 * TEST_TIMEOUT_MS;

type Run = Readonly<Record<Setup, Responses>>;

async function runSetups(start: Parameters<typeof runCases>[1], observe?: Observer): Promise<Run> {
  const [defaults, acl] = await Promise.all([
    runCases("defaults", start, observe),
    runCases("acl", start, observe),
  ]);
  return { defaults, acl };
}

/** Returns a line for each difference: `setup title | read | difference`. */
function compareRuns(consul: Run, rollcall: Run): string[] {
  const lines = (["defaults", "acl"] as const).flatMap((setup) =>
    casesOf(setup).flatMap(({ title, reads = [] }) => {
      const expected = consul[setup][title];
      if (expected === undefined) return [`${setup} ${title} | | not recorded`];
      return expected.flatMap((response, i) => {
        const ours = rollcall[setup][title]?.[i];
        const differences = ours === undefined ? [] : listDifferences(response, ours);
        return differences.map((text) => `${setup} ${title} | ${reads[i - 1] ?? ""} | ${text}`);
      });
    }),
  );
  return [...new Set([...lines, ...OWN_OPERATIONS.map((name) => `only Rollcall has ${name}`)])];
}

const PATTERNS = CONSUL_DIFFERENCES.flatMap(({ http = [] }) => http);

function expectOnlyListed(lines: readonly string[]): void {
  const unlisted = lines.filter((line) => !PATTERNS.some((pattern) => pattern.test(line)));
  expect(unlisted.slice(0, 50), `${unlisted.length} differences`).toEqual([]);
}

/**
 * A running Consul sometimes cannot encode its own metrics. The recording does not have that error,
 * so it is not a listed difference.
 */
const CONSUL_HAS_NAN = /agent\/metrics.* status: 500 .*NaN/;
const ONLY_CONSUL_SUCCEEDS = /\| status: 2\d\d .* → [45]\d\d /;
/** Consul sends its errors with status 200 here. Federation states are missing, not refused. */
const NO_REFUSAL = /Prometheus is not enabled|object missing primary index|\/federation-state\//;

let rollcall: Run;
const exchanges: Parameters<Observer>[] = [];
beforeAll(async () => {
  rollcall = await runSetups(startAgentWithFlags, (...exchange) => exchanges.push(exchange));
}, RUN_TIMEOUT_MS);

describe("beside Consul 1.16.4", { tags: ["consul-1_16"] }, () => {
  test("responds alike", { timeout: RUN_TIMEOUT_MS }, async () => {
    const consul = await runSetups(
      (flags) => new Program([PROGRAMS["consul-1.16"], "agent", ...flags]),
    );
    if (process.env["RECORD"] !== undefined) {
      const params = { [constants.BROTLI_PARAM_QUALITY]: 9 };
      writeFileSync(RECORDING, brotliCompressSync(JSON.stringify(consul), { params }));
    }
    expectOnlyListed(compareRuns(consul, rollcall).filter((line) => !CONSUL_HAS_NAN.test(line)));
  });
});

test("responds like the recording of Consul 1.16.4", () => {
  const consul = JSON.parse(brotliDecompressSync(readFileSync(RECORDING)).toString()) as Run;
  const lines = compareRuns(consul, rollcall);
  const unused = PATTERNS.filter((pattern) => !lines.some((line) => pattern.test(line)));
  expectOnlyListed(lines);
  expect.soft(unused, "listed differences that no longer exist").toEqual([]);

  const refused = lines.filter((line) => ONLY_CONSUL_SUCCEEDS.test(line) && !NO_REFUSAL.test(line));
  const reasons = Object.values(REFUSALS).flatMap((rows) => rows.flatMap(({ http }) => http ?? []));
  expect(refused.filter((line) => !reasons.some((pattern) => pattern.test(line)))).toEqual([]);
  expect(reasons.filter((pattern) => !refused.some((line) => pattern.test(line)))).toEqual([]);
});

test("/v1/openapi.json declares each response, and each JSON operation was called", () => {
  const document = exchanges.findLast(([, path]) => path === "/v1/openapi.json")?.[2].body;
  const openApi = new OpenApiConformance(JSON.parse(document ?? ""));
  const violations = exchanges.flatMap(([method, path, response]) =>
    openApi
      .findViolations(method, path, response)
      .map((text) => `${method} ${path.replace(/\?.*/, "")}: ${text}`),
  );
  expect.soft(violations).toEqual([]);

  // ../acl-errors.test.ts checks the operations of ACLs.
  const unchecked = openApi.jsonOperations.filter(
    (name) =>
      !name.includes("/acl/") && !openApi.checked.has(`${name} 200`) && !TESTED_ELSEWHERE.has(name),
  );
  expect(unchecked).toEqual([]);
});

/** Structs that the client sends as query parameters, or within another struct. */
const IN_OTHER_CASES = `ACLTemplatedPolicy ACLTokenFilterOptions ForceLeaveOpts IntentionCheck IntentionMatch KVPair KVTxnOp MembersOpts
  QueryOptions ServiceRegisterOpts UserEvent WriteOptions`;
/**
 * Structs of Consul Enterprise, and of legacy ACLs: neither program has their endpoints. Those of
 * peering are in `test/interop/mesh/peering.test.ts`.
 */
const WITHOUT_ENDPOINT = `ACLEntry ACLOIDCAuthURLParams ACLOIDCCallbackParams Area AuditHashRequest Namespace Partition
  PeeringEstablishRequest PeeringGenerateTokenRequest UtilizationBundleRequest`;

test("the cases cover each struct of the Go client, and each sample has an operation", () => {
  const others = `${IN_OTHER_CASES} ${WITHOUT_ENDPOINT}`.split(/\s+/);
  const structs = [...STRUCTS.keys()].filter((name) => !isConfigEntry(name));
  expect(new Set([...Object.values(BODIES), ...others])).toEqual(new Set(structs));
  expect(Object.keys({ ...SAMPLES, ...BODIES }).filter((name) => !OPERATIONS.has(name))).toEqual(
    [],
  );
});
