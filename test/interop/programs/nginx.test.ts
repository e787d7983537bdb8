/**
 * Runs nginx and consul-template with the files of docs/services/nginx.md, against a client agent
 * of a cluster with only TLS, and with ACLs that deny. The test of the manual runs the commands of
 * that page with a development agent. scripts/test/peers.sh installs both programs.
 *
 * @module-tag root-namespaces
 * @module-tag curl
 * @module-tag jq
 * @module-tag nginx
 * @module-tag consul-template
 * @module-tag nightly
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { parsePage } from "../docs/page-blocks.ts";
import { readGuide } from "../docs/read-guide.ts";
import type { Program } from "../harness/index.ts";
import { SecureMachine } from "./secure-machine.ts";

const BLOCKS = parsePage(readGuide("services/nginx"));
const NGINX = "nginx -p . -c nginx.conf -e nginx.log".split(" ");
/** Two instances, which the same nginx serves. Each answers with its port. */
const INSTANCES =
  "server { listen 8081; listen [::1]:8082; location / { return 200 $server_port; } }";
const FIRST = "127.0.0.1:8081";
const SECOND = "[::1]:8082";

let machine: SecureMachine;
let consulTemplate: Program;

/** Registers an instance of `web` with a check that keeps its status. */
const register = (ID: string, Address: string, Port: number, Status = "passing") =>
  machine.api("agent/service/register", {
    ID,
    Name: "web",
    Address,
    Port,
    Check: { TTL: "1h", Status },
  });

const setStatus = (id: string, Status: string) =>
  machine.api(`agent/check/update/service:${id}`, { Status });

const readFile = () => machine.succeed("cat", "conf.d/web.conf");

/** Returns the addresses in the generated file to which nginx sends requests. */
const readServers = async (): Promise<string> =>
  [...(await readFile()).matchAll(/server (\S+) max_fails/g)].map(([, server]) => server).join(" ");

const untilServers = (...servers: readonly string[]) =>
  machine.until(`the file has [${servers.join(" ")}]`, readServers, servers.join(" "));

const request = () => machine.request("http://127.0.0.1:8080");
const untilResponse = (start: string) =>
  machine.until(`nginx answers ${start}`, async () => (await request()).startsWith(start));

beforeAll(async () => {
  machine = new SecureMachine();
  await machine.boot();
  for (const block of BLOCKS) {
    if (block.kind !== "file") continue;
    const text = block.text.replaceAll("/etc/rollcall-cli", "secure/operator");
    machine.write(block.name, text.replace("/etc/nginx/", ""));
  }
  const commands = BLOCKS.flatMap((block) =>
    block.kind === "command" && block.runBy !== undefined ? [block.command] : [],
  );
  await machine.succeed("sh", "-ec", [". secure/operator/environment.sh", ...commands].join("\n"));

  machine.write("conf.d/instances.conf", INSTANCES);
  await machine.succeed(...NGINX);
  const flags = ["-config=consul-template.hcl", "-config=secure.hcl"];
  consulTemplate = machine.start("consul-template", "consul-template", ...flags);
});
afterAll(() => machine[Symbol.asyncDispose]());

test("nginx answers 502 before the first instance is registered", () => untilResponse("502"));

test("instances with IPv4, with IPv6 and with a warning get requests", async () => {
  await register("web-1", "127.0.0.1", 8081);
  await register("web-2", "::1", 8082, "warning");
  await untilServers(FIRST, SECOND);
  await untilResponse("200 8081");
  await untilResponse("200 8082");
});

test("a registration can neither add settings to nginx nor make its configuration invalid", async () => {
  const invalid: readonly (readonly [address: string, port: number])[] = [
    ["127.0.0.1:1; } server { listen 9999; root /; } upstream other { server 127.0.0.1", 80],
    ["127.0.0.1\ninclude /etc/passwd;", 80],
    ["unknown.example", 80],
    ["999.0.0.1", 80],
    ["127.0.0.1", 0],
    [":::", 80],
    ["1:2:3", 80],
    ["12345::1", 80],
    ["1:2:3:4:5::6:7:8:9", 80],
  ];
  for (const [at, [address, port]] of invalid.entries()) {
    await register(`invalid-${at}`, address, port);
  }
  const countLeftOut = async () => String((await readFile()).match(/# Skipped/g)?.length);
  await machine.until("all are left out", countLeftOut, String(invalid.length));
  expect(await readServers()).toBe(`${FIRST} ${SECOND}`);
  await machine.succeed(...NGINX, "-t");
});

test("nginx answers 502 and can restart while no instance is healthy", async () => {
  await setStatus("web-1", "critical");
  await setStatus("web-2", "critical");
  await untilServers();
  await untilResponse("502");

  await machine.succeed(...NGINX, "-s", "stop");
  await untilResponse("000");
  await machine.succeed(...NGINX);
  await untilResponse("502");

  await setStatus("web-1", "passing");
  await untilResponse("200 8081");
});

test.for(["service", "node_prefix"])(
  "without the rule %s, the token gets no instance and no error",
  async (rule) => {
    const policy = await machine.api<{ ID: string; Rules: string }>("acl/policy/name/nginx");
    const Rules = policy.Rules.replace(new RegExp(`^${rule} .*`, "m"), "");
    await machine.api("acl/policy", { Name: rule, Rules });
    const { SecretID } = await machine.api<{ SecretID: string }>("acl/token", {
      Policies: [{ Name: rule }],
    });
    machine.write("weaker.token", SecretID);
    const flags = ["-template=web.conf.tpl:other.conf", "-config=secure.hcl", "-once", "-dry"];
    const render = (file: string) =>
      machine.succeed("consul-template", ...flags, `-consul-token-file=${file}`);
    expect(await render("nginx.token")).toContain(FIRST);
    expect(await render("weaker.token")).not.toContain(FIRST);
  },
);

test("the file follows the instances after a change of the leader", async () => {
  await machine.replaceLeader();
  await setStatus("web-2", "passing");
  await untilServers(FIRST, SECOND);
});

test("nginx keeps its instances while no server responds, and without the agent", async () => {
  const countRetries = () => consulTemplate.output.split("retry attempt").length;
  const untilRetries = (more: number) => {
    const count = countRetries() + more;
    return machine.until("consul-template retries", async () => countRetries() >= count);
  };
  // One of the servers has been killed already.
  await machine.run("sh", "-c", "for file in /run/server-*.pid; do kill -KILL $(cat $file); done");
  await untilRetries(1);
  expect(await readServers()).toBe(`${FIRST} ${SECOND}`);

  await machine.signal("client", "KILL");
  await untilRetries(2);
  expect(await readServers()).toBe(`${FIRST} ${SECOND}`);
  expect(await request()).toMatch(/^200/);
});
