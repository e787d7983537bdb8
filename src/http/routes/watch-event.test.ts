import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
import { WatchEvent } from "./watch-event.ts";

test("encodes a large event in steps, and in pieces that both formats share", () => {
  const Set = Array.from({ length: 300 }, (_, at) => String(at).padEnd(10_000));
  const items = new Map(Set.map((item, at) => [String(at), JSON.stringify(item)]));
  const change = () => WatchEvent.change(7, new Map([["-1", "0"]]), items);
  expect([...change()].length).toBeGreaterThan(10);

  const event = runSteps(change());
  const [lines = [], events = []] = [event?.encode("lines"), event?.encode("events")];
  const json = JSON.stringify({ Event: "change", Index: 7, Set, Removed: [-1] });
  const texts = [lines, events].map((pieces) =>
    Buffer.concat(pieces.map(({ bytes }) => bytes)).toString(),
  );
  expect(texts).toEqual([`${json}\n`, `event: change\nid: 7\ndata: ${json}\n\n`]);
  expect(lines).toHaveLength(4);
  expect(lines[1]).toBe(events[1]);
});
