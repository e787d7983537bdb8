/** The field for a key's value: a text or an uploaded file, with its invisible parts named. */
import { Upload } from "lucide-static";
import { useRef } from "preact/hooks";
import { countOf } from "../components/count-of.ts";
import { Icon } from "../components/icon.tsx";
import { say } from "../components/messages.tsx";
import { CodeEditor } from "../editor/code-editor.tsx";
import { BYTE_ORDER_MARK, LINE_END_NAMES, lineEndName, withLineEnd } from "../editor/line-ends.ts";
import type { FieldProps } from "../editor/text-editor.tsx";
import { HexView } from "../editor/text-view.tsx";
import { decodeValue } from "./key-edit.ts";

/** Far above the servers' default limit. A larger file could freeze the tab. */
const UPLOAD_MAX_BYTES = 16 * 1024 * 1024;

export function ValueField({ content, syntax, onInput, takesFocus = false }: FieldProps) {
  const { text, bytes } = content;
  const picker = useRef<HTMLInputElement>(null);
  const setText = (typed: string): void => onInput({ text: typed });

  const upload = (input: HTMLInputElement): void => {
    const [file] = input.files ?? [];
    // The same file can then be chosen again.
    input.value = "";
    if (file === undefined) return;
    if (file.size > UPLOAD_MAX_BYTES) {
      say(`${file.name} is too large for a key`, { isError: true });
      return;
    }
    file.arrayBuffer().then(
      (buffer) => onInput(decodeValue(new Uint8Array(buffer))),
      () => say(`Can't read ${file.name}`, { isError: true }),
    );
  };

  return (
    <div class="code-field">
      <div class="inline value-tools">
        <span class="grow">
          {bytes ? `Binary value, ${countOf(bytes.length, "byte")}` : "Value"}
        </span>
        {bytes && (
          <button type="button" class="small" onClick={() => setText("")}>
            Replace with text
          </button>
        )}
        {text.startsWith(BYTE_ORDER_MARK) && (
          <button type="button" class="small" onClick={() => setText(text.slice(1))}>
            Remove byte order mark
          </button>
        )}
        <LineEnds text={text} setText={setText} />
        <button type="button" class="small" onClick={() => picker.current?.click()}>
          <Icon of={Upload} /> Upload…
        </button>
        <input
          ref={picker}
          type="file"
          hidden
          aria-label="File to upload"
          onChange={(event) => upload(event.currentTarget)}
        />
      </div>
      {bytes ? (
        <HexView bytes={bytes} />
      ) : (
        <CodeEditor {...{ text, syntax, takesFocus }} onInput={setText} />
      )}
    </div>
  );
}

function LineEnds({ text, setText }: Readonly<{ text: string; setText: (text: string) => void }>) {
  const current = lineEndName(text);
  if (current === "") return null;
  return (
    <label>
      Line ends
      <select
        onChange={({ currentTarget: { value } }) => {
          const [end] = Object.entries(LINE_END_NAMES).find(([, name]) => name === value) ?? [];
          if (end !== undefined) setText(withLineEnd(text, end));
        }}
      >
        {[...new Set(["LF", "CRLF", current])].map((name) => (
          <option key={name} selected={name === current}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}
