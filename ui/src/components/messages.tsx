/** Messages about writes, with Undo. The last ones stay in the menu until the tab closes. */
import { X } from "lucide-static";
import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { after, copyText, wallMs } from "../browser.ts";
import { StatusIcon } from "./status-icon.tsx";
import { Icon } from "./icon.tsx";

const SHOWN_MS = 15_000;
const CHANGES_MAX = 20;

export interface Message {
  readonly id: number;
  readonly text: string;
  readonly atMs: number;
  readonly isError: boolean;
  /** Resolves when the write is undone. */
  readonly undo: (() => Promise<unknown>) | undefined;
}

const shown = signal<readonly Message[]>([]);
/** The user's writes in this tab, latest first. */
export const ownChanges = signal<readonly Message[]>([]);
let lastId = 0;

export function say(text: string, { isError = false } = {}): void {
  add({ text, isError, undo: undefined });
}

export function sayChanged(text: string, undo?: () => Promise<unknown>): void {
  const message = add({ text, isError: false, undo });
  ownChanges.value = [message, ...ownChanges.value].slice(0, CHANGES_MAX);
}

export async function copy(text: string, what: string): Promise<void> {
  const isCopied = await copyText(text);
  say(isCopied ? `${what} copied` : "Your browser blocked clipboard access", {
    isError: !isCopied,
  });
}

function add(content: Pick<Message, "text" | "isError" | "undo">): Message {
  lastId += 1;
  const message = { ...content, id: lastId, atMs: wallMs() };
  shown.value = [...shown.value.slice(-2), message];
  return message;
}

const dismiss = (message: Message): void => {
  shown.value = shown.value.filter(({ id }) => id !== message.id);
};

export async function undo(message: Message): Promise<void> {
  dismiss(message);
  ownChanges.value = ownChanges.value.filter(({ id }) => id !== message.id);
  try {
    await message.undo?.();
    say(`Undone: ${message.text}`);
  } catch (error) {
    say(`Couldn't undo: ${(error as Error).message}`, { isError: true });
  }
}

export function Messages() {
  return (
    <div class="messages" role="status">
      {shown.value.map((message) => (
        <MessageBox key={message.id} message={message} />
      ))}
    </div>
  );
}

function MessageBox({ message }: { readonly message: Message }) {
  useEffect(() => {
    let cancel = after(SHOWN_MS, function end() {
      // A message with the focus or under the pointer stays.
      const isUsed = document.querySelector(`#message-${message.id}:is(:hover, :focus-within)`);
      if (isUsed === null) dismiss(message);
      else cancel = after(SHOWN_MS / 5, end);
    });
    return () => cancel();
  }, []);
  return (
    <div id={`message-${message.id}`} class={message.isError ? "message error" : "message"}>
      <StatusIcon status={message.isError ? "critical" : "passing"} label="" />
      <span>{message.text}</span>
      {message.undo !== undefined && (
        <button type="button" onClick={() => void undo(message)}>
          Undo
        </button>
      )}
      <button
        type="button"
        class="plain square"
        aria-label="Dismiss"
        onClick={() => dismiss(message)}
      >
        <Icon of={X} />
      </button>
    </div>
  );
}
