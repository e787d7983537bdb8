/** A simulated platform with files, and a default configuration, for tests. */
import { deriveConfig } from "./derive-config.ts";
import { DEV_DEFAULTS } from "./load-config.ts";
import type { RuntimeConfig } from "./runtime-config.ts";
import { mergeFragments } from "./settings.ts";
import { simPlatform, type SimPlatform } from "../platform/sim/index.ts";

export const PRIVATE_ADDRESS = "10.0.0.5";

/** @param files texts by path; directories are created */
export async function platformWithFiles(
  files: Readonly<Record<string, string>> = {},
): Promise<SimPlatform> {
  const platform = simPlatform({ seed: "config", hostname: "host-1" });
  platform.network.addInterface({ name: "eth0", address: PRIVATE_ADDRESS, internal: false });
  for (const [path, text] of Object.entries(files)) {
    const directory = path.slice(0, path.lastIndexOf("/"));
    if (directory !== "") await platform.disk.makeDirectory(directory);
    await platform.disk.replace(path, new TextEncoder().encode(text));
  }
  return platform;
}

const { config: dev } = await deriveConfig({
  expandTemplate: (text) => ({ text }),
  settings: mergeFragments([DEV_DEFAULTS]),
  devMode: true,
  platform: simPlatform({ seed: "config", hostname: "n1" }),
});

/**
 * A server with Consul's defaults and those of `-dev`, without the mesh, gRPC, profiles and the web
 * UI.
 */
export const testConfig: RuntimeConfig = {
  ...dev,
  taggedAddresses: { lan: "127.0.0.1", wan: "127.0.0.1" },
  isGrpcTlsOnlyForPeers: false,
  ports: { ...dev.ports, grpc: -1, grpcTls: -1 },
  dns: { ...dev.dns, maxStaleMs: 0 },
  connect: { ...dev.connect, isEnabled: false, isRequested: false },
  enableDebug: false,
  ui: { ...dev.ui, isEnabled: false },
};
