/**
 * Tests Prometheus's service discovery (`consul_sd_configs`) with a Rollcall agent and the policy
 * of docs/develop/integrations.md: Prometheus scrapes registered services with labels from the
 * catalog, and drops deregistered ones.
 *
 * @module-tag prometheus
 * @module-tag nightly
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createDirectory, eventually, nextAddress, Program } from "../harness/index.ts";
import { putAsRoot, rulesOnPage, startAgentWithAcls, ToolToken } from "./tool-policies.ts";

const AGENT = nextAddress();
const PROMETHEUS = nextAddress();
const SCRAPED_PORT = 18_131;

let scraped: Server;
let prometheus: Program;

/** The targets of one job. */
const jobWith = (name: string, { secret }: ToolToken): string => `
  - job_name: ${name}
    consul_sd_configs:
      - server: ${AGENT}:8500
        token: ${secret}
        refresh_interval: 1s
    relabel_configs:
      - { source_labels: [__meta_consul_service], regex: consul, action: drop }
      - { source_labels: [__meta_consul_service], target_label: service }
      - { source_labels: [__meta_consul_service_id], target_label: id }
      - { source_labels: [__meta_consul_tags], target_label: tags }
      - { source_labels: [__meta_consul_node], target_label: node }
      - { source_labels: [__meta_consul_dc], target_label: dc }
      - { source_labels: [__meta_consul_health], target_label: health }
      - { source_labels: [__meta_consul_service_metadata_team], target_label: team }
`;

interface Target {
  readonly labels: Readonly<Record<string, string>>;
  readonly scrapeUrl: string;
  readonly health: string;
}

async function targets(): Promise<readonly Target[]> {
  const response = await fetch(`http://${PROMETHEUS}:9090/api/v1/targets?state=active`);
  const { data } = (await response.json()) as { data: { activeTargets: Target[] } };
  return data.activeTargets;
}

const put = (path: string, body?: object): Promise<void> => putAsRoot(AGENT, path, body);

beforeAll(async () => {
  const directory = createDirectory();
  await startAgentWithAcls({ address: AGENT, name: "local" });
  const jobs = [jobWith("catalog", await ToolToken.create(AGENT, "prometheus"))];
  for (const missing of rulesOnPage("prometheus")) {
    const token = await ToolToken.create(AGENT, "prometheus", missing);
    jobs.push(jobWith(`no-${missing.text.split("_")[0]}`, token));
  }
  scraped = createServer((_request, response) => response.end("jobs_done_total 7\n"));
  scraped.listen(SCRAPED_PORT, AGENT);
  await once(scraped, "listening");
  writeFileSync(
    join(directory, "prometheus.yml"),
    `global: { scrape_interval: 1s }\nscrape_configs:${jobs.join("")}`,
  );
  prometheus = new Program([
    "prometheus",
    `--config.file=${directory}/prometheus.yml`,
    `--storage.tsdb.path=${directory}/data`,
    `--web.listen-address=${PROMETHEUS}:9090`,
  ]);
  await eventually("Prometheus responds", targets, () => true);
});
afterAll(async () => {
  await prometheus[Symbol.asyncDispose]();
  scraped.closeAllConnections();
  scraped.close();
});

test("scrapes a service while it is registered", async () => {
  await put("/v1/agent/service/register", {
    ID: "web-1",
    Name: "web",
    Address: AGENT,
    Port: SCRAPED_PORT,
    Tags: ["v1", "public"],
    Meta: { team: "red" },
    Check: { TTL: "1h", Status: "passing" },
  });
  const [target] = await eventually(
    "web is a healthy target",
    targets,
    (found) => found.length === 1 && found[0]?.health === "up",
  );
  expect(target?.scrapeUrl).toBe(`http://${AGENT}:${SCRAPED_PORT}/metrics`);
  expect(target?.labels).toEqual({
    instance: `${AGENT}:${SCRAPED_PORT}`,
    job: "catalog",
    service: "web",
    id: "web-1",
    tags: ",v1,public,",
    node: "local",
    dc: "dc1",
    health: "passing",
    team: "red",
  });

  await put("/v1/agent/check/fail/service:web-1");
  await eventually(
    "the health label changes",
    targets,
    ([found]) => found?.labels["health"] === "critical",
  );
  // Without any one of the rules of its policy, Prometheus finds nothing.
  expect((await targets()).map(({ labels }) => labels["job"])).toEqual(["catalog"]);

  await put("/v1/agent/service/deregister/web-1");
  await eventually("web is no target any more", targets, (found) => found.length === 0);
});

test("Prometheus logs no discovery errors, except for the job that may not read the agent", async () => {
  const errors = await eventually(
    "that job logs its error",
    async () => prometheus.output.split("\n").filter((line) => /level=(warn|error)/.test(line)),
    ({ length }) => length > 0,
  );
  expect(errors.filter((line) => !/datacenter name.*agent:read/.test(line))).toEqual([]);
});
