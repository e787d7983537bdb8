/** Takes an instance through its phases, with an agent that only stores what it receives. */
import { expect, test } from "vitest";
import type { ApiRequest } from "../api/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { processStateOf, settingsOf } from "../status/index.ts";
import { AgentApi } from "./agent-api.ts";
import { Instance } from "./instance.ts";
import { INSTANCE_STEPS, Phases, REGISTRATION_STEPS } from "./phases.ts";
import type { AppEnd, RunOptions } from "./run-options.ts";
import { StateFile } from "./state-file.ts";

type Check = { CheckID: string; Node: string; Status: string; Output: string };

class StoringAgent {
  readonly checks = new Map<string, Check>();
  isAppHealthy = true;
  hasLeader = true;

  get state(): string {
    const own = this.checks.get("web:run");
    if (own === undefined) return "absent";
    return own.Status === "passing" ? "passing" : processStateOf(own.Output);
  }

  async send({ path, body }: ApiRequest) {
    const [, , area, resource, verb, id = ""] = path.split("/");
    const given = typeof body === "string" && body !== "" ? JSON.parse(body) : {};
    const respond = (value: unknown, status = 200) => {
      return { status, body: JSON.stringify(value), headers: new Map<string, string>() };
    };
    const probe = this.checks.get("web:run:probe");
    if (probe) {
      Object.assign(probe, { Status: this.isAppHealthy ? "passing" : "critical", Output: "x" });
    }

    if (area === "health") return respond([], this.hasLeader ? 200 : 500);
    if (resource === "checks") return respond(Object.fromEntries(this.checks));
    if (resource === "members") return respond([{ Name: "n", Addr: "127.0.0.1" }]);
    if (verb === "update") Object.assign(this.checks.get(id) ?? {}, given);
    else if (resource === "check") this.checks.delete(id);
    else if (verb === "deregister") this.checks.clear();
    else if (verb !== "register") return respond("", 404);

    for (const { CheckID, Status = "critical" } of given.Checks ?? []) {
      if (!this.checks.has(CheckID)) {
        this.checks.set(CheckID, { CheckID, Node: "n", Status, Output: "" });
      }
    }
    return respond("");
  }
}

function setUp() {
  const platform = simPlatform({ seed: 1 });
  const agent = new StoringAgent();
  let exit: (end: AppEnd) => void;
  const start = async () => {
    const ended = new Promise<AppEnd>((resolve) => (exit = resolve));
    return { ended, stop: () => exit({ code: 0, text: "stopped" }), kill() {} };
  };
  const options: RunOptions = {
    platform,
    app: { whyIgnored: () => undefined, validate: () => undefined, start },
    service: { ID: "web", Name: "web", Address: "", Port: 80 },
    probe: "tcp",
    localHost: undefined,
    prefixes: [],
    stateDirectory: undefined,
    send: (request) => agent.send(request),
    readToken: async () => "",
    log() {},
    signal: new AbortController().signal,
    drainMs: 3000,
    settleMs: 1000,
    timeoutMs: 30_000,
    stopTimeoutMs: 1000,
  };
  const file = new StateFile(options);
  const listener = { onChange() {}, onLeftBehind() {} };
  const instance = new Instance(new AgentApi(options), file, options, listener);

  const events: Readonly<Record<string, () => unknown>> = {
    wait() {},
    launch: () => instance.launch(settingsOf([])),
    succeed: () => file.update({ progress: { good: settingsOf([]) } }),
    sicken: () => (agent.isAppHealthy = false),
    outage: () => (agent.hasLeader = false),
    kill: () => exit({ code: 137, text: "was killed" }),
    finish: () => exit({ code: 0, text: "exited" }),
    report: () => instance.reportEnd(),
    stop: () => instance.stop(false),
    "stop-on-trial": () => instance.stop(true),
  };
  return { clock: platform.clock, agent, instance, events };
}

test.each([
  ["wait stop", "starting absent"],
  ["launch launch wait", "passing restarting passing"],
  ["launch stop wait", "passing absent absent"],
  ["launch finish report", "passing failing absent"],
  ["launch kill report", "passing failing crashed"],
  ["launch kill launch", "passing failing passing"],
  ["launch stop kill", "passing absent crashed"],
  ["launch stop-on-trial wait", "passing stopping absent"],
  ["launch stop-on-trial kill", "passing stopping crashed"],
  ["launch sicken stop-on-trial", "passing passing absent"],
  ["launch succeed sicken stop-on-trial", "passing passing passing failing"],
  ["launch outage stop wait", "passing passing passing passing"],
  ["launch outage stop kill", "passing passing passing passing"],
])("after each of %j, the process check is %j", async (names, expected) => {
  const { clock, agent, instance, events } = setUp();
  using _instance = instance;
  const [states, results]: [string[], unknown[]] = [[], []];
  for (const name of names.split(" ")) {
    results.push(events[name]?.());
    await clock.run(2500);
    states.push(agent.state);
  }
  await clock.until(Promise.all(results));
  expect(states.join(" ")).toBe(expected);
});

test("a step that the diagrams don't have is a bug", () => {
  const instance = new Phases(INSTANCE_STEPS, "crashed");
  expect(() => instance.enter("running")).toThrow("the phase running can't follow crashed");
  expect(() => new Phases(REGISTRATION_STEPS, "new").enter("displaced")).toThrow("can't follow");
});
