/** Shows the text of a key or a config entry, and loads its editor when that is first opened. */
import { formatOf, hexLines, jsonTokens } from "./kv-value.ts";
import { lazy } from "../components/lazy.tsx";
import { visibleText } from "./line-ends.ts";
import "./editor.css";

export const LazyTextEditor = lazy(
  "The editor",
  async () => (await import("./text-editor.tsx")).TextEditor,
  { isTab: true },
);

export function HexView({ bytes }: { readonly bytes: Uint8Array }) {
  return (
    <pre class="value hex" tabIndex={0}>
      {hexLines(bytes).join("\n")}
    </pre>
  );
}

/** Numbers the lines, and colors JSON. */
export function TextView({ text }: { readonly text: string }) {
  const isJson = formatOf(text) === "JSON";
  return (
    <pre class="value" tabIndex={0}>
      {visibleText(text)
        .split("\n")
        .map((line, at) => (
          <code key={at}>
            {isJson
              ? jsonTokens(line).map((token, i) => (
                  <span key={i} class={token.kind}>
                    {token.text}
                  </span>
                ))
              : line}
            {"\n"}
          </code>
        ))}
    </pre>
  );
}
