/** TLS settings with the certificates in testdata/, and connections between two configurators. */
import { once } from "node:events";
import type { Duplex } from "node:stream";
import { fileURLToPath } from "node:url";
import type { TlsConfig } from "../config/index.ts";
import { testConfig } from "../config/testkit.ts";
import { testMemory } from "../limits/testkit.ts";
import {
  lineLogger,
  type IpAddress,
  type Network,
  type StreamListener,
} from "../platform/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { loadTls, TlsConfigurator } from "./tls-configurator.ts";

export const testFile = (name: string): string =>
  fileURLToPath(new URL(`testdata/${name}`, import.meta.url));
const { disk: testDisk } = nodePlatform();
const files = ((await testDisk.list(testFile(""))) ?? []).map(async ({ name }) => {
  return [name, new TextDecoder().decode(await testDisk.read(testFile(name)))] as const;
});
const contents = new Map(await Promise.all(files));
export const pem = (name: string): string => contents.get(name) ?? "";

type Overrides = Partial<TlsConfig["rpc"]>;

/** @param name of the certificate in testdata/; "" for none */
export function tlsConfig(name: string, overrides: Overrides = {}): TlsConfig {
  const files = {
    caFile: testFile("ca.pem"),
    ...(name === "" ? {} : { certFile: testFile(`${name}.pem`), keyFile: testFile(`${name}.key`) }),
  };
  const { tls } = testConfig;
  return {
    ...tls,
    rpc: { ...tls.rpc, ...files, ...overrides },
    https: { ...tls.https, ...files, ...overrides },
  };
}

/** Returns a simulated network, at whose time the certificates in testdata/ are valid. */
export function simulatedNetwork(): Network {
  const { clock, network } = simPlatform({ seed: 1 });
  clock.jumpWall(400 * 86_400_000);
  return network;
}

/** Simulated time, and real sockets by default. */
export async function configurator(
  settings: TlsConfig,
  network = nodePlatform().network,
  bindAddr = "0.0.0.0",
) {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const { disk } = nodePlatform();
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line.replace(/^\S+ /, ""));
  const logger = lineLogger({ clock, level: "info", json: false, write });
  const tls = new TlsConfigurator({
    memory: testMemory(),
    platform: { clock, scheduler, network },
    logger,
    config: { ...testConfig, bindAddr },
    loaded: await loadTls(disk, settings),
  });
  return { tls, lines, clock, disk };
}

/** Listens on a free port of 127.0.0.1, and calls `accept` for each connection. */
export function listen(
  accept: (stream: Duplex, peer: IpAddress) => void,
  network = nodePlatform().network,
): Promise<StreamListener & { readonly address: IpAddress }> {
  return network.listen({ host: "127.0.0.1", port: 0 }, accept) as Promise<
    StreamListener & { readonly address: IpAddress }
  >;
}

export async function firstText(stream: Duplex): Promise<string> {
  const [bytes] = (await once(stream, "data")) as [Buffer];
  return bytes.toString("latin1");
}
