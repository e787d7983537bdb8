/**
 * Compares gossip pools of Rollcall and Consul with many agents on one machine: time until every agent lists all members,
 * CPU time of idle agents, and time until all agents mark a killed one as failed.
 *
 *     node bench/pool.mjs [--agents 50] [--kills 3] [--only rollcall|consul] [--consul PATH]
 *
 * The agents use 127.9.0.1, 127.9.0.2 and so on, and the LAN profile. The first one is a server, which the others join as
 * clients.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const { values } = parseArgs({
  options: {
    agents: { type: "string", default: "50" },
    kills: { type: "string", default: "3" },
    only: { type: "string" },
    consul: { type: "string", default: "consul" },
  },
});
const AGENTS = Number(values.agents);
const KILLS = Number(values.kills);
const POLL_MS = 100;
const IDLE_MS = 10_000;
const LIMIT_MS = 120_000;
const ALIVE = 1;
const FAILED = 4;
const TICKS_PER_S = 100;
const LAN = JSON.stringify({
  gossip_lan: {
    gossip_interval: "200ms",
    probe_interval: "1s",
    probe_timeout: "500ms",
    suspicion_mult: 4,
  },
});

const rollcall = fileURLToPath(new URL("../bin/rollcall", import.meta.url));
const address = (i) => `127.9.0.${i + 1}`;
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

const PROGRAMS = { rollcall, consul: values.consul };

function fetchMembers(host) {
  return new Promise((resolve, reject) => {
    const outgoing = request(
      { host, port: 8500, path: "/v1/agent/members", timeout: 5000 },
      (response) => {
        let text = "";
        response.on("data", (chunk) => (text += chunk));
        response.on("end", () => resolve(JSON.parse(text)));
        response.on("error", reject);
      },
    );
    outgoing.on("error", reject);
    outgoing.on("timeout", () => outgoing.destroy(new Error("timeout")));
    outgoing.end();
  });
}

async function waitUntil(description, isTrue) {
  const end = performance.now() + LIMIT_MS;
  while (performance.now() < end) {
    if (await isTrue()) return;
    await sleep(POLL_MS);
  }
  throw new Error(`timed out waiting until ${description}`);
}

const countOf = (list, status) => list.filter(({ Status }) => Status === status).length;
const cpuSeconds = (pid) => {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_S;
};

async function measure(name) {
  const directory = mkdtempSync(join(tmpdir(), "pool-"));
  const agents = [];
  try {
    const startedAt = performance.now();
    for (let i = 0; i < AGENTS; i += 1) {
      const role =
        i === 0 ? ["-server", "-bootstrap"] : [`-retry-join=${address(0)}`, "-retry-interval=1s"];
      const child = spawn(
        PROGRAMS[name],
        [
          ...["agent", `-data-dir=${join(directory, String(i))}`],
          ...[`-bind=${address(i)}`, `-client=${address(i)}`, `-node=agent-${i}`],
          ...["-log-level=err", "-disable-host-node-id", `-hcl=${LAN}`, ...role],
        ],
        { stdio: "ignore" },
      );
      agents.push({ child, host: address(i), name: `agent-${i}` });
    }
    const isTrueForAll = async (isTrue) => {
      for (const { host } of agents) {
        const members = await fetchMembers(host).catch(() => []);
        if (!isTrue(members)) return false;
      }
      return true;
    };
    await waitUntil("all agents respond", () => isTrueForAll((members) => members.length > 0));
    const respondedAt = performance.now();
    await waitUntil("all agents list all members", () => {
      return isTrueForAll((members) => countOf(members, ALIVE) === AGENTS);
    });
    const convergedAt = performance.now();
    console.log(`${name}: all ${AGENTS} agents respond after ${ms(respondedAt - startedAt)}`);
    console.log(
      `${name}: all agents list all members after ${ms(convergedAt - startedAt)}, ${ms(convergedAt - respondedAt)} later`,
    );

    const before = agents.map(({ child }) => cpuSeconds(child.pid));
    await sleep(IDLE_MS);
    const used = agents.map(({ child }, i) => cpuSeconds(child.pid) - before[i]);
    const percent = used.map((seconds) => (seconds / (IDLE_MS / 1000)) * 100).sort((a, b) => a - b);
    const mean = percent.reduce((sum, each) => sum + each, 0) / percent.length;
    console.log(
      `${name}: an idle agent uses ${mean.toFixed(2)} % of a core on average, at most ${percent.at(-1).toFixed(2)} %`,
    );

    for (let kill = 1; kill <= KILLS; kill += 1) {
      const victim = agents.pop();
      const killedAt = performance.now();
      victim.child.kill("SIGKILL");
      let firstAt = 0;
      let falseFailures = 0;
      await waitUntil("all agents mark it as failed", async () => {
        let detectedBy = 0;
        for (const { host } of agents) {
          const members = await fetchMembers(host);
          falseFailures += countOf(members, FAILED) > kill ? 1 : 0;
          if (members.find(({ Name }) => Name === victim.name)?.Status === FAILED) detectedBy += 1;
        }
        if (detectedBy > 0 && firstAt === 0) firstAt = performance.now();
        return detectedBy === agents.length;
      });
      const allAt = performance.now();
      console.log(
        `${name}: kill -9 ${kill}: the first agent marks it as failed after ${ms(firstAt - killedAt)}, all after ${ms(allAt - killedAt)}; false failures: ${falseFailures}`,
      );
    }
  } finally {
    for (const { child } of agents) child.kill("SIGKILL");
    rmSync(directory, { recursive: true });
  }
}

const ms = (duration) => `${Math.round(duration)} ms`;
for (const name of values.only === undefined ? ["consul", "rollcall"] : [values.only])
  await measure(name);
