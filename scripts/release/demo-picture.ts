/**
 * Takes the picture of README.md: the terminal of a running demo after three failures, beside its
 * web UI. readme-picture.sh runs it. It needs tmux, Chromium and the usual ports.
 */
import { execFileSync } from "node:child_process";
import { eventually } from "../../test/interop/harness/programs.ts";
import { openBrowser } from "../../test/interop/ui/browser.ts";

const UI_SIZE = { width: 1400, height: 900 };
const STYLE = `
  body { margin: 0; width: ${UI_SIZE.width + 2}px; height: 1198px; position: relative }
  img { width: ${UI_SIZE.width}px; border: 1px solid #c5cad3; border-radius: 10px }
  pre { position: absolute; right: 24px; bottom: 0; margin: 0; padding: 16px 20px; color: #d5dae3;
    background: #171b22; border: 1px solid #59616e; border-radius: 10px; font: 14px/1.35 monospace }
  .s1 { color: #fff; font-weight: bold } .s31 { color: #ff8080 } .s32 { color: #74d98a }
  .s33 { color: #f0c75e } .s36 { color: #6fd0ee }`;

const tmux = (...args: string[]): string =>
  execFileSync("tmux", ["-u", "-L", `demo-picture-${process.pid}`, ...args], { encoding: "utf8" });

const waitForScreen = (text: string): Promise<string> =>
  eventually(
    text,
    async () => tmux("capture-pane", "-pe"),
    (screen) => screen.includes(text),
  );

/** Turns each escape sequence for a color into an element with the class of its number. */
const toHtml = (screen: string): string =>
  `<span>${screen.trim().replaceAll(/\u001b\[([\d;]*)m/g, '</span><span class="s$1">')}</span>`;

const browser = await openBrowser();
tmux("new-session", "-d", "-x80", "-y16", "env -u NO_COLOR bin/rollcall demo");
try {
  await waitForScreen("Quit");
  tmux("send-keys", "4");
  await waitForScreen("a teapot costs");
  tmux("send-keys", "1");
  await waitForScreen("so it serves all orders");
  tmux("send-keys", "3");
  await waitForScreen("has failed over");
  const screen = await waitForScreen(", payments-dc2");

  const ui = await browser.newPage({ viewport: UI_SIZE, deviceScaleFactor: 1.5 });
  await ui.goto("http://127.0.0.1:8500/ui/");
  await ui.getByText("now reach dc2. One other service is degraded").waitFor();
  await ui.getByText("payments-dc2").waitFor();
  await ui.getByText("dc2: 1 server").waitFor();
  await ui.getByText("replicating").waitFor();
  const image = `data:image/png;base64,${(await ui.screenshot()).toString("base64")}`;

  const page = await browser.newPage({ deviceScaleFactor: 1.5 });
  await page.setContent(`<style>${STYLE}</style><img src="${image}"><pre>${toHtml(screen)}</pre>`);
  await page.locator("body").screenshot({ path: "docs/drawings/demo.png", omitBackground: true });
} finally {
  await browser.close();
  tmux("send-keys", "q");
}
