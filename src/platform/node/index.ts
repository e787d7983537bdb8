export { nodePlatform } from "./node-platform.ts";
export { startChild } from "./start-child.ts";
export { notifySystemd } from "./systemd-notify.ts";
export { exitIfDiskHangs, exitProcess, startThreadPool } from "./thread-pool.ts";
export { adaptV8ToAgent, tuneV8 } from "./v8-settings.ts";
