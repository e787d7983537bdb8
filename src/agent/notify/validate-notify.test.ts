import { expect, test } from "vitest";
import { loadConfig } from "../../config/index.ts";
import { platformWithFiles } from "../../config/testkit.ts";
import { requireValidNotify } from "./validate-notify.ts";

async function load(text: string, file = "/etc/notify.hcl") {
  const platform = await platformWithFiles({ [file]: text });
  const { config } = await loadConfig({ argv: ["-dev", `-config-file=${file}`], platform });
  requireValidNotify(config.notify);
  return config.notify;
}

const withReceiver = (settings: string, rest = ""): string =>
  `notify { receiver "ops" { url = "https://chat.example/a" ${settings} } ${rest} }`;

test("reads all settings of a receiver", async () => {
  const { receivers } = await load(
    withReceiver(`format = "slack" header { X-Key = ["k"] } level = "warning"
      ignore = ["Backups"] services = ["shop"] after = "1m" include_output = true`),
  );
  expect(receivers).toEqual([
    {
      name: "ops",
      url: "https://chat.example/a",
      format: "slack",
      headers: { "x-key": ["k"] },
      level: "warning",
      ignoredTopics: ["backups"],
      servicePrefixes: ["shop"],
      afterMs: 60_000,
      includesOutput: true,
    },
  ]);
});

test("reads the same settings from JSON", async () => {
  const receiver = { ops: { url: "https://chat.example/a" }, b: { url: "http://b" } };
  const json = JSON.stringify({ notify: { expect: { shop: 2 }, receiver } });
  const hcl = withReceiver("", 'receiver "b" { url = "http://b" } expect = { shop = 2 }');
  expect(await load(json, "/etc/notify.json")).toEqual(await load(hcl));
});

test.each([
  [withReceiver('levl = "warning"'), "did you mean"],
  [withReceiver('level = "all"'), 'level must be "critical" or "warning"'],
  [withReceiver('format = "irc"'), "format must be one of json, slack, dingtalk, wecom, feishu"],
  [withReceiver('after = "15"'), "after: invalid duration"],
  [withReceiver('after = "-1s"'), "after cannot be negative"],
  [withReceiver('ignore = ["backup"]'), "ignore accepts some, but not all, of servers, members"],
  [withReceiver('header { A = ["a\\nb"] }'), "header name or value contains"],
  [withReceiver("", "expect = { shop = 0 }"), '"shop" must be a whole number above 0'],
  [withReceiver("", 'heartbeat_url = "ftp://a"'), "heartbeat_url must be a valid URL"],
  [withReceiver("", 'ui_url = "a.example/ui/"'), "ui_url must be the web UI's address"],
  [withReceiver("", 'ui_url = "https://me:secret@a/ui/"'), "without credentials"],
  [withReceiver("", 'ui_url = "https://a/ui/?token=secret"'), "without credentials"],
  [withReceiver("", 'receiver "ops" { url = "http://b" }'), "is defined more than once"],
  [withReceiver("", 'receiver "a b" { url = "http://b" }'), "a name must be 1 to 64 letters"],
  [withReceiver("", 'receiver "b" {}'), 'notify.receiver "b": url must be a valid URL'],
  [`${withReceiver("")} server = false`, "notify requires server = true"],
  ['notify { heartbeat_url = "http://a" }', "requires a notify.receiver"],
])("refuses %s", async (text, error) => {
  await expect(load(text)).rejects.toThrow(error);
});
