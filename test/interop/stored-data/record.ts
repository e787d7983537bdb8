/**
 * Records golden files with a release's program, into test/sim/stored-data/golden/VERSION. It never
 * replaces a file.
 *
 *     npx node test/interop/stored-data/record.ts PROGRAM VERSION SCENE...
 */
import { resolve } from "node:path";
import { writeGoldenFile } from "../../sim/stored-data/golden-file.ts";
import { deleteDirectories } from "../harness/directories.ts";
import { Program } from "../harness/index.ts";
import { recordApps } from "./apps-scene.ts";
import { recordEncryptedBackup } from "./backup-scene.ts";
import { recordInstalled } from "./install-scene.ts";
import {
  recordDamagedServer,
  recordFollower,
  recordLookups,
  recordPurged,
  recordRareCommands,
  recordRestored,
  recordStamps,
  recordWholeRecords,
} from "./raft-scenes.ts";
import { Recording } from "./recording.ts";
import {
  recordAuthorities,
  recordClients,
  recordSecureDirectory,
  recordSecureRecord,
} from "./secure-scenes.ts";
import { recordServer } from "./server-scene.ts";

const SCENES: Readonly<Record<string, (recording: Recording) => Promise<void>>> = {
  server: recordServer,
  follower: recordFollower,
  "damaged-server": recordDamagedServer,
  "rare-commands": recordRareCommands,
  stamps: recordStamps,
  lookups: recordLookups,
  purged: recordPurged,
  restored: recordRestored,
  "whole-records": recordWholeRecords,
  "secure-directory": recordSecureDirectory,
  "secure-record": recordSecureRecord,
  authorities: recordAuthorities,
  clients: recordClients,
  apps: recordApps,
  "encrypted-backup": recordEncryptedBackup,
  installed: recordInstalled,
};

const [program = "", version = "", ...names] = process.argv.slice(2);
try {
  if (names.length === 0) throw new Error(`name a scene: ${Object.keys(SCENES).join(", ")}`);
  for (const name of names) {
    const scene = SCENES[name];
    if (scene === undefined) throw new Error(`there is no scene named ${name}`);
    await using recording = new Recording(resolve(program));
    await scene(recording);
    writeGoldenFile(`${version}/${name}`, recording.goldenFile);
    console.log(`Recorded ${version}/${name}`);
  }
} catch (error) {
  for (const { output } of Program.all.slice(-3)) console.error(output.slice(-700));
  throw error;
} finally {
  deleteDirectories();
}
