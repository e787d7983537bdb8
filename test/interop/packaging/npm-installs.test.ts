/**
 * The ways to install the npm package from a repository in which nothing is installed or built.
 * packages.test.ts tests the contents of the package.
 *
 * @module-tag nightly
 */
import { Resolver } from "node:dns/promises";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { AgentProcess, createDirectory, eventually, run } from "../harness/index.ts";

const CHECKOUT = fileURLToPath(new URL("../../..", import.meta.url));

/** A user's shell has neither the variables of `npm test` nor the programs of the checkout. */
const PATH = (process.env["PATH"] ?? "")
  .split(":")
  .filter((directory) => !directory.includes("node_modules"))
  .join(":");
const USER_ENVIRONMENT = [
  "env",
  ...Object.keys(process.env)
    .filter((name) => name.startsWith("npm_"))
    .map((name) => `--unset=${name}`),
  `PATH=${PATH}`,
];

/** Runs a script that must succeed, and returns its standard output. */
async function shell(directory: string, script: string): Promise<string> {
  const command = [...USER_ENVIRONMENT, "sh", "-ec", `cd "$0"; ${script}`, directory];
  const { code, stdout, stderr } = await run(command);
  expect(code, stdout + stderr).toBe(0);
  return stdout.trim();
}

function createProject(): string {
  const project = createDirectory();
  writeFileSync(join(project, "package.json"), '{ "private": true }');
  return project;
}

async function expectAgentToResolveService(command: string): Promise<void> {
  await using agent = new AgentProcess("dev", { command: [command], env: { PATH } });
  const register = `${command} services register -http-addr=${agent.address}:8500 -name=web -address=10.1.2.3`;
  const hasStarted = async () => agent.output.includes("agent running!") || !agent.isRunning;
  await eventually("the agent has started", hasStarted, Boolean);
  expect(agent.isRunning, agent.output).toBe(true);
  await shell("/", register);

  const resolver = new Resolver();
  resolver.setServers([`${agent.address}:8600`]);
  const resolve = () => resolver.resolve4("web.service.consul");
  expect(await eventually("the service resolves", resolve, Boolean)).toEqual(["10.1.2.3"]);
}

/** Uses the command, and the library as an ES module and as CommonJS. */
async function expectProjectToWork(project: string): Promise<void> {
  await expectAgentToResolveService(join(project, "node_modules/.bin/rollcall"));
  const use = `.startAgent().then((agent) => agent.close())`;
  await shell(project, `node --input-type=module -e '(await import("rollcall"))${use}'`);
  await shell(project, `node --no-experimental-require-module -e 'require("rollcall")${use}'`);
}

let repository: string;
beforeAll(async () => {
  repository = createDirectory();
  // Changes that are not committed yet belong to the test.
  await shell(
    CHECKOUT,
    `git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C ${repository}
    cd ${repository}; git init --quiet; git add --all --force
    git -c user.name=test -c user.email=test@example.com commit --quiet --message=test`,
  );
});

test("a Git URL installs the command and the library", async () => {
  const project = createProject();
  await shell(project, `npm install git+file://${repository}`);
  await expectProjectToWork(project);
});

test("a global install from a Git URL fails, with a command that installs the tarball", async () => {
  const prefix = createDirectory();
  const global = `export npm_config_prefix=${prefix};`;
  const error = await shell(prefix, `${global} ! npm install -g git+file://${repository} 2>&1`);
  const advice = /npm install --global ".*/.exec(error)?.[0];
  expect(advice, error).toBeDefined();
  await shell(prefix, `${global} ${advice}`);
  await expectAgentToResolveService(join(prefix, "bin/rollcall"));
});

test("a Git URL without scripts installs a command that advises the tarball", async () => {
  const project = createProject();
  await shell(project, `npm install --ignore-scripts git+file://${repository}`);
  const { code, stderr } = await run([join(project, "node_modules/.bin/rollcall"), "version"]);
  expect(code).toBe(1);
  expect(stderr).toContain("run 'npm pack' there, and install the .tgz file");
});

test("a clone builds nothing for npm ci, and installs as a folder and as a tarball", async () => {
  const clone = createDirectory();
  await shell(clone, `git clone --quiet ${repository} .; npm ci`);
  expect(existsSync(join(clone, "dist"))).toBe(false);
  await shell(clone, "rm -r node_modules");

  const prefix = createDirectory();
  await shell(clone, `npm install --global --prefix=${prefix} .`);
  await expectAgentToResolveService(join(prefix, "bin/rollcall"));

  const linked = createProject();
  await shell(linked, `npm install ${clone}`);
  await expectProjectToWork(linked);

  const tarball = join(clone, await shell(clone, "npm pack --silent"));
  const project = createProject();
  await shell(project, `npm install ${tarball}`);
  await expectProjectToWork(project);
  expect(readFileSync(join(project, "package-lock.json"), "utf8")).not.toContain(
    "hasInstallScript",
  );

  // An unpacked tarball is a folder too, but has no sources.
  const vendoring = createProject();
  await shell(vendoring, `tar -xf ${tarball}; npm install ./package`);
  await expectProjectToWork(vendoring);
});
