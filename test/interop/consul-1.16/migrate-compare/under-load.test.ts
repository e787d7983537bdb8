/**
 * `migrate compare` against a Consul that is busy or large.
 *
 * @module-tag nightly
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { groupBy } from "../../../../src/collections/index.ts";
import {
  eventually,
  Program,
  ROLLCALL,
  run,
  tagsOf,
  type AgentProcess,
} from "../../harness/index.ts";
import { addRecords, APP, instance, ROOT, startDatacenter } from "./datacenter.ts";

const OPTIONS = { tags: tagsOf("consul-1.16"), timeout: 900_000 };
const CONSUL = "consul-1.16";

test("finds no unknown difference in ten runs during constant writes", OPTIONS, async () => {
  await using dc = await startDatacenter({ servers: [CONSUL, CONSUL, CONSUL], clients: [CONSUL] });
  await addRecords(dc);
  const appFlag = `-token-file=${dc.saveFile("app.token", APP)}`;

  const stop = new AbortController();
  const writing = (async () => {
    for (let i = 0; !stop.signal.aborted; i++) {
      await dc.write(`kv/app/busy/${i % 7}`, String(i));
      await dc.write(`kv/app/busy/${(i + 3) % 7}`, "", "DELETE");
      await dc.write("catalog/register", instance(10 + (i % 5), "busy", "passing", { Port: i }));
      await dc.write("catalog/deregister", { Node: `node-${10 + ((i + 2) % 5)}` });
      await dc.write("catalog/register", instance(1, "api", i % 2 ? "passing" : "critical"));
      const Sources = [{ Name: "api", Action: i % 2 ? "allow" : "deny" }];
      await dc.write("config", { Kind: "service-intentions", Name: "web", Sources });
      if (i % 10 === 0) await dc.write("acl/token", {});
      if (i % 10 === 5) await dc.write("session/create", { TTL: "10s" });
      await sleep(100);
    }
  })();

  for (let i = 0; i < 10; i++) {
    const { code, stdout, stderr } = await dc.compare(appFlag, "-rate=100");
    console.log(stdout.split("\n\n")[0]);
    expect.soft(code, stdout + stderr).toBe(0);
    expect.soft(stdout).toMatch(/\d{3} {2}equal\n +\d+ {2}not comparable/);
  }
  stop.abort();
  await writing;
});

/** Returns the peak resident memory of a process in MiB, or 0 while it exits. */
function peakMemory({ child }: Program): number {
  const status = readFileSync(`/proc/${child.pid}/status`, "utf8");
  return Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024);
}

test(
  "keeps to its rate and a server's memory with 100,000 keys and 10,000 instances",
  OPTIONS,
  async () => {
    await using dc = await startDatacenter({ servers: [CONSUL], flags: ["-log-level=debug"] });
    const Value = btoa("x".repeat(100));
    for (let node = 0; node < 1000; node++) {
      const { Node, Address } = instance(node, "");
      const keys = Array.from({ length: 100 }, (_, i) => ({
        KV: { Verb: "set", Key: `app/${node}/${i}`, Value },
      }));
      const instances = Array.from({ length: 10 }, (_, i) => {
        const { Service, Check } = instance(node, i === 0 ? "everywhere" : `s${i}-${node % 20}`);
        return [
          { Service: { Verb: "set", Node, Service } },
          { Check: { Verb: "set", Check: { ...Check, Node } } },
        ];
      });
      await dc.write("txn", [
        { Node: { Verb: "set", Node: { Node, Address } } },
        ...instances.flat(),
        ...keys,
      ]);
    }

    // One deliberate difference makes the command load its second snapshot.
    const changed = dc.saveFile("ttl.hcl", 'dns_config { service_ttl { everywhere = "9s" } }');
    const logStart = dc.agent.output.length;
    await using command = new Program([ROLLCALL, ...dc.argv("-rate=100", changed)]);
    let commandMiB = 0;
    while (command.isRunning) {
      commandMiB = Math.max(commandMiB, peakMemory(command));
      await sleep(20);
    }
    const requests = dc.agent.output
      .slice(logStart)
      .split("\n")
      .filter((line) => /Request finished|request served/.test(line));
    const bySecond = groupBy(requests, (line) => line.slice(0, "2026-01-01T00:00:00".length));
    const peakRate = Math.max(...[...bySecond.values()].map(({ length }) => length));

    await using rollcall = await startDatacenter({ servers: ["rollcall"] });
    const file = dc.saveFile("large.snap", "");
    const snapshot = (verb: string, { address }: AgentProcess) =>
      run([ROLLCALL, "snapshot", verb, `-http-addr=${address}:8500`, `-token=${ROOT}`, file]);
    await snapshot("save", dc.agent);
    expect(await snapshot("restore", rollcall.agent)).toMatchObject({ code: 0 });
    await eventually(
      "the data",
      () => rollcall.agent.request("/v1/kv/app/0/0"),
      ({ status }) => status === 200,
    );
    const serverMiB = peakMemory(rollcall.agent.program);

    console.log(command.output, {
      peakRate,
      commandMiB,
      serverMiB,
      consulMiB: peakMemory(dc.agent.program),
    });
    expect(command.output).toMatch(/Sent [1-9][\d,]* of [\d,]+ requests/);
    expect(command.output).toMatch(/ 2 {2}differ\n/);
    expect(requests.length).toBeGreaterThan(7000);
    // Consul logs a request when it ends, which can be in the second after it was sent.
    expect(peakRate).toBeLessThanOrEqual(101);
    expect(commandMiB).toBeLessThanOrEqual(serverMiB);
  },
);
