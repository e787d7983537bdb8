/**
 * The archive of the container image, without an engine. The tests in test/interop/platforms/ run
 * it on Docker and Kubernetes.
 *
 * @module-tag extended
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { VERSION } from "../../../src/model/version.ts";
import { createDirectory, eventually, Program, run } from "../harness/index.ts";
import { buildImageArchive } from "./release-files.ts";

interface ImageConfig {
  readonly created: string;
  readonly history: readonly { readonly empty_layer: boolean }[];
  readonly config: Readonly<Record<"Env" | "Entrypoint" | "Cmd", readonly string[]>> & {
    readonly Labels: object;
  };
}

/**
 * Runs the other arguments with the directory `$0` as their root. All its processes and mounts end
 * with `unshare`.
 */
const IN_ROOT = [
  ..."unshare --mount --net --pid --fork --kill-child sh -ec".split(" "),
  `cd "$0"; mkdir dev proc; touch dev/null; mount --bind /dev/null dev/null; mount -t proc proc proc; ip link set lo up
  exec setpriv --groups 0,999 chroot . /usr/bin/env -i "$@"`,
];

/** Starts a second container in the agent's network, and stops it as a container engine does. */
async function expectRunAsEntryPoint(agent: Program, entryPoint: readonly string[], root: string) {
  const inNetwork = ["nsenter", `--target=${agent.child.pid}`, "--net"];
  const app =
    "rollcall run -name=web -port=8080 -check=/passwd -drain=1s -config=web/ -- httpd -f -p 8080 -h /etc";
  await run([...inNetwork, "curl", "-sXPUT", "-d", "v1", "127.0.0.1:8500/v1/kv/web/mode"]);
  await using container = new Program([
    ...inNetwork,
    ..."unshare --mount --pid --fork --kill-child sh -ec".split(" "),
    'cd "$0"; mount --bind /dev/null dev/null; mount -t proc proc proc; exec chroot . /usr/bin/env -i "$@"',
    root,
    // A container engine sets this variable for the container's initial user.
    "HOME=/root",
    ...entryPoint,
    ...app.split(" "),
  ]);
  const readChecks = async () =>
    (await run([...inNetwork, "curl", "-s", "127.0.0.1:8500/v1/agent/checks"])).stdout.trim();
  const isPassing = (checks: string) =>
    checks.includes('"passing"') && !checks.includes('"critical"');
  await eventually("the app passes", readChecks, isPassing);

  const init = await run(["pgrep", "--parent", String(container.child.pid)]);
  expect(init.code).toBe(0);
  process.kill(Number(init.stdout), "SIGTERM");
  await eventually(
    "the container has stopped",
    async () => container.isRunning,
    (runs) => !runs,
  );
  expect(container.output).toMatch(
    /^rollcall: Starting the app .*\nrollcall: web-8080 is healthy\nrollcall: Draining for 1s\n$/,
  );
  expect(readdirSync(join(root, "consul/data/state"))).toEqual(["run-web-8080.json"]);
  expect([container.child.exitCode, await readChecks()]).toEqual([0, "{}"]);
}

test(
  "the image has its full name, its labels and the manual, and starts an agent as consul with the added groups, and an app under rollcall run",
  { tags: ["root-namespaces", "apt-get", "dpkg-deb"] },
  async () => {
    const [layout, root] = [createDirectory(), createDirectory()];
    const unpack = async (archive: string, directory: string): Promise<void> => {
      const unpacked = await run(["tar", "--numeric-owner", "-xf", archive, "-C", directory]);
      expect(unpacked.code, unpacked.stderr).toBe(0);
    };
    const read = (path: string): unknown => JSON.parse(readFileSync(join(layout, path), "utf8"));
    await unpack(await buildImageArchive(), layout);
    const annotations = { "io.containerd.image.name": `docker.io/library/rollcall:${VERSION}` };
    expect(read("index.json")).toMatchObject({ manifests: [{ annotations }] });
    const [{ Config, Layers }] = read("manifest.json") as [{ Config: string; Layers: string[] }];
    const { created, history, config } = read(Config) as ImageConfig;
    expect(new Date(created).getFullYear()).toBeGreaterThan(2020);
    expect(history.filter((step) => !step.empty_layer)).toHaveLength(Layers.length);
    expect(config.Labels).toMatchObject({ "org.opencontainers.image.version": VERSION });

    for (const layer of Layers) await unpack(join(layout, layer), root);
    const page = join(root, "usr/share/doc/rollcall/docs/runbooks/tokens.md");
    expect(readFileSync(page, "utf8")).toMatch(/^# /);

    await run(["chmod", "755", root]);
    const command = [...config.Env, ...config.Entrypoint, ...config.Cmd];
    await using agent = new Program([...IN_ROOT, root, ...command]);
    const enter = `exec nsenter --target $(pgrep --parent ${agent.child.pid}) --net --pid --root --wd /bin/sh -ec "$0"`;
    const script = `curl -fsS 127.0.0.1:8500/v1/status/leader | grep -q :8300
      grep -E '^(Uid|Gid|Groups)' /proc/$(pidof consul)/status`;
    const { stdout } = await eventually(
      "the agent has a leader",
      () => run(["sh", "-c", enter, script]),
      ({ code }) => code === 0,
    );
    expect(stdout).toMatch(/^Uid:(\s100){4}\nGid:(\s1000){4}\nGroups:\s999 1000 ?\n$/);

    await expectRunAsEntryPoint(agent, [...config.Env, ...config.Entrypoint], root);
  },
);
