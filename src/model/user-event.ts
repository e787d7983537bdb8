/** User events (Consul HTTP API, "Events"). */
import { bytes, int, struct, text, type Static } from "./schema/schema.ts";

export const UserEvent = struct("UserEvent", {
  ID: text({ description: "The UUID of the event, which the sending agent chooses." }),
  Name: text({
    description:
      "The name that the sender gave the event, such as `deploy`. Watches select events by it.",
  }),
  Payload: bytes({
    description:
      "The data that the sender attached to the event, in Base64. It is null if there is none.",
  }),
  NodeFilter: text({
    description:
      "A regular expression. If it is set, only agents whose node name matches accept the event.",
  }),
  ServiceFilter: text({
    description:
      "A regular expression. If it is set, only agents with a service whose name or ID matches accept the event.",
  }),
  TagFilter: text({
    description:
      "A regular expression. If it is set, the service of `ServiceFilter` must also have a tag that matches.",
  }),
  Version: int({ description: "The version of the event's format, which is always 1." }),
  LTime: int({
    description:
      "The Lamport time of the event: a counter that orders the events of the cluster. It is 0 in the response to the sender.",
  }),
});
export type UserEvent = Static<typeof UserEvent>;

/** The fields that a client sets. */
export type UserEventRequest = Pick<
  UserEvent,
  "Name" | "Payload" | "NodeFilter" | "ServiceFilter" | "TagFilter"
>;
