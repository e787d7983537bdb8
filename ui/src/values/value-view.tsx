/** A key's value: in full, as one line, or as its difference from another. Secrets are masked. */
import type { KvEntry } from "@rollcall/client";
import { countOf } from "../components/count-of.ts";
import { DiffView } from "../editor/diff-view.tsx";
import { HexView, TextView } from "../editor/text-view.tsx";
import { formatOf } from "../editor/kv-value.ts";
import { visibleText } from "../editor/line-ends.ts";
import { textOf } from "./value-text.ts";
import { Masked } from "./masked.tsx";

const PREVIEW_CHARS = 200;

export function ValueView({ entry: { Key, Value } }: { readonly entry: KvEntry }) {
  const text = textOf(Value);
  return (
    <Masked name={Key} texts={[new TextDecoder().decode(Value)]}>
      {text === undefined ? <HexView bytes={Value} /> : <TextView text={text} />}
    </Masked>
  );
}

export function ValuePreview({ entry: { Key, Value } }: { readonly entry: KvEntry }) {
  const text = textOf(Value);
  if (text === undefined) return <span class="tag">Binary · {countOf(Value.length, "byte")}</span>;
  if (text === "") return <span class="tag">Empty</span>;

  const format = formatOf(text, Key);
  const lines =
    format === "JSON" ? [text.replace(/\s+/g, " ")] : visibleText(text).trim().split("\n");
  const [first = ""] = lines;
  const tag = [format !== "text" && format, lines.length > 1 && `${lines.length} lines`]
    .filter(Boolean)
    .join(" · ");
  return (
    <Masked name={Key} texts={[text]}>
      <code class="truncate">
        {first.slice(0, PREVIEW_CHARS)}
        {(lines.length > 1 || first.length > PREVIEW_CHARS) && " …"}
      </code>
      {tag !== "" && <span class="tag">{tag}</span>}
    </Masked>
  );
}

interface ValueDiffProps {
  readonly name: string;
  /** Undefined if the record did not exist. */
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
}

export function ValueDiff({ name, before, after }: ValueDiffProps) {
  const [old, text] = [before, after].map((bytes) => (bytes === undefined ? "" : textOf(bytes)));
  if (old === undefined || text === undefined) {
    return <p class="pad detail">The value is binary.</p>;
  }
  if (old === text) {
    return <p class="pad detail">The value is {text === "" ? "empty" : "the same"}.</p>;
  }

  return (
    <Masked name={name} texts={[old, text]}>
      <DiffView before={old} after={text} />
    </Masked>
  );
}
