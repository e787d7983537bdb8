/** examples/compose: Docker Compose reads the file, and runc starts its containers in network namespaces. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { Container, CONTAINER_TAGS } from "./containers.ts";
import { Machines } from "../harness/machines.ts";
import { createDirectory, eventually, run } from "../harness/index.ts";

const path = (name: string): string => fileURLToPath(new URL(`../../${name}`, import.meta.url));

/** A service in the output of `docker compose config`. */
interface Service {
  readonly image: string;
  readonly command: readonly string[];
  readonly hostname?: string;
  readonly user?: string;
  readonly network_mode?: string;
  readonly ports?: readonly { readonly target: number; readonly published: string }[];
  readonly volumes: readonly {
    readonly type: "bind" | "volume";
    readonly source: string;
    readonly target: string;
    readonly read_only?: boolean;
  }[];
}

/** Returns a short name for a service's machine: `Machines` accepts 12 characters. */
const machineOf = (name: string): string => name.replace(/^service:|erver-/, "");

/** Starts a service as the engine would. @param scratch has the file `hosts`, and gets the volumes */
function startService(name: string, service: Service, machines: Machines, scratch: string) {
  const [uid = 0, gid = 0] = service.user?.split(":").map(Number) ?? [];
  const mounts = service.volumes.map(({ type, source, target, read_only = false }) => {
    const directory = type === "bind" ? source : join(scratch, source);
    if (type === "volume") mkdirSync(directory, { recursive: true });
    return { source: directory, destination: target, isReadOnly: read_only };
  });
  return Container.start({
    hostname: service.hostname ?? name,
    command: service.command,
    user: { uid, gid },
    network: machines.namespacePath(machineOf(service.network_mode ?? name)),
    mounts: [...mounts, { source: join(scratch, "hosts"), destination: "/etc/hosts" }],
  });
}

test("web finds api until it stops", { tags: [...CONTAINER_TAGS, "docker-compose"] }, async () => {
  const file = path("examples/compose/compose.yaml");
  const { stdout, stderr } = await run(["docker-compose", "-f", file, "config", "--format=json"]);
  expect(stderr).toBe("");
  const { services } = JSON.parse(stdout) as { services: Record<string, Service> };
  const { version } = JSON.parse(readFileSync(path("package.json"), "utf8")) as { version: string };
  const entries = Object.entries(services);
  for (const [, { image }] of entries) expect(image).toBe(`rollcall:${version}`);

  const scratch = createDirectory();
  const names = entries.filter(([, one]) => one.network_mode === undefined).map(([name]) => name);
  await using machines = await Machines.create(names.map(machineOf));
  const hosts = names.map((name) => `${machines.address(machineOf(name))} ${name}\n`);
  writeFileSync(join(scratch, "hosts"), `127.0.0.1 localhost\n${hosts.join("")}`);
  const containers = new Map<string, Container>();
  onTestFinished(async () => {
    for (const container of containers.values()) await container[Symbol.asyncDispose]();
  });
  for (const [name, service] of entries) {
    containers.set(name, await startService(name, service, machines, scratch));
  }

  /** Waits for the response at a port that the client publishes. */
  const waitFor = (published: string, url: string, expected: RegExp): Promise<string> => {
    const port = services["client"]?.ports?.find((one) => one.published === published)?.target;
    const read = async () =>
      (await fetch(`http://${machines.address("client")}:${port}${url}`)).text();
    return eventually(`${url} has ${expected}`, read, (text) => expected.test(text));
  };
  await waitFor("8080", "/", /^web received: hello from api\n$/);
  await waitFor("8500", "/v1/status/peers", /(:8300.*){3}/s);
  await waitFor("8500", "/v1/health/service/web?passing", /"Port": ?8080/);
  await waitFor("8500", "/ui/", /<title>Rollcall/);
  await containers.get("api")?.stop();
  await waitFor("8080", "/", /^api has no healthy instance\n$/);
});
