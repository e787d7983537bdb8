/**
 * The programs and privileges that tests need besides Node. Each is a tag of vitest: a test names
 * its requirements with `{ tags: ["envoy"] }`, or a file with `@module-tag`. If the machine lacks
 * one, the test is skipped, which fails each suite but the quick one.
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { PACKAGED_NODE } from "../../../scripts/run-program.mjs";
import { ENVOY_VERSIONS } from "../../../src/model/version.ts";
import { hasPreviousRelease } from "../cluster/previous-release.ts";

/** The path of Consul 1.16.4, which no package registry has. */
export const CONSUL_1_16: string | undefined = process.env["CONSUL_1_16"] || undefined;

/** Whether tests use their full sizes, as in the nightly suite. It selects no tests. */
export const IS_FULL_SIZE = process.env["FULL_SIZE"] === "1";

/** A nightly test, or one of full size, may need all the time of a part of the nightly suite. */
export const NIGHTLY_TIMEOUT_MS = 20 * 60_000;

/** Ends a test that hangs. It is above the deadline of `eventually`, whose error says more. */
export const TEST_TIMEOUT_MS = IS_FULL_SIZE ? NIGHTLY_TIMEOUT_MS : 3 * 60_000;

/** The commands of the supported releases of Envoy, newest first. */
export const ENVOYS = ENVOY_VERSIONS.map((release, i) => (i === 0 ? "envoy" : `envoy-${release}`));

/** Returns the path of a file in a directory of `PATH`; undefined if there is none. */
export function findProgram(name: string): string | undefined {
  const directories = (process.env["PATH"] ?? "").split(delimiter);
  return directories.map((directory) => join(directory, name)).find((path) => existsSync(path));
}

/** Returns the standard output of a command; undefined if it fails. */
function outputOf(command: string, ...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync(command, args, { encoding: "utf8" });
  return status === 0 ? stdout : undefined;
}

/** Tags that need the program of their name in `PATH`. */
const COMMANDS = `
  age apt-get busybox caddy cc celery chromium cni-plugins consul-template coredns curl debootstrap dig dnsmasq docker-compose dpkg-deb envconsul etcd fabio firefox-esr go gunicorn haproxy helm ip iptables jq
  libfaketime minio mvn nginx node-consul nomad openssl patroni perl pkill postgres prometheus promtool psql python-consul python3 redis-cli redis-server rpmbuild
  serf systemd-notify terraform-provider-consul tofu traefik unbound vault zsh`
  .trim()
  .split(/\s+/);

/** Tags that need the tree of their name: unpacked packages for a `Box` of the platform tests. */
const TREES = ["container-runtime", "docker-20", "docker-26", "kubernetes", "podman-4"];

const BOX_SCRIPT = fileURLToPath(new URL("../platforms/box.sh", import.meta.url));
/**
 * The same for the machines with systemd: the tree with systemd-nspawn, and the systems that it
 * boots.
 */
const SYSTEMD_TREES = ["nspawn", "openssh", "debian-root", "debian-shop"];

/** `@module-tag` accepts no dot in a name. */
const OTHER_REQUIREMENTS: Readonly<Record<string, () => boolean>> = {
  /** Other systems have only one loopback address. */
  linux: () => process.platform === "linux",
  /** With PowerShell for Windows, a tree of scripts/test/peers.sh. */
  wine: () =>
    process.arch === "x64" &&
    ["wine", "windows-powershell"].every((name) => findProgram(name) !== undefined),
  "consul-1_16": () => CONSUL_1_16 !== undefined,
  /** The Node of the single executable, which npm installs. */
  "executable-node": () => existsSync(PACKAGED_NODE),
  /** The git history with the commit of the previous release. */
  "previous-release": hasPreviousRelease,
  /** A tree of scripts/test/peers.sh, with qemu and the libraries for arm64. */
  "arm64-emulator": () => findProgram("arm64-emulator") !== undefined,
  /** The emulator of a whole machine, and the kernel that scripts/test/peers.sh provides for it. */
  qemu: () =>
    ["qemu-system-x86_64", "guest-linux"].every((name) => findProgram(name) !== undefined),
  /** Debian has the modules for virtual environments in a package of their own. */
  "python3-venv": () => outputOf("python3", "-c", "import ensurepip, pip") !== undefined,
  gpg: () => findProgram("gpg") !== undefined && findProgram("gpgv") !== undefined,
  root: () => process.getuid?.() === 0,
  /** Only root may attach it to a process that is not its child. */
  strace: () => process.getuid?.() === 0 && findProgram("strace") !== undefined,
  /** For `Machines` and for containers. */
  "root-namespaces": () =>
    process.getuid?.() === 0 && outputOf("unshare", "--net", "--mount", "ip", "link") !== undefined,
  /** For `SlowLinks`. */
  tun: () => existsSync("/dev/net/tun") && findProgram("perl") !== undefined,
  /**
   * For a `Box`: cgroups that root can change, and a temporary directory that can hold the changes
   * of an overlay.
   */
  cgroups: () => outputOf("bash", BOX_SCRIPT, "check", "box") !== undefined,
  /** For `unshare --map-root-user`, which needs no root. */
  "user-namespaces": () =>
    outputOf("unshare", "--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "true") !==
    undefined,
};

const PROGRAMS = [...COMMANDS, ...TREES, ...SYSTEMD_TREES, ...ENVOYS];

/** The gate provides these. scripts/test/tools.sh and peers.sh install the programs among them. */
const GATE_REQUIREMENTS = `
  age apt-get cgroups chromium curl dig dnsmasq dpkg-deb envoy executable-node ip iptables jq linux openssl
  perl pkill previous-release python3 root root-namespaces serf user-namespaces zsh`
  .trim()
  .split(/\s+/);

/** A test with one of these tags belongs to `npm run test:extended`, unless it is nightly. */
export const EXTENDED_REQUIREMENTS = [...PROGRAMS, ...Object.keys(OTHER_REQUIREMENTS)].filter(
  (name) => !GATE_REQUIREMENTS.includes(name),
);

interface Tag {
  readonly name: string;
  readonly skip?: true;
}

/** Returns the tags for the configuration of vitest. */
export function requirementTags(): Tag[] {
  const missing = [
    ...PROGRAMS.filter((name) => findProgram(name) === undefined),
    ...Object.keys(OTHER_REQUIREMENTS).filter((name) => OTHER_REQUIREMENTS[name]?.() !== true),
  ];
  // A tag with `skip: false` would override the other tags of a test.
  return [...PROGRAMS, ...Object.keys(OTHER_REQUIREMENTS)].map((name) =>
    missing.includes(name) ? { name, skip: true } : { name },
  );
}
