/** The names of services in intentions, which clients can write as `[[partition/]namespace/]name` or `peer:peer/name`. */
import { RollcallError } from "../../errors/index.ts";
import {
  goQuote,
  Intention,
  omitEmpty,
  requireLocalScope,
  struct,
  text,
  type Static,
} from "../../model/index.ts";

const PEER_PREFIX = "peer:";

/**
 * Returns the name of the service.
 * @throws {RollcallError} `request/bad` if it is not a local service
 */
export function parseServiceName(given: string): string {
  const parts = given.split("/", 4);
  if (parts.length > 3) {
    throw new RollcallError("request/bad", `${goQuote(given)} can contain at most two '/'`);
  }
  if (given.startsWith(PEER_PREFIX)) requireLocalScope({ Peer: parts[0] ?? "" });
  const [name = "", Namespace = "", Partition = ""] = parts.toReversed();
  requireLocalScope({ Partition, Namespace });
  return name;
}

/** Returns the error for a name that must be stored as it is, but would match no service. */
export const validateServiceName = (name: string): string | undefined =>
  name.includes("/")
    ? `Name must be the name of a service, without a namespace or partition: ${goQuote(name)}`
    : undefined;

/** An intention as clients send it. */
export const IntentionBody = struct("Intention", {
  ...Intention.properties,
  SourcePartition: omitEmpty(text({ description: "Only default" })),
  DestinationPartition: omitEmpty(text({ description: "Only default" })),
  SourcePeer: omitEmpty(text({ description: "Not supported" })),
  SourceSamenessGroup: omitEmpty(text({ description: "Not supported" })),
});

/** @throws {RollcallError} `request/bad` if a service is not local */
export function toLocalIntention(body: Static<typeof IntentionBody>): Intention {
  const { SourcePartition, DestinationPartition, SourcePeer, SourceSamenessGroup, ...rest } = body;
  requireLocalScope({ SourcePartition, DestinationPartition, SourcePeer, SourceSamenessGroup });
  return {
    ...rest,
    SourceName: parseServiceName(body.SourceName),
    DestinationName: parseServiceName(body.DestinationName),
  };
}
