/**
 * The addresses of this machine, as Go's `net.Interfaces` lists them.
 *
 * Go uses a netlink socket on Linux, which Node cannot open. Node's own list omits interfaces that
 * are down or have no carrier, such as Docker's bridge without containers, and has the label of an
 * address (`eth0:1`) instead of its interface. /proc/net shows whether that affects this machine.
 * Only then does the program `ip` run. Without it, the routes show the interface and prefix of an
 * omitted IPv4 address. An address without a route stays unknown: its interface is down, or its
 * prefix has 32 bits.
 *
 * On other systems the list is Node's.
 */
import { closeSync, openSync, readSync } from "node:fs";
import { networkInterfaces } from "node:os";
import type { Link, LinkFlag, NetworkInterface } from "../platform.ts";
import { systemTool } from "./windows-processes.ts";

type Address = Readonly<{ name: string; address: string; prefixBits: number; index?: number }>;

/**
 * The number of bytes that are read of a routing table. A router can have a million routes, and
 * reading /proc/net/fib_trie takes quadratic time.
 */
const TABLE_MAX_BYTES = 256 * 1024;
const PAGE_BYTES = 4096;
const PROGRAM_TIMEOUT_MS = 5000;

export function listInterfaces(): readonly NetworkInterface[] {
  const listed = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.map(({ address, internal, cidr }) => ({
      name,
      address,
      internal,
      prefixBits: Number(cidr?.split("/")[1] ?? (address.includes(":") ? 128 : 32)),
    })),
  );
  if (process.platform !== "linux") return listed;

  const upIndexes = new Map(
    Array.from(readTable("/proc/net/igmp").matchAll(/^(\d+)\t([^\s:]+)/gm), ([, index, name]) => [
      name,
      Number(index),
    ]),
  );
  // Some sandboxes lack /proc/net/igmp. Then the list is returned as it is.
  if (upIndexes.size === 0) return listed;
  const running = new Set(listed.map(({ name }) => withoutLabel(name)));
  const loopback = listed.find(({ internal }) => internal)?.name ?? "lo";
  return completeAddresses(listed, (name) => !upIndexes.has(name))
    .map((one) => {
      const index = one.index ?? upIndexes.get(one.name) ?? readLinkFile(one.name, "ifindex");
      return { ...one, index: Number(index), isIpv6: one.address.includes(":") };
    })
    .toSorted((a, b) => a.index - b.index || Number(a.isIpv6) - Number(b.isIpv6))
    .map(({ name, address, prefixBits, index }) => ({
      name,
      address,
      prefixBits,
      internal: name === withoutLabel(loopback),
      // A getter reads the link only on demand, because a container host has hundreds of
      // interfaces, and few callers need their links.
      get link(): Link {
        const kind: LinkFlag[] = this.internal ? ["loopback"] : ["broadcast", "multicast"];
        const link = readLink(name, index) ?? {
          index,
          mtu: 0,
          hardwareAddress: "",
          flags: upIndexes.has(name) ? ["up", ...kind] : kind,
        };
        return running.has(name) ? { ...link, flags: [...link.flags, "running"] } : link;
      },
    }));
}

const withoutLabel = (name: string): string => name.split(":", 1)[0] ?? name;

/**
 * The cached result of the last run of `ip`. The DNS server lists the addresses every few seconds,
 * so `ip` runs again only after a change.
 */
let lastRun: { readonly key: string; readonly addresses: readonly Address[] } | undefined;

/** Adds the addresses that Node omits, and replaces labels. */
function completeAddresses(
  listed: readonly Address[],
  isLabel: (name: string) => boolean,
): readonly Address[] {
  const known = new Set(listed.map(({ address }) => address));
  const trie = readTable("/proc/net/fib_trie");
  const omittedIpv4 = new Set(
    Array.from(
      trie.matchAll(/-- ([\d.]+)\n(?: +\/.*\n)*? +\/32 host LOCAL/g),
      ([, address = ""]) => address,
    ).filter((address) => !known.has(address)),
  );
  const running = new Set(listed.map(({ name }) => withoutLabel(name)));
  const omittedIpv6 = readIpv6Addresses().filter(({ name }) => !running.has(name));
  const mayOmit = omittedIpv4.size + omittedIpv6.length > 0 || trie.length >= TABLE_MAX_BYTES;
  if (!mayOmit && !listed.some(({ name }) => isLabel(name))) return listed;

  const routes = readRoutes().filter(({ name, hasGateway }) => !hasGateway && !running.has(name));
  const routed = [...omittedIpv4].flatMap((address) => {
    const bits = address.split(".").reduce((sum, byte) => sum * 256 + Number(byte), 0);
    const route = routes.find(({ network, mask }) => mask !== 0 && (bits & mask) === network);
    return route ? [{ name: route.name, address, prefixBits: Math.clz32(~route.mask) }] : [];
  });
  const unlabeled = listed.map((one) => ({ ...one, name: withoutLabel(one.name) }));
  const deduced = [...unlabeled, ...routed, ...omittedIpv6];
  const key = JSON.stringify([deduced, ...omittedIpv4]);
  if (lastRun?.key !== key) lastRun = { key, addresses: runIpAddress() };
  return lastRun.addresses.length > 0 ? lastRun.addresses : deduced;
}

/**
 * Lists the addresses with the program `ip`, which may be that of BusyBox.
 *
 * @returns no addresses if the program is missing
 */
function runIpAddress(): Address[] {
  const lines = /^(\d+): (\S+) +inet6? ([^\s/]+)(?: peer [^\s/]+)?\/(\d+)/gm;
  return Array.from(
    runProgram("ip", "-o", "addr").matchAll(lines),
    ([, index, name = "", address = "", bits]) => ({
      name,
      address,
      prefixBits: Number(bits),
      index: Number(index),
    }),
  );
}

/**
 * Reads the IPv6 addresses from `/proc`. They are sorted by scope, as the kernel lists those of an
 * interface.
 */
function readIpv6Addresses(): Address[] {
  const lines = /^([\da-f]{32}) \S+ (\S+) (\S+) \S+ +(\S+)$/gm;
  return Array.from(readTable("/proc/net/if_inet6").matchAll(lines))
    .toSorted(([, , , a = ""], [, , , b = ""]) => Number.parseInt(a, 16) - Number.parseInt(b, 16))
    .map(([, digits = "", bits = "", , name = ""]) => ({
      name,
      // `URL` shortens the address.
      address: new URL(`http://[${digits.replaceAll(/.{4}(?!$)/g, "$&:")}]`).hostname.slice(1, -1),
      prefixBits: Number.parseInt(bits, 16),
    }));
}

/**
 * Returns the main IPv4 table, by network and then by metric. Numbers are signed, as the bitwise
 * operators return them.
 */
function readRoutes(): { name: string; network: number; mask: number; hasGateway: boolean }[] {
  const lines = /^(\S+)\t(\w{8})\t(\w{8})\t(?:\S+\t){4}(\w{8})\t/gm;
  // The kernel prints the bytes of an address as a hexadecimal number in the machine's byte order.
  const parse = (digits = ""): number =>
    Buffer.from(Uint32Array.of(Number.parseInt(digits, 16)).buffer).readInt32BE();
  return Array.from(
    readTable("/proc/net/route").matchAll(lines),
    ([, name = "", network, gateway, mask]) => ({
      name,
      network: parse(network),
      mask: parse(mask),
      hasGateway: parse(gateway) !== 0,
    }),
  );
}

/** The bits in the flags of a network interface. See netdevice(7). */
const LINK_FLAGS = {
  up: 0x1,
  broadcast: 0x2,
  loopback: 0x8,
  pointtopoint: 0x10,
  multicast: 0x1000,
};

/**
 * Reads the properties of a network interface from /sys.
 *
 * @returns undefined if /sys is missing, or shows another network namespace, as after `unshare
 *   --net`
 */
function readLink(name: string, index: number): Link | undefined {
  if (readLinkFile(name, "ifindex") !== String(index)) return undefined;
  const bits = Number(readLinkFile(name, "flags"));
  const address = readLinkFile(name, "address");
  return {
    index,
    mtu: Number(readLinkFile(name, "mtu")),
    hardwareAddress: /[^0:]/.test(address) ? address : "",
    flags: Object.entries(LINK_FLAGS)
      .filter(([, bit]) => (bits & bit) !== 0)
      .map(([flag]) => flag as LinkFlag),
  };
}

const readLinkFile = (name: string, file: string): string =>
  readTable(`/sys/class/net/${name}/${file}`).trim();

/**
 * Returns the name of the interface that has the default route. It uses the same sources as
 * go-sockaddr, except that Linux needs no program.
 */
export function findDefaultInterface(): string | undefined {
  if (process.platform === "linux") {
    return readRoutes().find(({ mask, hasGateway }) => mask === 0 && hasGateway)?.name;
  }
  if (process.platform !== "win32") {
    return /^\s*interface: (\S+)/m.exec(runProgram("route", "-n", "get", "default"))?.[1];
  }
  const routes = runProgram(systemTool("netstat.exe"), "-rn");
  const own = /^\s*0\.0\.0\.0\s+0\.0\.0\.0\s+\S+\s+(\S+)/m.exec(routes)?.[1];
  return listInterfaces().find(({ address }) => address === own)?.name;
}

/** Returns the start of a file of the kernel; "" if the kernel or a sandbox hides it. */
function readTable(path: string): string {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    const page = Buffer.allocUnsafe(PAGE_BYTES);
    let text = "";
    for (let size; text.length < TABLE_MAX_BYTES && (size = readSync(descriptor, page)) > 0;) {
      text += page.toString("latin1", 0, size);
    }
    return text;
  } catch {
    return "";
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Returns the output of a system program; "" if it is missing or fails. */
function runProgram(program: string, ...args: readonly string[]): string {
  // The PATH of a service can lack these directories.
  const PATH = [process.env["PATH"], "/usr/sbin", "/sbin"].filter(Boolean).join(":");
  const { status, stdout } = process
    .getBuiltinModule("node:child_process")
    .spawnSync(program, args, {
      encoding: "utf8",
      maxBuffer: Infinity,
      timeout: PROGRAM_TIMEOUT_MS,
      windowsHide: true,
      ...(process.platform !== "win32" && { env: { PATH } }),
    });
  return status === 0 ? stdout : "";
}
