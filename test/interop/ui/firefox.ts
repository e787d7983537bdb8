/**
 * Drives Debian's Firefox through WebDriver BiDi. Playwright cannot, because it sends commands that
 * the ESR release lacks. Tests that use it need the tag `firefox-esr`.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createDirectory, eventually, Program } from "../harness/index.ts";

/** The commands that tests send to Firefox, and to Chromium in the same way. */
export interface Tab extends AsyncDisposable {
  goto(url: string): Promise<unknown>;
  /** Returns the result of a JavaScript expression, which must be a primitive value. */
  evaluate(expression: string): Promise<unknown>;
  /** @param keys such as `Control+End` */
  press(keys: string): Promise<unknown>;
  type(text: string): Promise<unknown>;
  /** Chooses a file in the page's file input. */
  upload(path: string): Promise<unknown>;
}

/** Remote control turns off most background requests. These turn off the rest, and all DNS. */
const PREFERENCES = {
  "network.dns.disabled": true,
  "network.trr.mode": 5,
  "network.proxy.type": 0,
  "network.captive-portal-service.enabled": false,
  "network.connectivity-service.enabled": false,
  "services.settings.server": "data:,#remote-settings-dummy/v1",
  "browser.region.network.url": "",
  "datareporting.policy.dataSubmissionEnabled": false,
  "dom.push.connection.enabled": false,
  "extensions.systemAddon.update.enabled": false,
};

/** WebDriver's codes of the keys that type no character. */
const KEY_CODES: Readonly<Record<string, string>> = {
  "\n": "\uE006",
  Control: "\uE009",
  End: "\uE010",
  Home: "\uE011",
  ArrowDown: "\uE015",
};
const keyAction = (type: "keyDown" | "keyUp") => (key: string) => ({
  type,
  value: KEY_CODES[key] ?? key,
});
const chord = (keys: readonly string[]) => [
  ...keys.map(keyAction("keyDown")),
  ...keys.toReversed().map(keyAction("keyUp")),
];

interface Reply {
  readonly id?: number;
  readonly message?: string;
  readonly result?: {
    readonly context?: string;
    readonly result?: { readonly value?: unknown; readonly sharedId?: string };
    readonly exceptionDetails?: { readonly text: string };
  };
}

async function connect(url: string) {
  const socket = new WebSocket(url);
  await once(socket, "open");
  const waiting = new Map<number | undefined, (reply: Reply) => void>();
  socket.addEventListener("message", ({ data }) => {
    const reply = JSON.parse(data as string) as Reply;
    waiting.get(reply.id)?.(reply);
  });

  return async (method: string, params: object) => {
    const id = waiting.size;
    const { result, message } = await new Promise<Reply>((resolve) => {
      waiting.set(id, resolve);
      socket.send(JSON.stringify({ id, method, params }));
    });
    if (result !== undefined && result.exceptionDetails === undefined) return result;
    throw new Error(`${method}: ${result?.exceptionDetails?.text ?? message}`);
  };
}

export async function openFirefox(): Promise<Tab> {
  const profile = createDirectory();
  const lines = Object.entries(PREFERENCES).map(
    ([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});`,
  );
  writeFileSync(join(profile, "user.js"), lines.join("\n"));
  const flags = ["--headless", "--no-remote", "--remote-debugging-port=0", "--profile", profile];
  const firefox = new Program(["firefox-esr", ...flags], { HOME: profile });
  const findUrl = () => Promise.resolve(/ws:\/\/\S+(?=\n)/.exec(firefox.output)?.[0]);
  const send = await connect(`${await eventually("Firefox listens", findUrl, Boolean)}/session`);

  await send("session.new", { capabilities: {} });
  const { context } = await send("browsingContext.create", { type: "tab" });
  const evaluate = async (expression: string) => {
    const options = { target: { context }, awaitPromise: true, userActivation: true };
    return (await send("script.evaluate", { expression, ...options })).result;
  };
  const perform = (actions: readonly object[]) =>
    send("input.performActions", { context, actions: [{ type: "key", id: "keys", actions }] });

  return {
    goto: (url) => send("browsingContext.navigate", { context, url, wait: "complete" }),
    evaluate: async (expression) => (await evaluate(expression))?.value,
    press: (keys) => perform(chord(keys.split("+"))),
    type: (text) => perform(text.split("").flatMap((key) => chord([key]))),
    async upload(path) {
      const element = await evaluate('document.querySelector("[type=file]")');
      const { sharedId } = element ?? {};
      await send("input.setFiles", { context, element: { sharedId }, files: [path] });
    },
    [Symbol.asyncDispose]: async () => void (await firefox.kill("SIGTERM")),
  };
}
