/** An agent with ACLs in virtual time, for the tests of undo, restore, copy and move. */
import type { CliHost } from "../base/command.ts";
import { ACLS, startSyncLab, type Contents } from "../kv/sync/testkit.ts";
import { COMMANDS } from "../registry.ts";

// Commands load their code in real time, in which `clock.until` would let their timeouts pass.
await Promise.all(
  ["kv cp", "kv restore", "kv import", "backup restore", "backup verify", "snapshot save"].map(
    async (name) => await COMMANDS[name]?.load(),
  ),
);

type Entry = Readonly<{ Key: string; Value: string | null; Flags: number; ExpiresAt?: number }>;
/** The value, the flags and the expiry time of each key, as one text. */
export type Keys = Record<string, string | undefined>;

export async function startPlanLab(hcl = "", files: Contents = {}) {
  const lab = await startSyncLab({ hcl: `${ACLS} ${hcl}`, files });
  const keysOf = (entries: readonly Entry[]): Keys =>
    Object.fromEntries(
      entries.map(({ Key, Value, Flags, ExpiresAt }) => [
        Key,
        [atob(Value ?? ""), Flags && `flags ${Flags}`, ExpiresAt && `until ${ExpiresAt}`]
          .filter(Boolean)
          .join(" "),
      ]),
    );

  return {
    ...lab,
    /** Runs a command, by default with the management token. */
    run(line: string, overrides: Partial<CliHost> & { readonly token?: string } = {}) {
      lab.platform.host.setEnv("CONSUL_HTTP_TOKEN", overrides.token ?? "root");
      return lab.run(line, overrides);
    },
    /** @param key may have a query, such as `a?ttl=8s` */
    put: (key: string, value: number) => lab.call("PUT", `kv/${key}`, value),
    read: async () => keysOf(await lab.call("GET", "kv/?recurse")),
    async lastIndex(): Promise<number> {
      const page = await lab.call<{ Changes: { Index: number }[] }>("GET", "history?limit=1");
      return page.Changes[0]?.Index ?? 0;
    },
  };
}
