/** The state of notifications on a server, and the result of `rollcall notify test`. */
import { int, list, struct, text, type Static } from "../schema/schema.ts";

/**
 * The feature of a server that is ready to send notifications. Gossip has it as the tag `ft_nt`,
 * which is so short because all tags of a member share 512 bytes.
 */
export const NOTIFY_FEATURE = "nt";

/**
 * The values of that tag. A `blind` server cannot read the cluster, so it sends only if no other
 * server can.
 */
export const READINESS = { ready: 1, blind: 2 } as const;
export type Readiness = keyof typeof READINESS;

/** The name under which reports and metrics list `notify.heartbeat_url` among the receivers. */
export const HEARTBEAT_NAME = "(heartbeat)";

export const ReceiverState = struct("ReceiverState", {
  Name: text({
    description: `The name of the receiver in the configuration, or \`${HEARTBEAT_NAME}\` for \`notify.heartbeat_url\`.`,
  }),
  Host: text({ description: "The host of the receiver's URL. The rest of the URL is secret." }),
  Error: text({
    description: "The error from the last delivery. Empty if it succeeded.",
  }),
  FailureCount: int({ description: "The number of consecutive failed deliveries." }),
});
export type ReceiverState = Static<typeof ReceiverState>;

const TestDelivery = struct("TestDelivery", {
  Name: text({ description: "The name of the receiver in the configuration." }),
  StatusCode: int({ description: "The HTTP status of the response, or 0 if there was none." }),
  Error: text({
    description: "Why the delivery failed. Empty on success.",
  }),
});
export type TestDelivery = Static<typeof TestDelivery>;

export const NotifyTest = struct("NotifyTest", {
  Server: text({ description: "The node name of the server that sent the test messages." }),
  Receivers: list(TestDelivery, {
    description: "The result for each receiver. Empty if none are configured on any server.",
  }),
});
export type NotifyTest = Static<typeof NotifyTest>;
