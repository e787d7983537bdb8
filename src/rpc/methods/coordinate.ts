/** Coordinate: network coordinates, for sorting by round-trip time. */
import {
  list,
  NetworkCoordinate,
  NodeCoordinate,
  pointer,
  struct,
  text,
} from "../../model/index.ts";
import {
  listAnswer,
  listReply,
  method,
  NO_ARGS,
  NO_REPLY,
  PLAIN_QUERY_ARGS,
  query,
  queryArgs,
  requestArgs,
  serverMethod,
} from "./method.ts";
import type { NodeQuery, QueryOptions } from "./query.ts";
import type { DatacenterMap } from "./server-hooks.ts";
import { BLOCKING_READ, WRITE } from "./traits.ts";

export interface CoordinateUpdate {
  readonly Datacenter: string;
  readonly Token?: string;
  readonly Node: string;
  readonly Segment: string;
  readonly Coord: NetworkCoordinate | null;
}
export interface Coordinates {
  readonly Coordinates: readonly NodeCoordinate[];
}

const UpdateRequest = struct(
  "CoordinateUpdateRequest",
  { Datacenter: text(), Node: text(), Segment: text(), Coord: pointer(NetworkCoordinate) },
  { Token: text() },
);
const DatacenterMap = struct("DatacenterMap", {
  Datacenter: text(),
  AreaID: text(),
  Coordinates: list(NodeCoordinate),
});
const COORDINATES = listAnswer("Coordinates", NodeCoordinate);

export const COORDINATE = {
  /**
   * Reports the coordinate of a node. The leader writes it after some seconds, together with
   * others.
   */
  "Coordinate.Update": method<CoordinateUpdate, void>({
    ...WRITE,
    isIdempotent: true,
    args: requestArgs(UpdateRequest),
    reply: NO_REPLY,
  }),
  "Coordinate.ListNodes": query<QueryOptions, Coordinates>({
    ...BLOCKING_READ,
    args: PLAIN_QUERY_ARGS,
    reply: COORDINATES,
  }),
  /** Returns one coordinate for each network segment of a node, and none for an unknown node. */
  "Coordinate.Node": query<NodeQuery, Coordinates>({
    ...BLOCKING_READ,
    args: queryArgs({ Node: text() }),
    reply: COORDINATES,
  }),
  "Coordinate.ListDatacenters": serverMethod<
    Readonly<Record<string, never>>,
    readonly DatacenterMap[]
  >({
    rate: "read",
    args: NO_ARGS,
    reply: listReply(DatacenterMap),
    handle: (hooks) => hooks.datacenterMaps(),
  }),
};
