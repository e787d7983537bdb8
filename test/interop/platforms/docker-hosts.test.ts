/**
 * The steps for Compose in docs/deploy/image.md on real engines, with TLS and ACLs that deny. The
 * box is the Docker host. The server and a caller are in another network namespace, so requests
 * cross the published ports.
 *
 * @module-tag nightly
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { blocksOf } from "../docs/page-blocks.ts";
import { PageShell } from "../docs/page-shell.ts";
import { readGuide } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { BOX_ADDRESS, type Box } from "./box.ts";
import {
  Container,
  dockerTags,
  ENGINES,
  IMAGE,
  quote,
  SOCKET_GROUP,
  startDocker,
  waitForOutput,
} from "./docker.ts";
import { ON_OTHER, OTHER_ADDRESS, prepareTwoMachines } from "./two-machines.ts";

const GUIDE = readGuide("deploy/image", "Docker Compose on several hosts");
const [SETUP = "", ADD_SERVICE = ""] = GUIDE.split("### Add a service");

/** A name server that answers every question with 192.0.2.80. */
const NAME_SERVER = `
  const socket = require("dgram").createSocket("udp4").on("message", (query, { port, address }) => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const [header, answer] = ["81800001000100000000", "c00c00010001000000000004c0000250"].map((hex) => Buffer.from(hex, "hex"));
    socket.send(Buffer.concat([query.subarray(0, 2), header, question, answer]), port, address);
  });
  socket.bind(53, "192.0.2.53");`;

/** An app that closes its listener on SIGTERM, and exits five seconds later. */
const APP = `echo ok >/tmp/health; httpd -f -p 8080 -h /tmp & trap 'kill $!; sleep 5; exit' TERM; wait`;

/**
 * Looks up `prices` and calls each instance, until there has been only one for seven seconds.
 * Prints the time from the first failed request to the last one.
 */
const CALLER = `
  const failures = [];
  let [requests, lastPairMs] = [0, performance.now()];
  while (performance.now() - lastPairMs < 7000) {
    const entries = await (await fetch("http://127.0.0.1:8500/v1/health/service/prices?passing")).json();
    if (entries.length !== 1) lastPairMs = performance.now();
    for (const { Node, Service } of entries) {
      const url = "http://" + Node.Address + ":" + Service.Port + "/health";
      await fetch(url).then((response) => response.text()).catch(() => failures.push(performance.now()));
      if (++requests === 10) console.log("calling");
    }
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  console.log(JSON.stringify({ requests, failed: failures.length, failingMs: failures.at(-1) - failures[0] || 0 }));`;

/** Prepares what the guide starts from: a secure cluster, a client agent's files, and images. */
async function prepareMachines(box: Box): Promise<void> {
  await prepareTwoMachines(box);
  await box.output(`ip -n other address add 192.0.2.53/32 dev lo
    sed -i '/^docker:/d' /etc/group; groupadd --non-unique --gid ${SOCKET_GROUP} docker
    rollcall secure init ${OTHER_ADDRESS}
    sed 's#/etc/rollcall.d#secure/server-1#; s#/var/lib/rollcall#/var/lib/server#' secure/server-1/agent.hcl >server.hcl`);
  const onOther = ON_OTHER.split(" ");
  box.startProgram([...onOther, "rollcall", "agent", "-config-file=server.hcl"]);
  box.startProgram([...onOther, process.execPath, "-e", NAME_SERVER]);
  const command = quote(`ENTRYPOINT ${JSON.stringify(["sh", "-c", APP])}`);
  await box.output(`rollcall secure create-tokens
    rollcall secure add-client app-1
    rollcall secure export nodes/app-1 | rollcall secure install
    docker create --name base ${IMAGE}
    docker commit --change ${command} base shop/orders
    for name in prices web; do docker tag shop/orders shop/$name; done`);
}

/** Returns a command that prints a `jq` expression for each instance, as the server reports it. */
const lookUp = (service: string, expression: string): string =>
  `${ON_OTHER} curl -fsS 'localhost:8500/v1/health/service/${service}' | jq -r '.[] | ${expression}'`;
const passing = (service: string): string => lookUp(`${service}?passing`, ".Service.ID");

for (const engine of ENGINES) {
  const tags = [...dockerTags(engine), "docker-compose", "ip", "perl"];
  describe.concurrent(engine, { tags }, () => {
    // The tests of an engine share its containers.
    const inTurn = { concurrent: false };
    let box: Box;
    let shell: PageShell;
    const operator = (command: string): string => `. secure/operator/environment.sh; ${command}`;

    beforeAll(async () => {
      box = await startDocker(engine);
      await prepareMachines(box);
      shell = new PageShell(box.command([]));
      // Only the commands for the operator's machine have the operator's credentials.
      const credentials = `. ${box.home}/secure/operator/environment.sh`;
      await shell.runBlocks([
        prepare(`rollcall() ( [ "$1" != acl ] || ${credentials}; exec /usr/bin/rollcall "$@" )`),
        ...blocksOf(SETUP),
      ]);
    });
    afterAll(async () => {
      shell?.[Symbol.dispose]();
      await box[Symbol.asyncDispose]();
    });

    test(
      "a container resolves other names, and DNS is closed to other machines",
      inTurn,
      async () => {
        expect(
          await box.output("docker exec rollcall-web-1 nslookup -type=a example.com."),
        ).toContain("192.0.2.80");
        const ask = `${ON_OTHER} curl -sS telnet://${BOX_ADDRESS}:53`;
        expect((await box.run(ask)).stderr).toContain("Failed to connect");
      },
    );

    test("requests to a stopping container fail for less than one second", inTurn, async () => {
      await shell.runBlocks([prepare("docker compose up -d --scale prices=2")]);
      await waitForOutput(box, `${passing("prices")} | wc -l`, "2");
      const node = [process.execPath, "--input-type=module", "-e", CALLER];
      const caller = box.startProgram([...ON_OTHER.split(" "), ...node]);
      await expect.poll(() => caller.output).toContain("calling");
      await box.output("docker stop rollcall-prices-2");
      await expect.poll(() => caller.output).toContain("}");
      const result = /\{.*\}/.exec(caller.output)?.[0] ?? "";
      expect((JSON.parse(result) as { failingMs: number }).failingMs, result).toBeLessThan(1000);
    });

    test("an instance leaves during `docker restart`, and returns", inTurn, async () => {
      await waitForOutput(box, passing("orders"), "app-1:rollcall-orders-1:8080");
      const restarted = box.output("docker restart rollcall-orders-1");
      await waitForOutput(box, passing("orders"), "");
      await restarted;
      // A stop signal that still counted would keep the instance out for 35 more seconds.
      await waitForOutput(box, passing("orders"), "app-1:rollcall-orders-1:8080", 25_000);
    });

    test("a container that only sleeps never passes its TCP check", inTurn, async () => {
      const labels = "--label SERVICE_NAME=orders --label SERVICE_CHECK_TCP=true";
      await using _dead = await Container.start(
        box,
        `--name dead -p 80 ${labels} --entrypoint sleep`,
        "600",
      );
      // The catalog gets a new output only after minutes, so this asks the container's own agent.
      const output = `curl -fsS localhost:8500/v1/agent/checks | jq -r '.["service:app-1:dead:80"].Output // ""'`;
      expect(await waitForOutput(box, output, /./)).toMatch(/10\.77\.0\.1:.*refused/);
      const status = `.Checks[] | select(.Type == "tcp") | .Status`;
      expect(await box.output(lookUp("orders", status))).toBe("critical");
    });

    test(
      "a crash loop makes `rollcall status` name the service, until it is stopped",
      inTurn,
      async () => {
        const flags =
          "--name loop --restart always -p 80 --label SERVICE_NAME=orders --entrypoint sh";
        await using loop = await Container.start(box, flags, "-c 'exit 3'");
        await waitForOutput(box, operator("rollcall status || true"), /orders/);
        await waitForOutput(box, operator("rollcall health orders || true"), /exited with code 3/);
        await loop.docker("stop");
        await waitForOutput(box, `${lookUp("orders", ".Service.ID")} | sed -n /loop/p`, "", 20_000);
      },
    );

    test(
      "a service that the token lacks is logged, and appears once it is added",
      inTurn,
      async () => {
        await box.output(
          "docker run -d --name billing -p 8080 --label SERVICE_NAME=billing shop/orders",
        );
        const [log, update] = blocksOf(ADD_SERVICE);
        await shell.runBlocks([log!]);
        expect(await box.output(passing("billing"))).toBe("");
        await shell.runBlocks([update!]);
        await waitForOutput(box, passing("billing"), "app-1:billing:8080", 130_000);
      },
    );
  });
}
