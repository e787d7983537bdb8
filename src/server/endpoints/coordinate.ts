/** Coordinate: the network coordinates of nodes. */
import { validateCoordinate } from "../../model/index.ts";
import { indexRow, type IndexView } from "../state/index.ts";
import { refused, type Handlers } from "./handler.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";

const COORDINATE_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.coordinates),
};

export const coordinateHandlers: Handlers<"Coordinate"> = {
  "Coordinate.Update": ({ coordinates }, { Node, Segment, Coord }) => {
    const fault = validateCoordinate(Coord);
    if (fault !== undefined) throw refused(fault);
    coordinates.update({ Node, Segment, Coord });
  },
  "Coordinate.ListNodes": queryHandler(() => ({
    cacheKey: cacheKeyOf("Coordinate.ListNodes"),
    evaluate: (view) => ({ Coordinates: view.coordinates() }),
    ...COORDINATE_RESULT,
  })),
  "Coordinate.Node": queryHandler(({ Node }) => ({
    cacheKey: cacheKeyOf("Coordinate.Node", Node),
    evaluate: (view) => ({ Coordinates: view.coordinatesOfNode(Node) }),
    ...COORDINATE_RESULT,
  })),
};
