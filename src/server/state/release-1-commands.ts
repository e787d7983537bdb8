/** Recognizes the commands that keep the rules of Rollcall 1.0.0: its leaders have acknowledged them, and a replay must have the same effect. */
import type { DeregisterRequest, OpaqueRecord } from "../../model/index.ts";

/** Commands have no version, so each rule reads a field that later leaders and Consul 1.16 write differently. */
export const isOfRelease1 = {
  /** Consul 1.8 also omits the peer name. */
  Deregister: ({ PeerName }: DeregisterRequest): boolean => PeerName === undefined,
  Intention: ({ Datacenter }: OpaqueRecord): boolean => Datacenter === undefined,
  ConfigEntry: ({ Datacenter, Token }: OpaqueRecord): boolean =>
    Datacenter === "" && Token !== undefined,
};
