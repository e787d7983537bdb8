export { nodePlatform } from "./node-platform.ts";
export { originalEnv } from "./processes.ts";
