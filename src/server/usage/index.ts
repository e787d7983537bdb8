/** Records who uses services, keys and tokens (`rollcall usage`). */
export { ServerUsage } from "./server-usage.ts";
export type { RemoteQueries } from "./service-references.ts";
