/**
 * The output of `rollcall demo`. In a terminal, a panel with the current state and the keys stays
 * below the printed lines. The first screen fits into 80 columns and 24 rows.
 */
import { basename, delimiter, dirname, isAbsolute, relative, sep } from "node:path";
import { DISCOUNT_KEY, type Demo, type DemoState } from "../../demo/index.ts";
import { VERSION } from "../../model/index.ts";
import type { CliHost } from "../base/command.ts";
import { control, painterFor, styledTerminal, type Paint } from "../output/terminal.ts";
import { inline } from "../output/lines.ts";

const WIDTH = 78;
const MENU_COLUMN_WIDTH = 29;
/**
 * The escape sequences that turn the wrapping of lines off and on. The panel is erased by its
 * number of lines, so a narrow terminal must cut long lines instead of wrapping them.
 */
const [WRAP_OFF, WRAP_ON] = ["\u001b[?7l", "\u001b[?7h"];
const eraseLines = (count: number): string => (count > 0 ? `\u001b[${count}A\u001b[J` : "");

/** Returns the shortest word with which the user can run this program from the same directory. */
export function typedName({ program, platform: { host } }: CliHost): string {
  const isInPath = host.env("PATH")?.split(delimiter).includes(dirname(program));
  if (isInPath || !isAbsolute(program)) return basename(program);

  const path = relative(host.workingDirectory(), program);
  const name = path.startsWith("..") ? program : path.includes(sep) ? path : `.${sep}${path}`;
  return name.includes(" ") ? `"${name}"` : name;
}

export class DemoScreen {
  readonly #cli: CliHost;
  readonly #paint: Paint;
  readonly #canRedraw: boolean;
  #panel: readonly string[] = [];

  constructor(cli: CliHost) {
    this.#cli = cli;
    this.#paint = painterFor(cli, "stdout");
    this.#canRedraw = styledTerminal(cli, "stdout") !== undefined;
  }

  print(...lines: readonly string[]): void {
    this.#draw(lines, this.#panel);
  }

  printTitle(): void {
    const title = this.#paint("bold", `Rollcall ${VERSION} demo`);
    this.print(`${title}: starting a shop and six agents in two datacenters ...`);
  }

  printAddresses(demo: Demo): void {
    this.print(
      "",
      `  Web UI  ${this.#paint("cyan", demo.cluster.uiUrl)}`,
      `  Shop    ${this.#paint("cyan", demo.shop.url)}`,
      "",
      "For each order, storefront calls checkout, which calls products and payments.",
      'Each is a plain app under "rollcall run", which checks and connects them.',
    );
  }

  printCommands({ cluster }: Demo): void {
    const { httpAddress, ports } = cluster.agent("client-1");
    const { host, hostname } = new URL(httpAddress);
    const flag = host === "127.0.0.1:8500" ? "" : ` -http-addr=${host}`;
    const program = typedName(this.#cli);
    // Windows has no dig.
    const lookup =
      this.#cli.platform.host.os === "windows"
        ? `curl.exe "${httpAddress}/v1/health/service/products?passing&pretty"`
        : `dig @${hostname.replaceAll(/[[\]]/g, "")} -p ${ports.dns} +short products.service.consul SRV`;
    this.print(
      "",
      "Try these in another terminal:",
      `  ${program} health${flag}`,
      `  ${program} services register${flag} -name=blog -port=3000`,
      `  ${program} kv put${flag} ${DISCOUNT_KEY} 25`,
      `  ${lookup}`,
    );
  }

  printAction(sentence: string): void {
    this.print("", this.#paint("bold", sentence));
  }

  printResult(sentence: string, elapsedMs: number): void {
    this.print(`  ${this.#paint("green", `${(elapsedMs / 1000).toFixed(2)} s`)}  ${sentence}`);
  }

  printError(message: string): void {
    this.print(`  ${this.#paint("red", "Failed:")} ${message}`);
  }

  /** Prints the keys for a terminal that cannot show the panel. */
  showMenu(demo: Demo): void {
    if (!this.#canRedraw) this.print("", ...this.#formatMenu(demo));
  }

  /**
   * Redraws the panel with the state of the demo, if the terminal allows it.
   *
   * @param state undefined if it could not be read
   */
  showPanel(demo: Demo, state: DemoState | undefined): void {
    if (!this.#canRedraw) return;
    const panel = [
      "",
      `── ${demo.cluster.uiUrl} `.padEnd(WIDTH, "─"),
      `Servers   ${state ? this.#formatServers(state) : "unknown"}`,
      `Services  ${state ? this.#formatServices(state) : "unknown"}`,
      `Orders    ${this.#formatOrders(demo)}`,
      "─".repeat(WIDTH),
      ...this.#formatMenu(demo),
    ];
    this.#draw([], panel);
  }

  hidePanel(): void {
    this.#draw([], []);
  }

  #formatServers({ servers }: DemoState): string {
    return servers
      .map(({ name, role }) => `${name} ${this.#paint(role === "down" ? "red" : "green", role)}`)
      .join("  ");
  }

  #formatServices({ services }: DemoState): string {
    const texts = services.map(({ name, passing, total }) => {
      const color = passing === total ? "green" : passing === 0 ? "red" : "yellow";
      return `${inline(name)} ${this.#paint(color, `${passing}/${total}`)}`;
    });
    return texts.join("  ");
  }

  #formatOrders({ shop }: Demo): string {
    const { servedCount, failedCount, last } = shop.orders;
    const failed = this.#paint(failedCount === 0 ? "plain" : "red", `${failedCount} failed`);
    const latest = last && inline(`${last.total}, ${last.products}, ${last.payments}`);
    return `${servedCount} served, ${failed}. Last: ${latest ?? this.#paint("red", "failed")}`;
  }

  #formatMenu({ incidents }: Demo): readonly string[] {
    const entry = (key: string, label: string): string =>
      `${this.#paint("cyan", `[${key}]`)} ${label}`;
    const [first, second, third, fourth, fifth] = incidents.map((incident, at) =>
      entry(`${at + 1}`, incident.nextStep().label.padEnd(MENU_COLUMN_WIDTH)),
    );
    return [
      `Press     ${first}${fourth}`.trimEnd(),
      `          ${second}${fifth}`.trimEnd(),
      `          ${third}${entry("q", "Quit")}`,
    ];
  }

  /** Replaces the panel with some lines and a new panel. One write avoids flicker. */
  #draw(lines: readonly string[], panel: readonly string[]): void {
    const join = (all: readonly string[]): string => all.map((line) => `${line}\n`).join("");
    // A terminal puts the last character of a cut line into its last column, where a digit could
    // turn "2/2" into "2/1". So each line ends with a space.
    const padded = panel.map((line) => `${line} `);
    const own = (sequence: string): string => control(this.#cli, sequence);
    const below = panel.length > 0 ? own(WRAP_OFF) + join(padded) + own(WRAP_ON) : "";
    this.#cli.stdout(own(eraseLines(this.#panel.length)) + join(lines) + below);
    this.#panel = panel;
  }
}
