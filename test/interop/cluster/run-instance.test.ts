/**
 * What an agent of Rollcall or Consul shows of real apps under `rollcall run`. Each test has its
 * own service, with a token from `secure add-service`.
 *
 * @module-tag ci
 */
import { once } from "node:events";
import { statSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { CheckServiceNode } from "@rollcall/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  AGENT_NODE,
  AgentProcess,
  createDirectory,
  eventually,
  nextAddress,
  nextPort,
  Program,
  ROLLCALL,
  run,
  startDevAgent,
  tagsOf,
  type Implementation,
} from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";

const ROOT = "5e551011-0000-4000-8000-000000000000";
const ACL = `-hcl=acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`;
const APP = fileURLToPath(new URL("orders-app.cjs", import.meta.url));

const appAt = (host: string, port = 8080) => [AGENT_NODE, APP, host, String(port)];
const readApp = (host: string) => async () =>
  fetch(`http://${host}:8080`).then((response) => response.text(), String);
const outputOf = (program: Program) => expect.poll(() => program.output);

/** The commands of one service, in a directory with its token and its state. */
class Service {
  readonly directory = createDirectory();
  readonly #name: string;
  readonly #agent: AgentProcess;

  constructor(agent: AgentProcess, name: string) {
    this.#agent = agent;
    this.#name = name;
  }

  static async add(agent: AgentProcess, name: string, ...flags: string[]): Promise<Service> {
    const service = new Service(agent, name);
    const { code, stderr } = await service.admin("secure", "add-service", name, ...flags);
    expect(code, stderr).toBe(0);
    return service;
  }

  admin(...args: readonly string[]) {
    return run([...this.#environment(`CONSUL_HTTP_TOKEN=${ROOT}`), ROLLCALL, ...args]);
  }

  /** Returns a command line of `rollcall` that uses the service's token. */
  command(...args: readonly string[]): string[] {
    return [...this.#environment(`CONSUL_HTTP_TOKEN_FILE=${this.#name}.token`), ROLLCALL, ...args];
  }

  runArgs(flags: string, app: readonly string[]): string[] {
    const drain = flags.includes("-drain") ? [] : ["-drain=0s"];
    const all = [`-name=${this.#name}`, "-state-dir=.", ...drain, ...flags.split(" ")];
    return ["run", ...all, "--", ...app];
  }

  start(flags: string, app: readonly string[], prefix: readonly string[] = []): Program {
    return new Program([...prefix, ...this.command(...this.runArgs(flags, app))]);
  }

  /** Returns a line for each instance in the catalog: its ID, and "passing" or why it fails. */
  async describe(endpoint = "service"): Promise<string> {
    const response = await this.#agent.request(`/v1/health/${endpoint}/${this.#name}`);
    const lines = (response.json() as CheckServiceNode[]).map(({ Service: { ID }, Checks }) => {
      const failing = (Checks ?? []).filter(({ Status }) => Status !== "passing");
      return `${ID}: ${failing.length === 0 ? "passing" : failing.map(({ Output }) => Output).join(" ")}`;
    });
    return lines.join("\n");
  }

  catalog(endpoint?: string) {
    return expect.poll(() => this.describe(endpoint));
  }

  #environment(token: string): string[] {
    return [
      "env",
      `--chdir=${this.directory}`,
      `CONSUL_HTTP_ADDR=${this.#agent.address}:8500`,
      token,
    ];
  }
}

async function startAgent(implementation: Implementation, address = nextAddress()) {
  const agent = await startDevAgent({ implementation, address, token: ROOT, flags: [ACL] });
  const read = () => agent.request("/v1/acl/token/self");
  await eventually("the management token exists", read, ({ status }) => status === 200);
  return agent;
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`on ${implementation}`, { tags: tagsOf(implementation) }, () => {
    let agent: AgentProcess;
    beforeAll(async () => void (agent = await startAgent(implementation)));
    afterAll(() => agent[Symbol.asyncDispose]());
    const put = (key: string, body: string) =>
      agent.request(`/v1/kv/${key}`, { method: "PUT", body });

    test("only the healthy one of two containers is listed, and a third can't take its ID", async () => {
      const web = await Service.add(agent, "web");
      const [healthy, sick, third] = [nextAddress(), nextAddress(), nextAddress()];
      const flagsAt = (address: string) => `-port=8080 -address=${address} -check=/ -timeout=2s`;
      await using _healthy = web.start(flagsAt(healthy), appAt(healthy));
      await using _sick = web.start(flagsAt(sick), ["env", "MODE=sick", ...appAt(sick)]);
      const expected = new RegExp(`^web-${healthy}-8080: passing\nweb-${sick}-8080: .*503[^\n]*$`);
      await web.catalog().toMatch(expected);

      const intruder = web.start(`${flagsAt(third)} -id=web-${healthy}-8080`, appAt(third));
      await outputOf(intruder).toContain("belongs to another instance");
      expect(await intruder.kill("SIGTERM")).toBe(0);
      expect(await web.describe()).toMatch(expected);
    });

    test("an app that listens only on localhost is critical, with that reason", async () => {
      const local = await Service.add(agent, "local");
      const port = nextPort();
      await using _wrapper = local.start(`-port=${port}`, appAt("127.0.0.1", port));
      await local.catalog().toContain(`listens on localhost, but not on ${agent.address}:${port}`);
    });

    test("a crash loop stays in the catalog with its exit code, until an orderly stop", async () => {
      const db = await Service.add(agent, "db");
      const flags = `-port=8080 -address=${agent.address}`;
      for (const count of ["once", "2 times", "3 times"]) {
        expect((await run(db.command(...db.runArgs(flags, ["sh", "-c", "exit 37"])))).code).toBe(
          37,
        );
        await db.catalog().toContain(`The app exited with status 37 (${count} in 5 minutes)`);
        if (implementation === "rollcall") {
          expect((await db.admin("status")).stdout).toContain("status 37");
        }
      }

      const repaired = db.start(flags, appAt(agent.address));
      await db.catalog().toMatch(/: passing$/);
      expect(await repaired.kill("SIGTERM")).toBe(0);
      await db.catalog().toBe("");
    });

    test("a worker and its check command get the keys of two prefixes, over inherited variables", async () => {
      const worker = await Service.add(agent, "worker", "-config=common", "-config=own");
      await Promise.all([put("common/db", "x"), put("common/user", "a"), put("own/user", "b")]);
      writeFileSync(join(worker.directory, "check"), 'test -e "$USER"', { mode: 0o755 });
      const flags = "-id=job -config=common -config=own -check-command=./check -timeout=1s";
      const app = ["sh", "-c", 'echo "got $DB $USER"; exec sleep 600'];
      await using wrapper = worker.start(flags, app, ["env", "USER=inherited"]);

      await outputOf(wrapper).toContain("got x b");
      await worker.catalog().toBe("job: The check command exited with status 1");
      writeFileSync(join(worker.directory, "b"), "");
      await worker.catalog().toBe("job: passing");
    });

    test("-config-dir writes private files", async () => {
      const files = await Service.add(agent, "files", "-config=files");
      await put("files/db/password", "secret");
      const app = ["sh", "-c", "cat settings/db/password; exec sleep 600"];
      await using wrapper = files.start("-config=files -config-dir=settings", app);
      await outputOf(wrapper).toContain("secret");
      expect(statSync(join(files.directory, "settings/db/password")).mode & 0o777).toBe(0o600);
    });

    test("a sidecar from -service carries calls to an app on loopback, and leaves with it", async () => {
      const [api, shop] = [
        await Service.add(agent, "api"),
        await Service.add(agent, "shop", "-calls=api"),
      ];
      const [port, proxyPort, upstreamPort] = [nextPort(), nextPort(), nextPort()];
      const proxy = `proxy { local_service_address = "127.0.0.1" config { bind_address = "${agent.address}" } }`;
      const check = `check { name = "Proxy" tcp = "${agent.address}:${proxyPort}" interval = "1s" }`;
      const sidecar = `port = ${proxyPort} ${proxy} ${check}`;
      const file = `service { name = "api" id = "one" connect { sidecar_service { ${sidecar} } } }`;
      writeFileSync(join(api.directory, "api.hcl"), file);
      expect((await api.admin("intention", "create", "shop", "api")).code).toBe(0);

      const app = ["env", "MODE=meshed", ...appAt("127.0.0.1", port)];
      const wrapper = api.start(`-service=api.hcl -port=${port} -check=/`, app);
      await api.catalog().toBe("one: passing");
      await using _sidecar = new Program(api.command("connect", "proxy", "-sidecar-for=one"));
      const upstream = ["-service=shop", `-upstream=api:${upstreamPort}`];
      await using _caller = new Program(shop.command("connect", "proxy", ...upstream));
      const call = async () => (await fetch(`http://127.0.0.1:${upstreamPort}`)).text();
      await eventually("a call passes the mesh", call, (body) => body === "meshed");

      expect(await wrapper.kill("SIGTERM")).toBe(0);
      await api.catalog("connect").toBe("");
    });

    test(
      "lock is held until its wrapper has drained and stopped the app",
      { tags: "nightly" },
      async () => {
        const report = await Service.add(agent, "report", "-lock=service/report");
        const [address, log] = [nextAddress(), join(report.directory, "log")];
        // The drain and the stop take longer than the five seconds that lock gives other commands.
        const script = `echo started >>${log}; trap 'sleep 2; cat ${log}; echo stopped >>${log}; exit' TERM; "$@" & wait`;
        const app = ["sh", "-c", script, "sh", ...appAt(address)];
        const args = report.runArgs(`-port=8080 -address=${address} -drain=4s`, app);
        const command = report.command("lock", "-shell=false", "service/report", ROLLCALL, ...args);
        const first = new Program(command);
        await report.catalog().toMatch(/: passing$/);
        await using _second = new Program(command);

        expect(await first.kill("SIGTERM")).toBe(0);
        expect(first.output.match(/started|killed/g)).toEqual(["started"]);
        await report.catalog().toMatch(/: passing$/);
        expect((await run(["cat", log])).stdout).toBe("started\nstopped\nstarted\n");
      },
    );

    test("an app starts without its agent, with its saved settings, and registers later", async () => {
      await using own = await startAgent(implementation);
      const early = await Service.add(own, "early", "-config=early");
      await own.request("/v1/kv/early/mode", { method: "PUT", body: "saved" });
      const start = () => early.start(`-port=8080 -config=early -settle=0s`, appAt(own.address));
      const first = start();
      await early.catalog().toBe("early-8080: passing");
      await first.kill("SIGTERM");

      own.program.child.kill("SIGSTOP");
      await using _second = start();
      await expect.poll(readApp(own.address)).toBe("saved");
      own.program.child.kill("SIGCONT");
      await early.catalog().toBe("early-8080: passing");
    });

    test("an agent without servers is reported as an outage, and the app starts", async () => {
      const flags = ['-hcl=acl { enabled = true default_policy = "deny" }'];
      await using client = new AgentProcess("client", { implementation, flags });
      await eventually("the agent responds", () => client.request("/v1/status/leader"), Boolean);
      const cold = new Service(client, "cold");
      writeFileSync(join(cold.directory, "cold.token"), ROOT);

      await using wrapper = cold.start("-port=8080", ["env", "MODE=up", ...appAt(client.address)]);
      await expect.poll(readApp(client.address)).toBe("up");
      await outputOf(wrapper).toMatch(/Warning: .*server/);
      expect(wrapper.output).not.toContain("service:write");
    });

    test(
      "an app behind a published port is listed there only while it works",
      { tags: "root-namespaces" },
      async () => {
        await using machines = await Machines.create(["container"]);
        const { hostAddress: host } = machines;
        const inner = machines.address("container");
        await using own = await startAgent(implementation, host);
        const published = await Service.add(own, "published");
        // Like Docker's proxy, it accepts connections whether or not the app runs.
        const proxy = createServer((near) => {
          const far = connect(8080, inner).on("error", () => near.destroy());
          near
            .on("error", () => far.destroy())
            .pipe(far)
            .pipe(near);
        });
        await once(proxy.listen(8080, host).unref(), "listening");

        const app = [
          "sh",
          "-c",
          'until [ -e go ]; do sleep 0.1; done; exec "$@"',
          "sh",
          ...appAt(inner),
        ];
        const flags = `-id=one -port=8080 -address=${host} -check=/ -timeout=2s`;
        await using _wrapper = published.start(flags, app, machines.commandPrefix("container"));
        await published.catalog().toContain(`Get "http://${host}:8080/"`);
        writeFileSync(join(published.directory, "go"), "");
        await published.catalog().toBe("one: passing");
        proxy.close();
      },
    );
  });
}
