/** The record that `rollcall secure install` keeps on a machine. */
import type { Recording } from "./recording.ts";

/** A second install deletes a file of the first, which needs its hash, and keeps its revocation. */
export async function recordInstalled(recording: Recording): Promise<void> {
  const ConfigDir = recording.path("rollcall.d");
  const owner = `-owner=${process.getuid?.()}:${process.getgid?.()}`;
  const install = (Files: Readonly<Record<string, string>>, keep = /^/) =>
    recording.command(["secure", "install", `-config-dir=${ConfigDir}`, owner], {
      stdin: JSON.stringify({ ConfigDir, Files, Complete: true }),
      keep,
    });
  await install({ "old.hcl": `revoked_keys = ["${"a".repeat(64)}"]\n` });

  await recording.freeze();
  await install({ "new.hcl": "" }, /still-revoked\.hcl/);
}
