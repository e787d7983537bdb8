/**
 * `migrate compare` against a running agent of Consul, and a Rollcall agent in its place.
 *
 * @module-tag extended
 */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { ApiResponse, type RawResponse } from "../../../../src/api/index.ts";
import { ApiClient } from "../../../../src/cli/api/api-client.ts";
import type { ComparisonReport } from "../../../../src/cli/migrate/compare/report.ts";
import { runCli } from "../../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../../src/cli/testkit.ts";
import { nodePlatform } from "../../../../src/platform/node/index.ts";
import { simPlatform } from "../../../../src/platform/sim/index.ts";
import { eventually, ROLLCALL, run, tagsOf } from "../../harness/index.ts";
import {
  addRecords,
  APP,
  DNS,
  PASSWORD,
  readRules,
  ROOT,
  startDatacenter,
  type Datacenter,
} from "./datacenter.ts";

const SECRETS = new RegExp([ROOT, APP, DNS, PASSWORD, btoa(PASSWORD)].join("|"));

const parse = (json: string) => JSON.parse(json) as ComparisonReport;
const undocumented = (json: string): string[] =>
  parse(json).Differences.flatMap(({ ID, Route, Field }) => (ID ? [] : `${Route} ${Field}`));

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`with ${implementation}`, { tags: tagsOf(implementation) }, () => {
    let dc: Datacenter;
    let appFlag = "";
    beforeAll(async () => {
      dc = await startDatacenter({ servers: [implementation], flags: ["-log-level=debug"] });
      await addRecords(dc);
      // The datacenter is idle only once the agent has written its own node.
      await eventually(
        "the agent's first sync",
        () => dc.agent.request("/v1/catalog/node/s1"),
        ({ body }) => body.includes("consul-network-segment"),
      );
      appFlag = `-token-file=${dc.saveFile("app.token", APP)}`;
    });
    afterAll(() => dc[Symbol.asyncDispose]());

    if (implementation === "consul-1.16") {
      test("names the documented differences, and finds no others", async () => {
        const { code, stdout } = await dc.compare(appFlag, "-format=json");

        expect(undocumented(stdout)).toEqual([]);
        expect(code).toBe(0);
        expect(Object.keys(parse(stdout).DocumentedByID)).toEqual(
          expect.arrayContaining(["acl-case", "fail-open", "node-services", "srv-version"]),
        );
      });

      test(
        "changes no index, opens no port, and reaches only the agent",
        { tags: ["strace"] },
        async () => {
          const snapshot = dc.saveFile("state.snap", "");
          const readIndexes = async (): Promise<string[]> => {
            await run([
              ROLLCALL,
              "snapshot",
              "save",
              `-http-addr=${dc.agent.address}:8500`,
              `-token=${ROOT}`,
              snapshot,
            ]);
            const { stdout } = await run([ROLLCALL, "snapshot", "decode", snapshot]);
            return stdout.split("\n").filter((line) => line.includes('"Type":"Index"'));
          };
          const before = await readIndexes();
          const logStart = dc.agent.output.length;

          const trace = dc.saveFile("trace", "");
          const calls = "-etrace=connect,bind,listen,sendto,sendmsg,sendmmsg";
          const { code } = await run([
            "strace",
            "-fqq",
            "--seccomp-bpf",
            calls,
            `-o${trace}`,
            ROLLCALL,
            ...dc.argv(appFlag),
          ]);

          expect(code).toBe(0);
          expect(before.length).toBeGreaterThan(20);
          expect(await readIndexes()).toEqual(before);
          const sockets = readFileSync(trace, "utf8")
            .split("\n")
            .filter((line) => /sa_family=AF_(INET|UNIX)|listen\(/.test(line))
            .map((line) => line.replace(/^\d+ +(\w+)\(.*htons\((\d+)\).*"([\d.]+)".*/, "$1 $3:$2"));
          expect(new Set(sockets)).toEqual(
            new Set([8500, 8600].map((port) => `connect ${dc.agent.address}:${port}`)),
          );
          const log = dc.agent.output.slice(logStart);
          expect(log).toContain("url=/v1/query/nearest/execute");
          expect(log).not.toMatch(/method=(?!GET)|ca\/leaf|query\/remote|remote\.query/);
        },
      );
    }

    describe("with deliberate changes to Rollcall's responses", () => {
      type Change = (response: ApiResponse) => Partial<RawResponse>;
      const replace =
        (from: RegExp | string, to: string): Change =>
        ({ body }) => ({ body: body.replace(from, to) });
      const list =
        (change: (items: unknown[]) => unknown): Change =>
        ({ body }) => ({
          body: JSON.stringify(change(JSON.parse(body) as unknown[])),
        });
      const withoutIndex: Change = ({ headers }) => ({
        headers: new Map([...headers].filter(([name]) => name !== "x-consul-index")),
      });

      const CHANGES: readonly (readonly [path: string, Change, expected: string])[] = [
        [
          "health/service/web",
          replace(/"Warning": ?1/, '"Warning":0'),
          "health/service/:name body[].Service.Weights.Warning",
        ],
        ["health/service/api", list((items) => items.slice(1)), "health/service/:name body[]"],
        ["catalog/nodes", list((items) => items.toReversed()), "catalog/nodes body"],
        [
          "catalog/service/web",
          replace(PASSWORD, "x"),
          "catalog/service/:name body[].ServiceMeta.*",
        ],
        ["catalog/services", replace('"v2"', '"v2","more"'), "catalog/services body.*[]"],
        ["health/node/node-1", replace(PASSWORD, ""), "health/node/:name body[].Output"],
        ["kv/app/password", replace(btoa(PASSWORD), "eA=="), "kv/:name body[].Value"],
        ["kv/app/a b", replace("551615", "551614"), "kv/:name body[].Flags"],
        ["kv/other/key", () => ({ status: 200 }), "kv/:name status"],
        ["session/list", withoutIndex, "session/list headers.x-consul-index"],
        ["acl/tokens", replace(APP, DNS), "acl/tokens body[].SecretID"],
        ["config/proxy-defaults/global", replace(PASSWORD, "x"), "config/:name body.Config.*"],
        [
          "query/nearest/execute",
          replace(/"Failovers": ?0,/, ""),
          "query/:name/execute body.Failovers",
        ],
      ];

      async function compareChanged(...flags: readonly string[]) {
        // oxlint-disable-next-line unbound-method -- it is called with its client below
        const { send } = ApiClient.prototype;
        const spy = vi.spyOn(ApiClient.prototype, "send").mockImplementation(async function (
          this: ApiClient,
          request,
        ) {
          const response = await send.call(this, request);
          if (this.origin.includes(dc.agent.address)) return response;
          const change = CHANGES.find(([path]) => request.path === `/v1/${path}`)?.[1];
          const { status, body, headers } = response;
          return new ApiResponse({ status, body, headers, ...change?.(response) });
        });
        onTestFinished(() => spy.mockRestore());

        const dns = dc.saveFile("dns.hcl", 'dns_config { node_ttl = "9s" only_passing = true }');
        const { host, output } = createTestHost(simPlatform({ seed: 1 }), {
          platform: nodePlatform(),
        });
        const code = await runCli(dc.argv(appFlag, ...flags, dns), host);
        return { code, ...output };
      }

      test("reports each change, in JSON without names or values", async () => {
        const { code, stdout } = await compareChanged("-format=json");

        const found = undocumented(stdout);
        expect(code).toBe(2);
        expect(new Set(found.filter((line) => line.startsWith("GET")))).toEqual(
          new Set(CHANGES.map(([, , expected]) => `GET /v1/${expected}`)),
        );
        expect(found).toContain("DNS A node body.Answer[].TTL");
        expect(found).toContain("DNS A service body.Answer[]");
        expect(stdout).not.toMatch(/web|Billing|Owner|password|node-\d|10\.0\.|app\.token/);
      });

      test.each(["pretty", "json"])(
        "prints no secret in the details of -format=%s",
        async (format) => {
          const { stdout, stderr } = await compareChanged(`-format=${format}`, "-details");

          expect(stdout).toContain("body[0].Service.Weights.Warning: Consul 1, Rollcall 0");
          expect(stdout + stderr).not.toMatch(SECRETS);
        },
      );
    });

    test("fails if most of the data changes during the run", async () => {
      // oxlint-disable-next-line unbound-method -- it is called with its client below
      const { send } = ApiClient.prototype;
      const spy = vi.spyOn(ApiClient.prototype, "send").mockImplementation(async function (
        this: ApiClient,
        request,
      ) {
        const response = await send.call(this, request);
        const isData = this.origin.includes(dc.agent.address) && !request.path.endsWith("/self");
        const headers = new Map(response.headers).set("x-consul-index", "1000000");
        return isData ? new ApiResponse({ status: response.status, body: "1", headers }) : response;
      });
      onTestFinished(() => spy.mockRestore());
      const { host, output } = createTestHost(simPlatform({ seed: 1 }), {
        platform: nodePlatform(),
      });

      expect(await runCli(dc.argv(), host)).toBe(1);
      expect(output.stderr).toContain("Too little was compared");
    });

    test.each([
      ["agent_prefix", 'acl = "write"'],
      ["acl", readRules("agent")],
      ["node_prefix", `acl = "write"\n${readRules("agent")}`],
      [
        "service_prefix",
        `acl = "write"\nservice_prefix "w" { policy = "deny" }\n${readRules("agent", "node", "service", "key", "session", "query")}`,
      ],
    ])("reports that a weak token needs the %s rule", async (missing, rules) => {
      const token = crypto.randomUUID();
      await dc.addToken(token, missing, rules);

      const { code, stdout, stderr } = await dc.compare(`-token=${token}`);

      expect([code, stdout]).toEqual([1, ""]);
      expect(stderr).toContain(`the token needs ${missing} `);
    });

    test("works with the least-privilege token of the guide", async () => {
      const token = crypto.randomUUID();
      const rules = readRules("agent", "node", "service", "key", "session", "query");
      await dc.addToken(token, "least", `acl = "write"\n${rules}`);

      const { code, stdout } = await dc.compare(`-token=${token}`);

      expect(code, stdout).toBe(0);
    });

    test("finds no difference in a query whose instances the anonymous token can't read", async () => {
      await dc.write("query", { Name: "plain", Service: { Service: "web" } }, "POST");

      const { stdout } = await dc.compare("-format=json");

      expect(undocumented(stdout)).toEqual([]);
    });

    test("reports a wrong address and an unknown token", async () => {
      for (const [flag, message] of [
        [`-http-addr=${dc.agent.address}:1`, "connection refused"],
        [`-http-addr=${dc.agent.address}:8500/other`, "is not a Consul agent's HTTP API"],
        [`-dns-addr=${dc.agent.address}:1`, "skip DNS with -dns-addr=none"],
        [
          `-token-file=${dc.saveFile("old.token", PASSWORD)}`,
          "old.token is not stored in this datacenter",
        ],
      ] as const) {
        const { code, stderr } = await dc.compare(flag);
        expect([code, stderr]).toEqual([1, expect.stringContaining(message)]);
        expect(stderr).not.toMatch(SECRETS);
      }
    });

    if (implementation === "consul-1.16") {
      test("skips DNS rather than take the agent's default token from the snapshot", async () => {
        const withoutFiles = (...flags: readonly string[]) =>
          run([ROLLCALL, ...dc.argv(...flags).slice(0, -1)]);

        const skipped = await withoutFiles();
        const compared = await withoutFiles(`-token-file=${dc.saveFile("dns.token", DNS)}`);

        expect(skipped.stdout).toContain("DNS, because it needs the agent's default token");
        expect(compared.stdout).toContain("TTL: Consul 5, Rollcall 0");
      });
    }
  });
}
