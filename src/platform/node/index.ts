export { spawnPiped } from "./child-pipes.ts";
export { nodePlatform } from "./node-platform.ts";
export { originalEnv } from "./processes.ts";
export { signalGroup, startWatchdog, waitForGroup } from "./process-group.ts";
export { notifySystemd } from "./systemd-notify.ts";
export { exitIfDiskHangs, exitProcess, startThreadPool } from "./thread-pool.ts";
export { adaptHeapToBudget, tuneV8 } from "./v8-settings.ts";
export { killTree } from "./windows-processes.ts";
