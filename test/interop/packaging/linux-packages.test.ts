/**
 * The deb and the rpm, in a minimal Debian root: installation beside Consul, upgrade and removal.
 * debootstrap downloads the root from a Debian mirror. test/interop/platforms/ runs their unit.
 *
 * @module-tag root-namespaces
 * @module-tag debootstrap
 * @module-tag dpkg-deb
 * @module-tag nightly
 */
import { chmodSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AGENT_NODE, createDirectory, run, type CommandResult } from "../harness/index.ts";
import { buildExecutable } from "./release-files.ts";

const UNIT = "/usr/lib/systemd/system/rollcall.service";

let root: string;
// Faster than `rmSync`, which needs 10 s for a whole system.
afterAll(() => run(["rm", "-rf", "--one-file-system", root]));

/** Returns a function that runs a shell command, which must succeed, and returns its output. */
const shellOf =
  (start: (argv: readonly string[]) => Promise<CommandResult>) =>
  async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await start(["sh", "-ec", command]);
    expect(code, `${command}\n${stdout}${stderr}`).toBe(0);
    return stdout.trim();
  };
const onHost = shellOf(run);
/** Like chroot, with /proc in a mount namespace of its own. */
const chrootCommand = (): string[] => ["unshare", `--mount-proc=${root}/proc`, "chroot"];
const inRoot = shellOf((argv) => run([...chrootCommand(), root, ...argv]));

beforeAll(async () => {
  root = createDirectory();
  // The agent's user must be able to enter it.
  chmodSync(root, 0o755);
  // In a mount namespace: what debootstrap mounts below the root cannot remain there.
  await onHost(`unshare --mount debootstrap --variant=minbase bookworm ${root}`);
  const script = `
    import { execFileSync as run } from "node:child_process";
    import { buildLinuxPackages } from "${new URL("../../../scripts/release/linux-packages.ts", import.meta.url).href}";
    const [executable, release] = process.argv.slice(-2);
    buildLinuxPackages({ executable, target: "linux-x64", version: "1.0.0", release, run, report: () => {} });`;
  const node = [AGENT_NODE, "--input-type=module", "-e", script];
  const built = await run([...node, await buildExecutable(), join(root, "opt")]);
  expect(built.code, built.stderr).toBe(0);
});

/**
 * The parts of a package `consul` that, like HashiCorp's and Debian's, contains /usr/bin/consul.
 */
const CONSUL_PACKAGE = {
  program: `mkdir -p usr/bin; printf '#!/bin/sh\\necho original\\n' >usr/bin/consul; chmod +x usr/bin/consul`,
  control: "Package: consul\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n",
  spec: "Name: consul\nVersion: 1\nRelease: 1\nSummary: none\nLicense: none\nBuildArch: noarch\n%description\n",
};

const rpm = (args: string): Promise<string> => onHost(`cd ${root}/opt; rpm --root ${root} ${args}`);
const installDeb = "apt-get install -y --no-install-recommends --reinstall /opt/rollcall_*.deb";

const FORMATS = {
  deb: {
    install: () => inRoot(installDeb),
    upgrade: () => inRoot(installDeb),
    verify: () => inRoot("dpkg --verify rollcall | grep -v /usr/share/ || true"),
    remove: () => inRoot("apt-get remove -y rollcall"),
    async installConsul() {
      mkdirSync(join(root, "tmp/consul/DEBIAN"), { recursive: true });
      writeFileSync(join(root, "tmp/consul/DEBIAN/control"), CONSUL_PACKAGE.control);
      await inRoot(
        `cd /tmp/consul; ${CONSUL_PACKAGE.program}; dpkg-deb -b . ..; dpkg -i ../consul_*.deb`,
      );
    },
    removeConsul: () => inRoot("dpkg --purge consul"),
    purge: () => inRoot("apt-get purge -y rollcall"),
  },
  // The database of rpm does not know Debian's libraries.
  rpm: {
    install: () => rpm("--install --nodeps rollcall-*.rpm"),
    upgrade: () => rpm("--reinstall --nodeps rollcall-*.rpm"),
    verify: () => rpm("--verify --nodeps rollcall"),
    remove: () => rpm("--erase rollcall"),
    async installConsul() {
      const files = `%install\nmkdir -p %{buildroot}; cd %{buildroot}; ${CONSUL_PACKAGE.program}\n%files\n/usr/bin/consul\n`;
      writeFileSync(join(root, "tmp/consul.spec"), CONSUL_PACKAGE.spec + files);
      await onHost(`rpmbuild -bb --quiet -D "_topdir ${root}/tmp/rpm" ${root}/tmp/consul.spec`);
      await rpm("--install --nodeps ../tmp/rpm/RPMS/noarch/consul-*.rpm");
    },
    removeConsul: () => rpm("--erase consul"),
    purge: () => inRoot("rm -r /etc/rollcall.d /var/lib/rollcall; userdel rollcall"),
  },
};

for (const name of ["deb", "rpm"] as const) {
  test(
    `the ${name} sets owners and modes, keeps the data, and provides the command consul unless Consul does`,
    { tags: name === "rpm" ? ["rpmbuild"] : [] },
    async () => {
      const format = FORMATS[name];
      const readVersion = (): Promise<string> => inRoot("consul version | head -n 1");
      await format.install();
      expect(await format.verify()).toBe("");
      const owners = "stat -c '%a %U:%G %n' /etc/rollcall.d /etc/rollcall.d/* /var/lib/rollcall";
      expect((await inRoot(owners)).split("\n")).toEqual([
        "750 root:rollcall /etc/rollcall.d",
        "640 root:rollcall /etc/rollcall.d/00-defaults.hcl",
        "640 root:rollcall /etc/rollcall.d/rollcall.hcl",
        "750 rollcall:rollcall /var/lib/rollcall",
      ]);
      const page = "/usr/share/doc/rollcall/docs/runbooks/tokens.md";
      expect(await inRoot(`stat -c '%a %U' ${page}`)).toBe("644 root");

      // Other tests add private addresses to this machine, among which an agent cannot choose.
      writeFileSync(join(root, "tmp/bind.hcl"), 'bind_addr = "127.0.0.1"');
      const validate = "rollcall validate /etc/rollcall.d /tmp/bind.hcl";
      expect(await inRoot(validate)).toContain("is valid");

      await inRoot("install -o rollcall -m 0600 /dev/null /etc/rollcall.d/agent.hcl");
      await inRoot("mkdir /var/lib/rollcall/raft");
      const before = await inRoot(owners);
      await format.upgrade();
      expect(await inRoot(owners)).toBe(before);
      expect(await readVersion()).toBe("Consul v1.16.4");

      await format.installConsul();
      expect(await readVersion()).toBe("original");
      await format.remove();
      expect(await readVersion()).toBe("original");
      await format.install();
      expect(await readVersion()).toBe("original");
      await format.removeConsul();
      expect(await readVersion()).toBe("Consul v1.16.4");

      await format.remove();
      expect(await inRoot("find /usr/bin -name consul -o -name rollcall")).toBe("");
      expect(existsSync(join(root, "var/lib/rollcall/raft"))).toBe(true);
      await format.purge();
      expect(await inRoot("getent passwd rollcall || true")).toBe("");
      for (const path of [UNIT, "/etc/rollcall.d", "/var/lib/rollcall"]) {
        expect(existsSync(join(root, path)), path).toBe(false);
      }
    },
  );
}
