/**
 * Starts the cluster and the shop of `rollcall demo`, with their files in a temporary directory.
 */
import { join } from "node:path";
import { demoDirectoryName } from "../status/index.ts";
import { createUuid } from "../model/index.ts";
import { temporaryPath, type Disk } from "../platform/index.ts";
import { DemoCluster } from "./demo-cluster.ts";
import type { DemoContext } from "./demo-context.ts";
import { createIncidents, type Incident } from "./incidents.ts";
import { Shop } from "./shop.ts";

export interface Demo {
  readonly cluster: DemoCluster;
  readonly shop: Shop;
  readonly incidents: readonly Incident[];
}

/** Resolves when the shop serves orders. Disposing the scope stops all, and deletes the files. */
export async function startDemo(context: DemoContext): Promise<Demo> {
  const { scope } = context;
  const cluster = scope.use(new DemoCluster(context, await createDirectory(context)));
  await cluster.start();

  const shop = scope.use(new Shop(context, cluster));
  await shop.start();
  return { cluster, shop, incidents: createIncidents({ ...context, cluster, shop }) };
}

async function createDirectory({ platform, scope }: DemoContext): Promise<string> {
  const { disk, host, random } = platform;
  const path = temporaryPath(host, demoDirectoryName(createUuid(random.bytes(16))));
  await disk.makeDirectory(path, { mode: 0o700 });
  scope.defer(() => removeTree(disk, path));
  return path;
}

async function removeTree(disk: Disk, directory: string): Promise<void> {
  for (const { name, kind } of (await disk.list(directory)) ?? []) {
    const path = join(directory, name);
    // A symbolic link is listed as its target. `remove` deletes only the link, so it comes first.
    await disk.remove(path).catch((error: unknown) => {
      if (kind !== "directory") throw error;
      return removeTree(disk, path);
    });
  }
  await disk.removeDirectory(directory);
}
