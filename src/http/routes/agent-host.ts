/** `/v1/agent/host`: the machine of this agent. Fields that the platform does not provide are 0 or empty. */
import { any, map } from "../../model/index.ts";
import type { Platform } from "../../platform/index.ts";
import { operator } from "../permission.ts";
import { TOKEN_PARAMETERS } from "../query-options.ts";
import { plainJsonBody, respond } from "../response.ts";
import { defineRoute } from "../route.ts";

const MEMORY_NAMES =
  "active inactive wired laundry buffers cached writeBack dirty writeBackTmp shared slab sreclaimable sunreclaim " +
  "pageTables swapCached commitLimit committedAS highTotal highFree lowTotal lowFree swapTotal swapFree mapped " +
  "vmallocTotal vmallocUsed vmallocChunk hugePagesTotal hugePagesFree hugePagesRsvd hugePagesSurp hugePageSize";
const UNKNOWN_MEMORY = Object.fromEntries(MEMORY_NAMES.split(" ").map((name) => [name, 0]));

function hostInfo({ host, clock }: Pick<Platform, "host" | "clock">) {
  const usage = host.usage();
  const { memoryTotalBytes: total, memoryFreeBytes: free } = usage;
  const used = total - free;
  const wallMs = clock.wallMs();
  return {
    Memory: {
      total,
      available: free,
      used,
      usedPercent: total === 0 ? 0 : (used / total) * 100,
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
      uptime: usage.uptimeS,
      bootTime: Math.floor(wallMs / 1000) - usage.uptimeS,
      procs: 0,
      os: host.os,
      platform: "",
      platformFamily: "",
      platformVersion: "",
      kernelVersion: usage.kernelVersion,
      kernelArch: usage.kernelArch,
      virtualizationSystem: "",
      virtualizationRole: "",
      hostId: "",
    },
    Disk: {
      path: "/",
      fstype: "",
      total: 0,
      free: 0,
      used: 0,
      usedPercent: 0,
      inodesTotal: 0,
      inodesUsed: 0,
      inodesFree: 0,
      inodesUsedPercent: 0,
    },
    CollectionTime: Math.floor(wallMs) * 1_000_000,
    Errors: null,
  };
}

export const agentHostRoutes = [
  defineRoute("/v1/agent/host", "Agent", {
    scope: "cluster",
    GET: {
      summary: "Get information about the machine of this agent",
      permission: operator("read"),
      query: TOKEN_PARAMETERS,
      responses: { 200: { description: "Memory, CPU, Host, Disk", schema: map(any()) } },
      handle: ({ context }) => respond(plainJsonBody(hostInfo(context.platform))),
    },
  }),
];
