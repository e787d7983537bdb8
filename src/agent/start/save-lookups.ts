/**
 * Keeps the local lookups that no server knows yet in a file, so that `rollcall usage` doesn't call
 * a service unused after its agent has crashed, or has stopped during an outage.
 */
import { bool, jsonDecoder, list, struct, text } from "../../model/index.ts";
import { SavedFile } from "../../platform/index.ts";
import type { LocalLookups, LookupReport } from "../../rpc/top/index.ts";
import type { Base } from "./base.ts";

const decode = jsonDecoder(struct("Lookups", { Services: list(text()), IsListed: bool() }), {
  unknown: "ignore",
});

/** Restores the saved lookups, and saves each later change. */
export async function saveLookups(
  { scope, platform, logger, config }: Base,
  lookups: LocalLookups,
): Promise<void> {
  const { devMode, server, dataDir } = config();
  if (devMode || server) return;
  const file = scope.use(
    new SavedFile(platform, `${dataDir}/lookups.json`, (error) => {
      if (error !== undefined) logger.warn("failed to save local lookups", { error });
    }),
  );
  lookups.restore(await read(file));
  lookups.onChange = () => {
    const encode = (): Uint8Array => {
      const { services, isListed } = lookups.unreported;
      return Buffer.from(JSON.stringify({ Services: services, IsListed: isListed }));
    };
    void file.save(encode, { isMinor: true });
  };
}

async function read(file: SavedFile): Promise<LookupReport> {
  try {
    const { Services, IsListed } = decode(Buffer.from((await file.read()) ?? "{}").toString());
    return { services: Services ?? [], isListed: IsListed };
  } catch {
    // The file may have named any service. A listing makes all their verdicts unknown.
    return { services: [], isListed: true };
  }
}
