/**
 * `/v1/agent/host`: the machine of this agent. Fields that the platform does not provide are 0 or
 * empty.
 */
import { messageOf } from "../../errors/index.ts";
import { any, map } from "../../model/index.ts";
import type { Disk, Host, Platform } from "../../platform/index.ts";
import { operator } from "../permission.ts";
import { TOKEN_PARAMETERS } from "../query-options.ts";
import { plainJsonBody, respond } from "../response.ts";
import { defineRoute } from "../route.ts";

const MEMORY_NAMES =
  "active inactive wired laundry buffers cached writeBack dirty writeBackTmp shared slab sreclaimable sunreclaim " +
  "pageTables swapCached commitLimit committedAS highTotal highFree lowTotal lowFree swapTotal swapFree mapped " +
  "vmallocTotal vmallocUsed vmallocChunk hugePagesTotal hugePagesFree hugePagesRsvd hugePagesSurp hugePageSize";
const UNKNOWN_MEMORY = Object.fromEntries(MEMORY_NAMES.split(" ").map((name) => [name, 0]));

const percentOf = (part: number, total: number): number => (total === 0 ? 0 : (part / total) * 100);

/** Returns the fields `Disk` and `Errors`. As in Consul, a failure does not fail the request. */
async function diskInfo(host: Host) {
  try {
    const { type, totalBytes, usedBytes, freeBytes, inodeCount, freeInodeCount } =
      await host.rootFileSystem();
    const inodesUsed = inodeCount - freeInodeCount;
    const Disk = {
      path: "/",
      fstype: type,
      total: totalBytes,
      free: freeBytes,
      used: usedBytes,
      usedPercent: percentOf(usedBytes, usedBytes + freeBytes),
      inodesTotal: inodeCount,
      inodesUsed,
      inodesFree: freeInodeCount,
      inodesUsedPercent: percentOf(inodesUsed, inodeCount),
    };
    return { Disk, Errors: null };
  } catch (error) {
    return { Disk: null, Errors: [messageOf(error)] };
  }
}

/** Consul's names for the distributions whose `ID` in `/etc/os-release` differs. */
const PLATFORM_NAMES = new Map([
  ["rhel", "redhat"],
  ["amzn", "amazon"],
  ["ol", "oracle"],
]);
const PLATFORM_FAMILIES: readonly (readonly [platforms: RegExp, family: string])[] = [
  [/^(debian|ubuntu|linuxmint|raspbian)$/, "debian"],
  [/^(redhat|centos|rocky|almalinux|oracle|amazon|cloudlinux)$/, "rhel"],
  [/^(opensuse|sle[sd]$)/, "suse"],
];
/** The distributions that are a family of their own. */
const OWN_FAMILY = /^(alpine|arch|fedora|gentoo|slackware)$/;

/** Returns the fields that describe the Linux distribution. They are empty on other systems. */
async function distributionInfo(disk: Disk) {
  const read = async (path: string): Promise<string> =>
    Buffer.from((await disk.read(path).catch(() => undefined)) ?? "").toString();
  const release = (await read("/etc/os-release")) || (await read("/usr/lib/os-release"));
  const valueOf = (name: string): string =>
    new RegExp(`^${name}=["']?([^"'\\s]*)`, "m").exec(release)?.[1] ?? "";

  const platform = PLATFORM_NAMES.get(valueOf("ID")) ?? valueOf("ID");
  const [, family = ""] = PLATFORM_FAMILIES.find(([names]) => names.test(platform)) ?? [];
  // Debian's `VERSION_ID` lacks the point release.
  const pointRelease = platform === "debian" ? (await read("/etc/debian_version")).trim() : "";
  return {
    platform,
    platformFamily: OWN_FAMILY.test(platform) ? platform : family,
    platformVersion: pointRelease || valueOf("VERSION_ID"),
  };
}

async function hostInfo({ host, clock, disk }: Pick<Platform, "host" | "clock" | "disk">) {
  const { Disk, Errors } = await diskInfo(host);
  const usage = host.usage();
  const uptimeS = host.uptimeS();
  const { memoryTotalBytes: total, memoryFreeBytes: free } = usage;
  const used = total - free;
  const wallMs = clock.wallMs();

  return {
    Memory: {
      total,
      available: free,
      used,
      usedPercent: percentOf(used, total),
      free,
      ...UNKNOWN_MEMORY,
    },
    CPU: usage.cpus.map(({ model, mhz }, cpu) => ({
      cpu,
      vendorId: "",
      family: "",
      model: "",
      stepping: 0,
      physicalId: "",
      coreId: String(cpu),
      cores: 1,
      modelName: model,
      mhz,
      cacheSize: 0,
      flags: [],
      microcode: "",
    })),
    Host: {
      hostname: host.hostname,
      uptime: uptimeS,
      bootTime: Math.floor(wallMs / 1000) - uptimeS,
      procs: 0,
      os: host.os,
      ...(await distributionInfo(disk)),
      kernelVersion: usage.kernelVersion,
      kernelArch: usage.kernelArch,
      virtualizationSystem: "",
      virtualizationRole: "",
      hostId: "",
    },
    Disk,
    CollectionTime: Math.floor(wallMs) * 1_000_000,
    Errors,
  };
}

export const agentHostRoutes = [
  defineRoute("/v1/agent/host", "Agent", {
    scope: "cluster",
    GET: {
      summary: "Get information about this agent's host",
      description:
        "Memory details beyond the totals, CPU details beyond the model and speed, the process count, the host ID and the virtualization fields are always 0 or empty. The `platform` fields are set only on Linux.",
      permission: operator("read"),
      query: TOKEN_PARAMETERS,
      responses: { 200: { description: "Memory, CPU, Host, Disk", schema: map(any()) } },
      handle: async ({ context }) => respond(plainJsonBody(await hostInfo(context.platform))),
    },
  }),
];
