/**
 * An agent in the image registers the containers of a real engine (docs/services/containers.md).
 *
 * @module-tag nightly
 */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { blocksOf } from "../docs/page-blocks.ts";
import { PageShell } from "../docs/page-shell.ts";
import { BOX_ADDRESS, type Box } from "./box.ts";
import {
  Container,
  dockerTags,
  ENGINES,
  IMAGE,
  PODMAN,
  SOCKET_GROUP,
  startDocker,
  waitForOutput,
} from "./docker.ts";

/**
 * Without an event, the agent compares every 30 seconds. A change that takes less time has followed
 * from its event.
 */
const BEFORE_NEXT_COMPARISON_MS = 20_000;

const HTTPD = "-f -p 80 -h /tmp";
const labelsOf = (name: string): string =>
  `--label SERVICE_NAME=${name} --label SERVICE_PORT=80 --entrypoint httpd`;

/**
 * Returns a command that prints `address:port` of the instances.
 *
 * @param service can be followed by a query
 */
const instancesOf = (service: string): string =>
  `curl -fsS 'localhost:8500/v1/health/service/${service}' | jq -r '.[].Service | "\\(.Address):\\(.Port)"'`;

for (const engine of [...ENGINES, PODMAN] as const) {
  describe.concurrent(engine, { tags: dockerTags(engine) }, () => {
    // The events of one test would cause comparisons in another one.
    const inTurn = { concurrent: false };
    let box: Box;
    beforeAll(async () => {
      box = await startDocker(engine);
    });
    afterAll(() => box[Symbol.asyncDispose]());

    test("docs/services/containers.md", inTurn, async ({ onTestFinished }) => {
      onTestFinished(async () => void (await box.run("docker rm --force rollcall web.1")));
      const page = readFileSync(
        new URL("../../../docs/services/containers.md", import.meta.url),
        "utf8",
      );
      using shell = new PageShell(box.command([]));
      await shell.runBlocks(blocksOf(page));
    });

    describe("with an agent that starts as the user consul", inTurn, () => {
      let agent: Container;
      beforeAll(async () => {
        const access = `--user consul --group-add ${SOCKET_GROUP} -v /run/docker.sock:/run/docker.sock`;
        const command = `agent -dev -bind=${BOX_ADDRESS} -hcl='containers { enabled = true }'`;
        agent = await Container.start(box, `--network host ${access}`, command);
        // A test that expects no instance would also pass with an agent that cannot use the engine.
        await Container.start(box, labelsOf("steady"), HTTPD);
        await waitForOutput(box, instancesOf("steady"), /:80$/);
      });

      test("a container that is killed loses its service before the next comparison", async () => {
        // Docker 20.10 updates its list a moment after the event, so one attempt could succeed by
        // chance.
        for (const port of [8091, 8092, 8093]) {
          await using killed = await Container.start(box, `-p ${port}:80 ${labelsOf("k")}`, HTTPD);
          await waitForOutput(box, instancesOf("k"), `:${port}`);
          await killed.docker("kill");
          await waitForOutput(box, instancesOf("k"), "", BEFORE_NEXT_COMPARISON_MS);
        }
      });

      test("a container in a crash loop is not passing, and never has the node's address", async () => {
        const flags = `--restart always --health-cmd true ${labelsOf("loop")} --entrypoint false`;
        await using loop = await Container.start(box, flags);
        const watch = `until [ "$(docker inspect -f {{.RestartCount}} ${loop.id})" -ge 7 ]; do
          ${instancesOf("loop?passing")}; ${instancesOf("loop")} | sed -n /^:/p; sleep 0.3; done`;
        expect(await box.output(watch)).toBe("");
      });

      test("a container is passing only while it is healthy and not paused", async () => {
        const flags = `--health-cmd 'test -e /tmp/ready' --health-interval 1s --health-retries 1`;
        await using web = await Container.start(box, `${flags} ${labelsOf("web")}`, HTTPD);
        const instance = `${await web.address()}:80`;
        await waitForOutput(box, instancesOf("web"), instance);
        expect(await box.output(instancesOf("web?passing"))).toBe("");
        for (const [change, passing] of [
          [() => web.exec("touch /tmp/ready"), instance],
          [() => web.docker("pause"), ""],
          [() => web.docker("unpause"), instance],
          [() => web.exec("rm /tmp/ready"), ""],
        ] as const) {
          await change();
          // Podman leaves the schedule of health checks to systemd, which the box lacks.
          if (engine === PODMAN) await box.run(`podman healthcheck run ${web.id}`);
          await waitForOutput(box, instancesOf("web?passing"), passing, BEFORE_NEXT_COMPARISON_MS);
        }
      });

      test("a service has the address of the network that its container uses", async () => {
        await using owner = await Container.start(box, "--name owner --entrypoint sleep", "600");
        const start = (name: string, network: string): Promise<Container> =>
          Container.start(box, `--network ${network} ${labelsOf(name)}`, HTTPD);
        await using _none = await start("none", "none");
        await using _shared = await start("shared", "container:owner");
        await using _host = await start("host", "host");
        await waitForOutput(box, instancesOf("host"), ":80", BEFORE_NEXT_COMPARISON_MS);
        await waitForOutput(box, instancesOf("shared"), /./);
        expect(await box.output(instancesOf("shared"))).toBe(`${await owner.address()}:80`);
        expect(await box.output(instancesOf("none"))).toBe("");
      });

      test("each port of a published range is a service", async () => {
        await using _range = await Container.start(
          box,
          `-p 9000-9001:80-81 ${labelsOf("range")}`,
          HTTPD,
        );
        await waitForOutput(box, instancesOf("range-81"), ":9001", BEFORE_NEXT_COMPARISON_MS);
        expect(await box.output(instancesOf("range-80"))).toBe(":9000");
      });

      if (engine === PODMAN) {
        test("a container in a pod has only its own port", async ({ onTestFinished }) => {
          onTestFinished(async () => void (await box.run("podman pod rm --force shop")));
          await box.output(`podman pod create --name shop -p 9070:70 -p 9080:80 \\
            --infra-image ${IMAGE} --infra-command 'sleep 600'`);
          await Container.start(box, `--pod shop ${labelsOf("member")}`, HTTPD);
          await waitForOutput(box, instancesOf("member"), ":9080", BEFORE_NEXT_COMPARISON_MS);
        });
      }

      test("a container gets its service back after SERVICE_CHECK_DEREGISTER_AFTER", async () => {
        const check = ["HTTP=/ready", "INTERVAL=2s", "DEREGISTER_AFTER=1m"]
          .map((label) => `--label SERVICE_CHECK_${label}`)
          .join(" ");
        await using back = await Container.start(box, `${check} ${labelsOf("back")}`, HTTPD);
        const follow = `grep -m 1 'critical for too long' <(timeout 150 docker logs -f ${agent.id} 2>&1)`;
        await box.output(follow);
        await back.exec("touch /tmp/ready");
        await waitForOutput(box, instancesOf("back?passing"), `${await back.address()}:80`);
      });
    });
  });
}
