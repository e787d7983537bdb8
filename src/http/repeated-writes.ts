/**
 * Refuses a write of the web UI that arrives for the second time.
 *
 * If a reused connection closes before the response, a browser sends the request again, whatever
 * its method is, and doesn't tell the page. The user would get two tokens, or a conflict with their
 * own write. So the UI gives each write an ID.
 */
import { refused, UNKNOWN_EFFECT } from "../errors/index.ts";

/** A browser repeats a request at once, so only the latest IDs matter. */
const IDS_MAX = 1024;
const ID = /^[\da-f]{32}$/;

export class RepeatedWrites {
  readonly #ids = new Set<string>();

  /**
   * @param id the `X-Rollcall-Write-ID` header, or ""
   * @throws {RollcallError} if an earlier request had the same ID
   */
  admit(id: string): void {
    if (!ID.test(id)) return;
    if (this.#ids.has(id)) throw refused(`the first reply was lost${UNKNOWN_EFFECT}`);
    this.#ids.add(id);
    if (this.#ids.size > IDS_MAX) this.#ids.delete(this.#ids.values().next().value ?? "");
  }
}
