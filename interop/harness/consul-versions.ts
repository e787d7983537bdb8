/** The versions of Consul that are installed, each with the Rollcall that belongs beside it, for tests that run with all of them. */
import { CONSUL_1_16 } from "./consul-1.16.ts";
import type { Implementation, ServerSpec } from "./server-fleet.ts";

interface ConsulVersion {
  readonly version: "1.8" | "1.16";
  readonly programs: Readonly<Record<Implementation, ServerSpec["implementation"]>>;
}

const ALL: readonly ConsulVersion[] = [
  { version: "1.8", programs: { consul: "consul", rollcall: "rollcall" } },
  { version: "1.16", programs: { consul: "consul-1.16", rollcall: "rollcall-1.16" } },
];

export const CONSUL_VERSIONS = ALL.filter(
  ({ version }) => version === "1.8" || CONSUL_1_16 !== undefined,
);
