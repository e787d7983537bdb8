/**
 * Packages for Debian and RPM distributions: the executable with its user, systemd unit,
 * configuration, completion and manual.
 */
import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { required } from "../required.ts";

const source = (name: string) => fileURLToPath(new URL(`../../packaging/${name}`, import.meta.url));
const SUMMARY = "Service discovery, health checks and a key/value store";
const ARCHITECTURES: Record<string, { deb: string; rpm: string }> = {
  "linux-x64": { deb: "amd64", rpm: "x86_64" },
  "linux-arm64": { deb: "arm64", rpm: "aarch64" },
};
const UNIT_DIR = "/usr/lib/systemd/system";
const UNITS = ["rollcall.service", "rollcall-replica@.service"];
const CONFIG_DIR = "/etc/rollcall.d";
const CONFIG_FILES = ["00-defaults.hcl", "rollcall.hcl"];
const CONFIG_PATHS = CONFIG_FILES.map((name) => `${CONFIG_DIR}/${name}`);

interface LinuxPackagesOptions {
  readonly executable: string;
  /** A Linux target of scripts/build/node-programs.ts. */
  readonly target: string;
  readonly version: string;
  /** The directory that receives the packages. */
  readonly release: string;
  /** Runs a program, and throws if it fails. */
  readonly run: (program: string, args: readonly string[]) => unknown;
  /** Receives messages about the progress. */
  readonly report: (text: string) => void;
}

interface PackageOptions extends Pick<LinuxPackagesOptions, "version" | "release" | "run"> {
  /** The directory with the installed files. */
  readonly folder: string;
  readonly architecture: string;
}

/** Writes the installed files below `folder`. */
function stage(folder: string, executable: string) {
  const write = (path: string, text: string, mode = 0o644) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true, mode: 0o755 });
    writeFileSync(join(folder, path), text);
    chmodSync(join(folder, path), mode);
  };
  write("usr/bin/rollcall", "");
  cpSync(executable, join(folder, "usr/bin/rollcall"));
  chmodSync(join(folder, "usr/bin/rollcall"), 0o755);
  for (const name of UNITS) {
    const unit = readFileSync(source(name), "utf8").replaceAll("/usr/local/bin/", "/usr/bin/");
    write(`${UNIT_DIR}/${name}`, unit);
  }
  for (const name of CONFIG_FILES) {
    write(`${CONFIG_DIR}/${name}`, readFileSync(source(`linux/${name}`), "utf8"), 0o640);
  }
  chmodSync(join(folder, CONFIG_DIR), 0o750);
  write(
    "usr/share/bash-completion/completions/rollcall",
    "complete -C /usr/bin/rollcall rollcall\n",
  );

  const manPage = execFileSync(source("../bin/rollcall"), ["man"], { encoding: "utf8" });
  write("usr/share/man/man1/rollcall.1", manPage);
  write("usr/share/doc/rollcall/copyright", readFileSync(source("../LICENSE"), "utf8"));
  execFileSync(source("copy-manual.sh"), [join(folder, "usr/share/doc/rollcall")]);
}

function buildDeb({ folder, architecture, version, release, run }: PackageOptions) {
  mkdirSync(join(folder, "DEBIAN"));
  const control = {
    Package: "rollcall",
    Version: version,
    Architecture: architecture,
    Maintainer: "The Rollcall authors <rollcall@localhost>",
    Depends: "libc6 (>= 2.28), libstdc++6, passwd, procps",
    // The probes of external nodes run `ping`.
    Recommends: "iputils-ping",
    Section: "net",
    Priority: "optional",
    Description: SUMMARY,
  };
  const lines = Object.entries(control).map(([name, value]) => `${name}: ${value}\n`);
  writeFileSync(join(folder, "DEBIAN/control"), lines.join(""));
  writeFileSync(join(folder, "DEBIAN/conffiles"), `${CONFIG_PATHS.join("\n")}\n`);
  // Runs postinst when another package removes its command `consul`.
  writeFileSync(join(folder, "DEBIAN/triggers"), "interest-noawait /usr/bin/consul\n");
  for (const script of ["postinst", "prerm", "postrm"]) {
    cpSync(source(`linux/${script}`), join(folder, "DEBIAN", script));
    chmodSync(join(folder, "DEBIAN", script), 0o755);
  }
  run("dpkg-deb", ["--root-owner-group", "-Zgzip", "-z6", "--build", folder, release]);
  rmSync(join(folder, "DEBIAN"), { recursive: true });
}

function buildRpm({ folder, architecture, version, release, run }: PackageOptions) {
  const script = (name: string, argument: string) =>
    `set -- ${argument}\n${readFileSync(source(`linux/${name}`), "utf8")}`;
  const spec = `
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _binary_payload w6.gzdio
Name: rollcall
Version: ${version}
Release: 1
Summary: ${SUMMARY}
License: MPL-2.0
AutoReqProv: no
Requires: glibc >= 2.28, libstdc++.so.6()(64bit)
Recommends: iputils
Requires(post): coreutils, (shadow-utils or shadow)
%description
${SUMMARY}.
%install
cp -a ${folder}/. %{buildroot}/
%post
${script("postinst", "configure")}
%triggerpostun -- consul, consul-enterprise
${script("postinst", "triggered")}
%preun
if [ "$1" != 0 ]; then exit 0; fi
${script("prerm", "remove")}
%postun
if [ "$1" != 0 ]; then exit 0; fi
${script("postrm", "remove")}
%files
/usr/bin/rollcall
${UNITS.map((name) => `${UNIT_DIR}/${name}`).join("\n")}
/usr/share/bash-completion/completions/rollcall
/usr/share/doc/rollcall
/usr/share/man/man1/rollcall.1*
%dir %verify(not group) ${CONFIG_DIR}
${CONFIG_PATHS.map((path) => `%config(noreplace) %verify(not group) ${path}`).join("\n")}
`;
  const top = mkdtempSync(join(tmpdir(), "rollcall-rpm-"));
  try {
    writeFileSync(join(top, "rollcall.spec"), spec);
    const defines = [
      `_topdir ${top}`,
      `_rpmdir ${release}`,
      "_build_name_fmt %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm",
    ];
    const flags = defines.flatMap((define) => ["--define", define]);
    run("rpmbuild", [
      "-bb",
      "--quiet",
      `--target=${architecture}`,
      ...flags,
      join(top, "rollcall.spec"),
    ]);
  } finally {
    rmSync(top, { recursive: true, force: true });
  }
}

export function buildLinuxPackages({
  executable,
  target,
  report,
  ...context
}: LinuxPackagesOptions) {
  const folder = mkdtempSync(join(tmpdir(), "rollcall-package-"));
  chmodSync(folder, 0o755);
  try {
    stage(folder, executable);
    const architectures = required(ARCHITECTURES[target], `the architecture of ${target}`);
    const formats = [
      { format: "deb", tool: "dpkg-deb", build: buildDeb },
      { format: "rpm", tool: "rpmbuild", build: buildRpm },
    ] as const;
    for (const { format, tool, build } of formats) {
      if (spawnSync(tool, ["--version"]).status !== 0) {
        report(`no .${format} for ${target}: ${tool} is not installed`);
        continue;
      }
      report(`building the .${format} for ${target}`);
      build({ folder, architecture: architectures[format], ...context });
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
