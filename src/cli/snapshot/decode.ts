/** `rollcall snapshot decode`: prints the records of a snapshot file as JSON. */
import { Readable } from "node:stream";
import { slicesOfFile } from "../../platform/index.ts";
import { prefixErrors, type Command } from "../base/command.ts";
import {
  createFileDecrypter,
  openSnapshotFile,
  READ_ERROR,
  readSnapshot,
  verifySnapshot,
} from "./snapshot-file.ts";

export const snapshotDecode: Command = {
  name: "snapshot decode",
  usage: `
Usage: rollcall snapshot decode FILE

  Prints the contents of a snapshot file as one JSON object per line, each with
  a record's type and data. The output includes ACL token secrets. You don't
  need a running agent.

      $ rollcall snapshot decode backup.snap | jq 'select(.Type=="KVS")'`,
  flags: [],
  async run(context) {
    await using file = await openSnapshotFile(context);
    // Nothing is printed before the checksums are verified, so the archive is read twice. Only that
    // of a pipe is kept in memory for this.
    const piped: Uint8Array[] = [];
    if (file.sizeBytes === 0) for await (const slice of slicesOfFile(file)) piped.push(slice);
    const decrypt = createFileDecrypter(context);
    const read = () => decrypt(file.sizeBytes === 0 ? Readable.from(piped) : slicesOfFile(file));
    const { clock } = context.platform;
    const meta = await prefixErrors(READ_ERROR, verifySnapshot(clock, read()));
    context.stdout(`{"Data":${JSON.stringify(meta)},"Type":"SnapshotHeader"}\n`);
    await readSnapshot(clock, read(), (record) => {
      context.stdout(`{"Data":${record.toJson()},"Type":"${record.type}"}\n`);
    });
    return 0;
  },
};
