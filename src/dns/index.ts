export { startDnsServer } from "./server.ts";
export { dnsSelection } from "./dns-selection.ts";
export { parseSettings } from "./settings.ts";
export { encodeName } from "./names.ts";
export { cachingDelegate } from "./catalog-reads.ts";
