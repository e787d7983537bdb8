/**
 * The meanings of the fields of health checks, which definitions, catalog records and transactions
 * repeat.
 */

/** The fields of a check and of its definition. */
export const CHECK_MEANINGS = {
  Node: "The name of the node that the check belongs to.",
  CheckID: "The ID of the check, which is unique on its node.",
  Name: "The name of the check, for people to read.",
  Notes: "A free text for people, such as what the check tests. It is only stored and shown.",
  HTTP: "Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical.",
  Header: "The headers that an HTTP check sends. Each name has a list of values.",
  Method: "The method of the requests of an HTTP check. Default: `GET`.",
  Body: "The body that an HTTP check sends with each request. Default: none.",
  TCP: "Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise.",
  GRPC: "Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing.",
  GRPCUseTLS: "If true, a gRPC check connects with TLS. Default: false.",
  TLSSkipVerify:
    "If true, a check that uses TLS accepts any certificate of its target. Default: false.",
  OnlyStored:
    "Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent.",
  Unfilled:
    "Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it.",
};
