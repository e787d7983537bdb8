/** FederationState: the mesh gateways of all datacenters. */
import {
  bool,
  CheckServiceNode,
  FederationState,
  FederationStateRequest,
  list,
  map,
  msgpackCodec,
  pointer,
  text,
} from "../../model/index.ts";
import {
  answer,
  convertedQueryArgs,
  listAnswer,
  method,
  PLAIN_QUERY_ARGS,
  query,
  requestArgs,
  unconvertedReply,
} from "./method.ts";
import { datacenterOr, toQuery, type QueryOptions } from "./query.ts";
import { BLOCKING_READ, WRITE } from "./traits.ts";

type GatewaysByDatacenter = Readonly<Record<string, readonly CheckServiceNode[] | null>>;

export const FEDERATION_STATE = {
  "FederationState.Apply": method<FederationStateRequest, boolean>({
    ...WRITE,
    args: requestArgs(FederationStateRequest),
    reply: unconvertedReply(msgpackCodec(bool())),
  }),
  /**
   * Returns the federation state of the datacenter `Name`. In Consul's struct, that name is in the
   * field that usually has the responding datacenter.
   */
  "FederationState.Get": query<
    QueryOptions & { readonly Name: string },
    { readonly State: FederationState | null }
  >({
    ...BLOCKING_READ,
    returnsServices: "configured",
    args: convertedQueryArgs(
      { Datacenter: text(), TargetDatacenter: text() },
      {
        toWire: ({ Name, Datacenter }, own) => ({
          Datacenter: Name,
          TargetDatacenter: datacenterOr(Datacenter, own),
        }),
        fromWire: (wire) => ({
          ...toQuery(wire),
          Datacenter: wire.TargetDatacenter,
          Name: wire.Datacenter,
        }),
      },
    ),
    reply: answer(
      { State: pointer(FederationState) },
      { toWire: (value) => value, fromWire: ({ State }) => ({ State }) },
    ),
  }),
  "FederationState.List": query<QueryOptions, { readonly States: readonly FederationState[] }>({
    ...BLOCKING_READ,
    returnsServices: "configured",
    args: PLAIN_QUERY_ARGS,
    reply: listAnswer("States", FederationState),
  }),
  /** Returns the mesh gateways by datacenter. Datacenters without gateways are omitted. */
  "FederationState.ListMeshGateways": query<
    QueryOptions,
    { readonly DatacenterNodes: GatewaysByDatacenter }
  >({
    ...BLOCKING_READ,
    returnsServices: "configured",
    args: PLAIN_QUERY_ARGS,
    reply: answer(
      { DatacenterNodes: map(list(CheckServiceNode)) },
      {
        toWire: (value) => value,
        fromWire: ({ DatacenterNodes }) => ({ DatacenterNodes: DatacenterNodes ?? {} }),
      },
    ),
  }),
};
