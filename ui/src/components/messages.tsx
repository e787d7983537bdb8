/** The messages in the corner of the window, with Undo. */
import { X } from "lucide-static";
import { signal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { isRunning, undoMessage, undoSourceOf } from "../api/action.ts";
import { datacenter } from "../api/connection.ts";
import { addMessage, dismiss, keyOf, messages, type Message } from "../api/messages.ts";
import { after, copyText } from "../browser.ts";
import { StatusIcon } from "./status-icon.tsx";
import { Icon } from "./icon.tsx";
import "./messages.css";

const SHOWN_MS = 15_000;
const ICONS = {
  done: "passing",
  "partly-done": "warning",
  unknown: "warning",
  refused: "critical",
} as const;

/** Shows a message that is not about a write. */
export function say(text: string, { isError = false }: { readonly isError?: boolean } = {}): void {
  addMessage({ outcome: isError ? "refused" : "done", text });
}

export async function copy(text: string, what: string): Promise<void> {
  const isCopied = await copyText(text);
  say(isCopied ? `${what} copied` : "Your browser blocked clipboard access", {
    isError: !isCopied,
  });
}

/** The keys of the actions whose forms show their problems, once for each form. */
const inForms = signal<readonly string[]>([]);

/** Leaves the problems of an action to its form, until the returned function is called. */
export function showInForm(key: string): () => void {
  inForms.value = [...inForms.peek(), key];
  return () => void (inForms.value = inForms.peek().toSpliced(inForms.peek().indexOf(key), 1));
}

/** Returns the text of a message, with its datacenter if another one is open. */
export const textOf = ({ text, source }: Message): string =>
  source === undefined || source.dc === datacenter.value ? text : `${source.dc}: ${text}`;

export const attributesOf = ({ source, outcome }: Message) => ({
  "data-action": source?.name,
  "data-outcome": outcome,
});

export function Messages() {
  const isInForm = ({ outcome, source }: Message): boolean =>
    outcome !== "done" && source !== undefined && inForms.value.includes(keyOf(source));
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => reserveRoom(box.current as HTMLElement), []);
  return (
    <div ref={box} class="messages" role="status">
      {messages.value
        .filter((message) => !isInForm(message))
        .map((message) => (
          <MessageBox key={message.id} message={message} />
        ))}
    </div>
  );
}

/** Keeps room below the page, so that the user can scroll to whatever the messages cover. */
function reserveRoom(box: HTMLElement): () => void {
  const observer = new ResizeObserver(() =>
    document.documentElement.style.setProperty("--messages-height", `${box.offsetHeight}px`),
  );
  observer.observe(box);
  return () => observer.disconnect();
}

function MessageBox({ message }: { readonly message: Message }) {
  const { id, outcome } = message;
  useEffect(() => {
    // The user has to act on these results.
    if (outcome === "unknown" || outcome === "partly-done") return undefined;
    let cancel = after(SHOWN_MS, function end() {
      // A message with the focus or under the pointer stays.
      const isUsed = document.querySelector(`#message-${id}:is(:hover, :focus-within)`);
      if (isUsed === null) dismiss(message);
      else cancel = after(SHOWN_MS / 5, end);
    });
    return () => cancel();
  }, []);
  return (
    <div
      id={`message-${id}`}
      class={outcome === "done" ? "message" : "message error"}
      {...attributesOf(message)}
    >
      <StatusIcon status={ICONS[outcome]} label="" />
      <span>{textOf(message)}</span>
      <UndoMessageButton message={message} />
      <button
        type="button"
        class="plain square"
        aria-label="Dismiss"
        onClick={({ detail }) => detail < 2 && dismiss(message)}
      >
        <Icon of={X} />
      </button>
    </div>
  );
}

export function UndoMessageButton(props: Readonly<{ message: Message; class?: string }>) {
  const { message } = props;
  if (message.undo === undefined) return null;
  return (
    <button
      type="button"
      class={props.class}
      disabled={isRunning(undoSourceOf(message))}
      // After the first click of a double click, another message can be under the pointer.
      onClick={({ detail }) => detail < 2 && void undoMessage(message)}
    >
      Undo
    </button>
  );
}
