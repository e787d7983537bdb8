/** Answers the requests of `push` on the machine on which it runs. */
import { X509Certificate } from "node:crypto";
import { relative } from "node:path/posix";
import { messageOf } from "../../../errors/index.ts";
import type { Platform } from "../../../platform/index.ts";
import { publicKeyId } from "../../../tls/index.ts";
import { askPing } from "../../agent/ping-socket.ts";
import { askRestartKeys } from "../../agent/plan-socket.ts";
import { Failure } from "../../base/command.ts";
import { requireInsidePaths } from "../machine-files.ts";
import {
  disableAgent,
  enableAgent,
  readAgentLog,
  readUnit,
  RELOAD_SOCKET,
  reloadAgent,
  restartAgent,
  stopAgent,
  systemctl,
} from "./agent-unit.ts";
import { Executable, hashFile } from "./executable.ts";
import {
  copyPathOf,
  hiddenPathOf,
  installFiles,
  isCopied,
  replaceFiles,
  restoreFiles,
} from "./install-files.ts";
import {
  readRecord,
  RECORD_DIRECTORY,
  writeRecord,
  type InstallRecord,
  type PreviousState,
} from "./install-record.ts";
import { isRecorded, planFiles, readFiles, type FilePlan } from "./plan-files.ts";
import { UPLOADED_EXECUTABLE } from "./remote-command.ts";
import type {
  DesiredState,
  MachineFacts,
  MachinePlan,
  MachineRequests,
  MachineState,
  OnMachine,
  ReplyOf,
  RequestOf,
} from "./requests.ts";
import { createUser, planService, restoreService, setUpService } from "./set-up-service.ts";
import { hideSecretsInOutput, isConfigFile, valuesOf } from "./settings-text.ts";
import { validateFiles } from "./validate-files.ts";

const OWNER = "root:rollcall";
const CERTIFICATE = "tls/certificate.pem";
/** The files with secrets that 3.0.0 installed without a record. */
const UNRECORDED_FILES = ["agent.hcl", "node.hcl", "tls/key.pem"];

export class LocalMachine implements MachineRequests {
  readonly #platform: Platform;
  readonly #executable: Executable;

  constructor(platform: Platform, packageFormat: MachineFacts["packageFormat"]) {
    this.#platform = platform;
    this.#executable = new Executable(platform, packageFormat);
  }

  async read({ configDir }: OnMachine): Promise<MachineState> {
    const { isRunning, pid } = await readUnit(this.#platform);
    const { pushId, revokedKeys } = await readRecord(this.#platform.disk, configDir);
    return {
      lastPushId: pushId,
      revokedKeys,
      isRunning,
      runningSha256: await this.#hashProcess(pid),
      keyId: await this.#readKeyId(configDir),
      hasSecrets: pushId !== "" || (await this.#hasUnrecordedFile(configDir)),
    };
  }

  async plan(desired: DesiredState): Promise<MachinePlan> {
    const { files, service, unit, sha256, changesExecutable, refusals, warnings } =
      await this.#compare(desired);
    const { changes, otherFiles, record } = files;
    const plan = { changes, otherFiles, changesExecutable, refusals, warnings };
    if (!unit.isRunning) return { ...plan, action: "start", restartReasons: [] };

    const needsReload = changes.length > 0 || record.pending !== "nothing" || !isRecorded(files);
    const restartReasons = [
      ...(changesExecutable || sha256 !== (await this.#hashProcess(unit.pid))
        ? ["a new executable"]
        : []),
      ...(service.unitFiles.size > 0 ? ["a changed systemd unit"] : []),
    ];
    if (restartReasons.length === 0 && record.pending === "restart") {
      restartReasons.push("an unfinished push");
    }
    const keys = await askRestartKeys(this.#platform, RELOAD_SOCKET, changedSettings(files));
    restartReasons.push(...(keys ?? []));
    if (restartReasons.length === 0 && keys === undefined && needsReload) {
      restartReasons.push("an agent that can't tell whether a reload is enough");
    }
    const action = restartReasons.length > 0 ? "restart" : needsReload ? "reload" : "nothing";
    return { ...plan, action, restartReasons };
  }

  receivePackage(request: RequestOf<"receivePackage">): Promise<void> {
    return this.#executable.receivePackage(request);
  }

  async install(request: RequestOf<"install">): Promise<void> {
    const platform = this.#platform;
    const { files, service, isBare, changesExecutable, refusals } = await this.#compare(request);
    if (refusals.length > 0) throw new Failure(refusals.join("\n"));
    if (changesExecutable) await this.#executable.requirePackage(request.packageSha256);

    await createUser(platform);
    // Creates the directory of the record.
    await replaceFiles(platform, { target: files.target, owner: OWNER }, new Map());
    let record: InstallRecord = {
      ...files.record,
      pushId: request.pushId,
      previous: await this.#savePrevious(files, changesExecutable && !isBare),
    };
    const save = (changes: Partial<InstallRecord>): Promise<void> =>
      writeRecord(platform.disk, files.target, (record = { ...record, ...changes }));

    // The record comes first, because an interruption must not hide that the agent is behind.
    if (changesExecutable || service.unitFiles.size > 0) {
      await save({ pending: changesExecutable ? "executable" : "restart" });
      await setUpService(platform, service);
      if (changesExecutable) await this.#executable.installUploaded();
      await systemctl(platform, "daemon-reload");
      await save({ pending: "restart", unitSha256: service.unitSha256 });
    }
    await installFiles(platform, OWNER, { ...files, record });
  }

  async activate({ configDir, action }: RequestOf<"activate">): Promise<void> {
    const platform = this.#platform;
    await enableAgent(platform);
    if (action === "nothing") return;
    if (action === "reload") await reloadAgent(platform);
    else await this.#restart(configDir);
    const record = await readRecord(platform.disk, configDir);
    await writeRecord(platform.disk, configDir, { ...record, pending: "nothing" });
  }

  async pingServers(): Promise<string> {
    if (!(await readUnit(this.#platform)).isRunning) return "it isn't running";
    return await askPing(this.#platform, RELOAD_SOCKET);
  }

  async readLog({ configDir }: OnMachine): Promise<string> {
    const log = await readAgentLog(this.#platform);
    return hideSecretsInOutput(log, await this.#readConfigFiles(configDir));
  }

  async rollBack(request: RequestOf<"rollBack">): Promise<ReplyOf<"rollBack">> {
    const platform = this.#platform;
    const { configDir: target } = request;
    const { previous, ...record } = await readRecord(platform.disk, target);
    const { isRunning, isStarting, command } = await readUnit(platform);
    if (isStarting) {
      return { isRunning, notes: ["The agent is still starting, so nothing was put back."] };
    }
    const files = new Map(Object.entries(previous?.files ?? {}));
    const wasBare = files.get(CERTIFICATE) === null && files.get("agent.hcl") === null;
    if (
      previous === undefined ||
      wasBare ||
      (files.size === 0 && previous.dataFormat === undefined)
    ) {
      return { isRunning, notes: ["The machine has no earlier files to put back."] };
    }

    // Ends systemd's attempts, so that the new executable can't change the data after the check.
    if (!isRunning) await stopAgent(platform);
    const notes = [];
    if (previous.dataFormat !== undefined) {
      notes.push(await this.#restoreExecutable(request, previous.dataFormat, isRunning));
    }
    const options = { executable: this.#executable.path, command };
    await restoreService(platform, target, { ...record, previous }, options);
    await restoreFiles(platform, { target, owner: OWNER }, { ...record, previous });
    if (files.size > 0) notes.push("The previous files are back.");

    try {
      await this.activate({ configDir: target, action: isRunning ? "reload" : "start" });
    } catch (error) {
      notes.push(messageOf(error));
    }
    return { isRunning: (await readUnit(platform)).isRunning, notes };
  }

  async retire(request: RequestOf<"retire">): Promise<ReplyOf<"retire">> {
    const { configDir, keyIds, deletesFiles } = request;
    const { disk } = this.#platform;
    const keyId = await this.#readKeyId(configDir);
    if (keyId === "" || !keyIds.includes(keyId)) return "other machine";
    await disableAgent(this.#platform);
    if (!deletesFiles) return "retired";

    const { hashes } = await readRecord(disk, configDir);
    const saved = (await disk.list(`${configDir}/${RECORD_DIRECTORY}`)) ?? [];
    const installed = [...UNRECORDED_FILES, ...Object.keys(hashes)];
    const paths = [
      ...installed.filter((path) => path !== CERTIFICATE),
      ...installed.map(hiddenPathOf),
      ...saved.map(({ name }) => `${RECORD_DIRECTORY}/${name}`),
      // It goes last, because a repeated request recognizes the machine by it.
      CERTIFICATE,
    ];
    for (const path of paths) await disk.remove(`${configDir}/${path}`);
    return "retired";
  }

  /** Finds what differs from the desired state, and all reasons not to install it. */
  async #compare({ configDir, files: texts, executable, isForced }: DesiredState) {
    const platform = this.#platform;
    const { disk } = platform;
    const { path } = this.#executable;
    requireInsidePaths(Object.keys(texts));
    const wanted = { files: new Map(Object.entries(texts)), isComplete: true };
    const files = await planFiles(disk, configDir.replace(/(?<=.)\/+$/, ""), wanted, isForced);

    const next = executable === "uploaded" ? UPLOADED_EXECUTABLE : path;
    const installed = await hashFile(disk, path);
    const sha256 = next === path ? installed : await hashFile(disk, next);
    if (sha256 === "") throw new Failure(`The machine has no executable at ${next}.`);
    // An interrupted package manager can have unpacked the executable, and nothing else.
    const isUnfinished = next !== path && files.record.pending === "executable";
    const changesExecutable = sha256 !== installed || isUnfinished;

    const unit = await readUnit(platform);
    const options = { executable: path, command: unit.command, isUpgrade: changesExecutable };
    const service = await planService(platform, files, options);
    const validation = await validateFiles(platform, next, files);
    const refusals = [...files.refusals, ...service.refusals, ...validation.refusals];
    const move = unit.isRunning ? await this.#validateDataDirectory(files) : undefined;
    if (move !== undefined) refusals.push(move);
    const isBare = installed === "";
    if (!isBare && (await disk.realPath(path)).includes("/node_modules/")) {
      refusals.push("npm has installed Rollcall here. Use rollcall secure export for its files.");
    }
    const warnings = [...describeCopies(files), ...service.warnings, ...validation.warnings];
    return { files, service, unit, sha256, isBare, changesExecutable, refusals, warnings };
  }

  /** A restart with another data directory would bring the agent back without its data. */
  async #validateDataDirectory({ target, before, after }: FilePlan): Promise<string | undefined> {
    const current = await this.#readConfigFiles(target);
    const next = new Map([...[...current].filter(([path]) => !before.has(path)), ...after]);
    const [from, to] = [current, next].map((files) => valuesOf(files, "data_dir").at(-1));
    if (from === undefined || to === undefined || relative(from, to) === "") return undefined;
    return `data_dir would change from ${from} to ${to}, and push moves no data. On one machine at a time, stop the agent, move the directory, and push that machine by name.`;
  }

  /** Returns the state to which `rollBack` returns. An unfinished push has saved a part of it. */
  async #savePrevious(
    { target, record, before, changes }: FilePlan,
    replacesExecutable: boolean,
  ): Promise<PreviousState> {
    const saved = record.pending === "nothing" ? undefined : record.previous;
    let dataFormat = saved?.dataFormat;
    if (dataFormat === undefined && replacesExecutable) {
      await this.#executable.keepAsPrevious();
      dataFormat = await this.#readDataFormat(target);
    } else if (dataFormat === undefined) {
      await this.#executable.discardPrevious();
    }
    const files = Object.fromEntries(changes.map(({ path }) => [path, before.get(path) ?? null]));
    return { files: { ...files, ...saved?.files }, dataFormat };
  }

  /** @returns a sentence for the operator */
  async #restoreExecutable(
    { configDir, mayRestoreExecutable }: RequestOf<"rollBack">,
    dataFormat: string,
    isRunning: boolean,
  ): Promise<string> {
    const stays = "The new executable stays, because";
    if (isRunning) return `${stays} the agent is running.`;
    if (!mayRestoreExecutable) return `${stays} no other server runs the old one.`;
    if (dataFormat !== (await this.#readDataFormat(configDir))) {
      return `${stays} it has changed the format of the data directory.`;
    }
    return await this.#executable.restorePrevious();
  }

  async #restart(configDir: string): Promise<void> {
    await restartAgent(this.#platform, (await this.#readSetting(configDir, "server")) === "true");
  }

  /** Returns the last value of a key in the files that the machine has now. */
  async #readSetting(configDir: string, key: string): Promise<string | undefined> {
    return valuesOf(await this.#readConfigFiles(configDir), key).at(-1);
  }

  async #readConfigFiles(configDir: string): Promise<ReadonlyMap<string, string>> {
    const { disk } = this.#platform;
    const names = ((await disk.list(configDir)) ?? [])
      .filter(({ name, kind }) => kind === "file" && isConfigFile(name))
      .map(({ name }) => name);
    return await readFiles(disk, configDir, names);
  }

  /** Returns the number in the file `data-format`, or "". A later version may have written it. */
  async #readDataFormat(configDir: string): Promise<string> {
    const dataDir = (await this.#readSetting(configDir, "data_dir")) ?? "";
    const [text = ""] = (await readFiles(this.#platform.disk, dataDir, ["data-format"])).values();
    return /"format":\s*(\d+)/.exec(text)?.[1] ?? text;
  }

  /** Reads none of them, because a damaged file must not keep a removed agent running. */
  async #hasUnrecordedFile(configDir: string): Promise<boolean> {
    for (const path of UNRECORDED_FILES) {
      if ((await this.#platform.disk.identityOf(`${configDir}/${path}`)) !== undefined) return true;
    }
    return false;
  }

  async #readKeyId(configDir: string): Promise<string> {
    const pem = await this.#platform.disk.read(`${configDir}/${CERTIFICATE}`);
    try {
      return publicKeyId(new X509Certificate(pem ?? ""));
    } catch {
      return "";
    }
  }

  async #hashProcess(pid: number): Promise<string> {
    return pid === 0 ? "" : await hashFile(this.#platform.disk, `/proc/${pid}/exe`);
  }
}

const describeCopies = ({ target, changes }: FilePlan): readonly string[] =>
  changes
    .filter(isCopied)
    .map(
      ({ path }) =>
        `Any edit of ${path} on this machine is undone. The old file is kept as ${copyPathOf(target, path)}.`,
    );

/** Returns the new text of each configuration file that changes, by its absolute path. */
const changedSettings = ({ target, changes, after }: FilePlan): Record<string, string | null> =>
  Object.fromEntries(
    changes
      .filter(({ path }) => isConfigFile(path))
      .map(({ path }) => [`${target}/${path}`, after.get(path) ?? null]),
  );
