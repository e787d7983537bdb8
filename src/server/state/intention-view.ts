/** Reads of intentions. The state store keeps them as opaque records, which are decoded once. */
import type { Intention } from "../../model/index.ts";
import { foldCase } from "./keys.ts";
import type { OpaqueTables } from "./opaque-tables.ts";
import { decodeIntention } from "./record-decoder.ts";

export class IntentionView {
  readonly #table: OpaqueTables["intentions"];
  readonly #addDependency: () => void;

  constructor(table: OpaqueTables["intentions"], addDependency: () => void) {
    this.#table = table;
    this.#addDependency = addDependency;
  }

  find(id: string): Intention | undefined {
    this.#addDependency();
    const record = this.#table.get(foldCase(id));
    return record && decodeIntention(record);
  }
  /** Sorted by ID. */
  all(): readonly Intention[] {
    this.#addDependency();
    return this.#table.rows.values().map(decodeIntention);
  }
}
