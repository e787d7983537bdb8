/**
 * The meanings of the fields of health checks, which definitions, catalog records and transactions
 * repeat.
 */

/** The fields of a check and of its definition. */
export const CHECK_MEANINGS = {
  Node: "The name of the node that the check belongs to.",
  CheckID: "The ID of the check, which is unique on its node.",
  Name: "A human-readable name for the check.",
  Notes: "Free-form notes, such as what the check tests. Informational only.",
  HTTP: "Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical.",
  Header: "The headers that an HTTP check sends. Each name maps to a list of values.",
  Method: "The request method for an HTTP check. Default: `GET`.",
  Body: "The body that an HTTP check sends with each request. Default: none.",
  TCP: "Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise.",
  GRPC: "Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only a `SERVING` response passes.",
  GRPCUseTLS: "If true, a gRPC check connects with TLS. Default: false.",
  TLSSkipVerify:
    "If true, a TLS check skips verification of the target's certificate. Default: false.",
  OnlyStored:
    "Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent.",
  Unfilled:
    "Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility.",
};
