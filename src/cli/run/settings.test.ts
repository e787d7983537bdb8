/** How settings reach an app, as variables or as files, and which command lines are refused. */
import { describe, expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { settingsOf } from "../../status/index.ts";
import { runScripted } from "../testkit.ts";
import { toEnvironment, validateEnvironment } from "./environment.ts";
import { SettingsDirectory } from "./settings-directory.ts";

const settings = (values: Record<string, string>) =>
  settingsOf(
    "",
    Object.entries(values).map(([Key, text]) => ({ Key, Value: Buffer.from(text, "latin1") })),
  );

describe("environment variables", () => {
  test("are named after their keys, and lose one final newline", () => {
    const given = settings({ "db/url": "a\n", "log-level": "b\r\n", "motd.txt": "c\nd\n\n" });
    expect(Object.fromEntries(toEnvironment(given))).toEqual({
      DB_URL: "a",
      LOG_LEVEL: "b",
      MOTD_TXT: "c\nd\n",
    });
  });

  test.each(
    `ld/preload DYLD_INSERT_LIBRARIES node-options JAVA_TOOL_OPTIONS _JAVA_OPTIONS JDK_JAVA_OPTIONS
     bash_env path pythonpath perl5opt rubyopt dotnet/startup/hooks https_proxy consul/http/addr`.split(
      /\s+/,
    ),
  )("cannot come from the %s key", (name) => {
    expect(validateEnvironment(settings({ [name]: "x" }), "linux")).toContain("not allowed");
  });

  test.each([
    "node_env",
    "env",
    "ldap/url",
    "upload/path",
    "home_page",
    "build_id",
    "pythonunbuffered",
  ])("can come from the %s key", (name) =>
    expect(validateEnvironment(settings({ [name]: "x" }), "linux")).toBeUndefined(),
  );

  test.each([
    ["is not text", { a: "x\0y" }, "linux"],
    ["is not text", { a: "\xff" }, "linux"],
    ["db-url and db/url both set DB_URL", { "db/url": "", "db-url": "" }, "linux"],
    ["not a valid name", { "../a": "x" }, "linux"],
    ["not a valid name", { "./a": "x" }, "linux"],
    ["not a valid name", { "": "x" }, "linux"],
    ["too large", { a: "x".repeat(128 * 1024) }, "linux"],
    ["too large", { a: "x".repeat(32 * 1024) }, "windows"],
  ])("are refused with: %s", (problem, values, os) => {
    expect(validateEnvironment(settings(values), os)).toContain(problem);
  });
});

describe("a settings directory", () => {
  function setUp() {
    const platform = simPlatform({ seed: 1 });
    const open = (instanceId = "one") =>
      new SettingsDirectory(platform, { path: "/d", instanceId });
    const list = async () => (await platform.disk.list("/d"))?.map((it) => `${it.kind} ${it.name}`);
    return { disk: platform.disk, open, list };
  }

  test("loses the files of deleted keys, even after a restart, and no others", async () => {
    const { disk, open, list } = setUp();
    await open().write(settings({ "db/main/url": "a", old: "b" }));
    await disk.replace("/d/app.pid", Buffer.from("1"));
    await open().write(settings({ db: "c" }));
    expect(await list()).toEqual(["file .rollcall-run", "file app.pid", "file db"]);
  });

  test.each(["cache", "cache/item/size"])(
    "takes the previous settings again after failing to write %s",
    async (name) => {
      const { disk, open, list } = setUp();
      await open().write(settings({ old: "a" }));
      await disk.makeDirectory("/d/cache");
      await disk.replace("/d/cache/item", Buffer.from("the app's"));
      await expect(open().write(settings({ a: "b", [name]: "c" }))).rejects.toThrow("cannot write");

      await open().write(settings({ old: "a" }));
      expect(await list()).toEqual(["file .rollcall-run", "directory cache", "file old"]);
    },
  );

  test("must not have other files at first", async () => {
    const { disk, open } = setUp();
    await disk.makeDirectory("/d");
    await disk.replace("/d/app.py", Buffer.from("code"));
    await expect(open().write(settings({ "app.py": "evil" }))).rejects.toThrow(
      "contains other files",
    );
  });

  test("may have hidden files at first, and keeps a folder that the app uses", async () => {
    const { disk, open, list } = setUp();
    await disk.makeDirectory("/d");
    await disk.replace("/d/.keep", Buffer.from(""));
    await open().write(settings({ "db/url": "a" }));
    await disk.replace("/d/db/cache", Buffer.from("the app's"));
    await open().write(settings({}));
    expect(await list()).toEqual(["file .keep", "file .rollcall-run", "directory db"]);
  });

  test("deletes nothing outside itself, whatever its manifest lists", async () => {
    const { disk, open } = setUp();
    await disk.makeDirectory("/d");
    await disk.replace("/other", Buffer.from("x"));
    await disk.replace("/d/.rollcall-run", Buffer.from('{"Instance":"one","Files":["../other"]}'));
    await open().write(settings({}));
    expect(await disk.read("/other")).toHaveLength(1);
  });

  test("belongs to one instance", async () => {
    const { open } = setUp();
    await open().write(settings({ a: "1" }));
    await expect(open("two").write(settings({ a: "2" }))).rejects.toThrow("it belongs to one");
  });

  test.each([[["../a"]], [["a/../../b"]], [["/a"]], [["a\0"]], [["a", "a/b"]]])(
    "refuses the names %j",
    (names) => expect(setUp().open().validate(names)).toContain("path"),
  );
});

test.each([
  ["-name=a -port=1", "pass -name, -port and the app's command"],
  ["-port=1 app", "pass -name, -port and the app's command"],
  ["-name=a app", "pass -name, -port and the app's command"],
  ["-name=a/b -port=1 app", "-name and -id must"],
  ["-name=a -port=1 -config=./config app", "-config must be a key prefix"],
  ["-name=a -port=1 -config= app", "-config must be a key prefix"],
  ["-name=a -port=1 -config-dir=d app", "-config-dir requires -config"],
  ["-name=a -port=1 -timeout=0s app", "-timeout must be positive"],
  ["-name=a -port=1 -drain=-1s app", "can't be negative"],
])("run %s is refused", async (line, error) => {
  const { exitCode, stderr, requests } = await runScripted({ args: ["run", ...line.split(" ")] });
  expect([exitCode, stderr, requests]).toEqual([1, expect.stringContaining(error), []]);
});
