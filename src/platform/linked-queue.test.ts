import * as fc from "fast-check";
import { expect, test } from "vitest";
import { LinkedQueue, type Linked } from "./linked-queue.ts";

interface Element extends Linked<Element> {
  readonly id: number;
}

test("keeps its elements in the same order as a Set", () => {
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(4)), { minLength: 30 });
  fc.assert(
    fc.property(steps, (all) => {
      const elements: Element[] = [];
      const queue = new LinkedQueue<Element>();
      const expected = new Set<number>();
      for (const [isPush, id] of all) {
        const element = (elements[id] ??= { id });
        if (isPush) {
          queue.push(element);
          expected.add(id);
        } else {
          expect(queue.remove(element)).toBe(expected.delete(id));
        }
        expect(queue.first?.id).toBe([...expected][0]);
      }
    }),
  );
});

test("neither adds nor removes an element of another queue", () => {
  const [queue, other] = [new LinkedQueue<Element>(), new LinkedQueue<Element>()];
  const element: Element = { id: 1 };
  other.push(element);
  expect(() => queue.push(element)).toThrow("another queue");
  expect(queue.remove(element)).toBe(false);
  expect(other.first).toBe(element);
});
