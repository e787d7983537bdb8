/**
 * Follows the steps for `rollcall run` in CHANGELOG.md, with the servers, client agents and
 * wrappers of the previous release. Meanwhile, keys are written and the service is called.
 *
 * @module-tag ci
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { send, TOKEN } from "../consul-1.16/move-workload.ts";
import { blocksOf, outputMatches } from "../docs/page-blocks.ts";
import {
  AGENT_NODE,
  createDirectory,
  eventually,
  nextPort,
  Program,
  ROLLCALL,
  run,
  type AgentProcess,
  type Cluster,
} from "../harness/index.ts";
import { findLostKeys, KeyLoad } from "./key-load.ts";
import { OrdersCaller } from "./orders-caller.ts";
import { buildPreviousRelease, PREVIOUS_RELEASE } from "./previous-release.ts";
import { addressesOf, startStableCluster, waitUntilHealthy } from "./stable-cluster.ts";

const APP = [AGENT_NODE, fileURLToPath(new URL("orders-app.cjs", import.meta.url))];
const PREFIX = "config/orders/";
const PASSWORD = "hunter2";
const DEVELOPER = "de7e1000-0000-4000-8000-000000000000";
const DEVELOPER_RULES = `key_prefix "config/" { policy = "read" } key "${PREFIX}password" { policy = "deny" }`;
/** The rule that the manual of 2.0.0 recommends for clusters with older servers. */
const RUN_RULE = `key_prefix "${PREFIX}.run/" { policy = "deny" }`;

/** A client agent restarts within five seconds, but not on a busy machine. */
const FLAGS = [
  `-hcl=acl { enabled = true default_policy = "deny" enable_token_persistence = true }
    gossip_lan { probe_timeout = "900ms" suspicion_mult = 30 }`,
];

/** Returns the text of each numbered step, from the first one on. */
function readSteps(): readonly string[] {
  const changelog = readFileSync(new URL("../../../CHANGELOG.md", import.meta.url), "utf8");
  const heading = `Upgrade \`rollcall run\` from ${PREVIOUS_RELEASE.version}\n`;
  const section = changelog.split(/^#+ /m).find((text) => text.startsWith(heading)) ?? "";
  return section.split(/^(?=\d\. )/m).slice(1);
}

/** A shell with a management token, in the directory with the service's token file. */
class Operator {
  readonly directory = createDirectory();
  /** The path of the installed `rollcall`. */
  program: string;
  readonly #agent: AgentProcess;

  constructor(agent: AgentProcess, program: string) {
    this.#agent = agent;
    this.program = program;
  }

  /** Returns the standard output and standard error of a command that must succeed. */
  async run(command: string): Promise<string> {
    const { code, stdout } = await run([
      "env",
      `--chdir=${this.directory}`,
      `PATH=${dirname(this.program)}:${process.env["PATH"]}`,
      `CONSUL_HTTP_ADDR=${this.#agent.address}:8500`,
      `CONSUL_HTTP_TOKEN=${TOKEN}`,
      "bash",
      "-c",
      `exec 2>&1\n${command}`,
    ]);
    expect(code, `${command}\n${stdout}`).toBe(0);
    return stdout;
  }

  /** Runs each command of a step once, and compares its output with the changelog. */
  async follow(step: string): Promise<void> {
    const commands = blocksOf(step).filter((block) => block.kind === "command");
    expect(commands).not.toEqual([]);
    for (const { command, output: expected, order } of commands) {
      const printed = await this.run(command);
      expect(outputMatches(printed, { expected, order }), `${command}\n${printed}`).toBe(true);
    }
  }

  /** Repeats a step that only reads, until it shows what the changelog does. */
  async waitFor(step: string): Promise<void> {
    await eventually(
      "the output in the changelog",
      () => this.follow(step),
      () => true,
    );
  }
}

/** Gives each agent a token with only its node identity. */
async function createAgentTokens({ agents }: Cluster): Promise<void> {
  for (const { name, address } of agents) {
    const token = { NodeIdentities: [{ NodeName: name, Datacenter: "dc1" }] };
    const { SecretID } = await send<{ SecretID: string }>(address, "PUT", "/v1/acl/token", token);
    await send(address, "PUT", "/v1/agent/token/agent", { Token: SecretID });
  }
}

/** Follows the steps of docs/deploy/upgrading.md. */
async function upgradeAgents(cluster: Cluster, operator: Operator, load: KeyLoad): Promise<void> {
  await operator.run("rollcall snapshot save before.snap");

  const leader = await cluster.waitForLeader();
  const followers = cluster.servers.filter((server) => server !== leader);
  for (const agent of [...followers, leader, ...cluster.clients]) {
    await agent.kill(agent.role === "server" ? "SIGTERM" : "SIGKILL");
    agent.start({ command: [ROLLCALL] });
    await waitUntilHealthy(cluster);
    await eventually(
      "autopilot tolerates a failure",
      () =>
        send<{ FailureTolerance: number }>(agent.address, "GET", "/v1/operator/autopilot/health"),
      ({ FailureTolerance }) => FailureTolerance === 1,
    );
    await load.waitForProgress();
  }

  await operator.run("rollcall operator verify");
}

/** Expects that a token that is denied the password finds no copy of it, even in the history. */
async function expectPasswordIsHidden(agent: AgentProcess): Promise<void> {
  const headers = { "X-Consul-Token": DEVELOPER };
  const keys = await agent.request("/v1/kv/config/?keys&consistent", { headers });
  expect(keys.json()).toEqual([`${PREFIX}mode`]);

  const history = await agent.request("/v1/history?prefix=config/", { headers });
  expect(history.body).toContain(`${PREFIX}mode`);
  expect(history.body).not.toContain(".run/");
}

test(
  `wrappers of ${PREVIOUS_RELEASE.version} are upgraded without a failed call or a lost write`,
  { tags: ["previous-release", "jq", "nightly"] },
  async () => {
    const steps = readSteps();
    expect(steps).toHaveLength(5);
    const [finishRollouts = "", restartWrappers = "", deleteKeys = "", updatePolicies = ""] = steps;

    const previous = await buildPreviousRelease();
    const old = { command: [previous] };
    await using cluster = await startStableCluster({
      servers: [old, old, old],
      clients: [old, old],
      flags: FLAGS,
      serverFlags: [`-hcl=acl { tokens { initial_management = "${TOKEN}" } }`],
      token: TOKEN,
    });
    const [c1, c2] = [cluster.agent("c1"), cluster.agent("c2")];
    await createAgentTokens(cluster);

    const operator = new Operator(c1, previous);
    await operator.run(`set -e
      rollcall kv put ${PREFIX}mode v1; rollcall kv put ${PREFIX}password ${PASSWORD}
      rollcall secure add-service orders -config=${PREFIX}
      rollcall acl policy create -name=developers -rules='${DEVELOPER_RULES} ${RUN_RULE}'
      rollcall acl token create -secret=${DEVELOPER} -policy-name=developers`);
    const tokenFile = join(operator.directory, "orders.token");
    const serviceToken = readFileSync(tokenFile, "utf8").trim();

    // With `-address`, the default ID changes. Without it, the ID stays, and the probe moves from
    // loopback to the node's address.
    const instances = [
      { agent: c1, port: nextPort(), host: c1.address, flags: [`-address=${c1.address}`] },
      { agent: c2, port: nextPort(), host: "0.0.0.0", flags: [] },
    ];
    const start = (instance: (typeof instances)[number], program: string, env = {}) => {
      const { agent, port, host, flags } = instance;
      const common = `-name=orders -port=${port} -check=/health -config=${PREFIX} -settle=1s`;
      const argv = [program, "run", ...common.split(" "), ...flags, "--", ...APP, host, `${port}`];
      // Vitest sets MODE, and version 2.0.0 prefers an inherited variable to a key.
      return new Program(["env", "--unset=MODE", ...argv], {
        CONSUL_HTTP_ADDR: `${agent.address}:8500`,
        CONSUL_HTTP_TOKEN_FILE: tokenFile,
        ...env,
      });
    };
    const oldWrappers = instances.map((instance) => start(instance, previous));

    using caller = new OrdersCaller();
    const waitForBoth = () =>
      eventually(
        "the caller has both instances",
        async () => caller.addresses,
        ({ length }) => length === 2,
      );
    void caller.follow(`http://${c2.address}:8500`, {
      headers: { "X-Consul-Token": serviceToken },
    });
    await waitForBoth();
    void caller.keepCalling();
    await using load = new KeyLoad(addressesOf(cluster.clients));

    await operator.run(`rollcall kv put ${PREFIX}mode v2`);
    await operator.waitFor(finishRollouts);
    await expectPasswordIsHidden(c1);

    operator.program = ROLLCALL;
    const wrappers: Program[] = [];
    for (const [at, instance] of instances.entries()) {
      await oldWrappers[at]?.kill("SIGTERM");
      wrappers.push(start(instance, ROLLCALL, { STATE_DIRECTORY: createDirectory() }));
      await operator.waitFor(restartWrappers);
    }

    await operator.follow(deleteKeys);
    await operator.follow(updatePolicies);
    await operator.run(`rollcall acl policy update -name=developers -rules='${DEVELOPER_RULES}'`);
    await expectPasswordIsHidden(c1);

    await upgradeAgents(cluster, operator, load);
    await expectPasswordIsHidden(c1);
    const headers = { "X-Consul-Token": serviceToken };
    const write = await c1.request(`/v1/kv/${PREFIX}.run/orders/good`, { method: "PUT", headers });
    expect(write.status).toBe(403);
    expect(await operator.run("rollcall status || true")).not.toContain("Rollouts");

    // The upgrade of the agents has restarted no app, and a rollout restarts each once.
    const settings = join(operator.directory, "settings");
    mkdirSync(settings);
    writeFileSync(join(settings, "mode"), "v3");
    writeFileSync(join(settings, "password"), PASSWORD);
    const rollout = await operator.run(`rollcall kv sync -yes -wait settings ${PREFIX}`);
    expect(rollout).toContain("applied by 2 of 2");
    for (const { output } of wrappers) expect(output.match(/Starting the app/g)).toHaveLength(2);

    await waitForBoth();
    await load[Symbol.asyncDispose]();
    const lostKeys = await findLostKeys(load.acknowledged, c1.address);
    expect([...load.violations, ...lostKeys]).toEqual([]);
    expect(caller.failures).toEqual([]);
    expect([...new Set(caller.answers)]).toEqual(["v1", "v2", "v3"]);
    console.log(`${caller.answers.length} calls, ${load.acknowledged.length} acknowledged writes`);
  },
);
