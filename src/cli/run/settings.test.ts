/** How settings reach an app, as variables or as files, and which command lines are refused. */
import { describe, expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { settingsOf } from "../../status/index.ts";
import { runScripted } from "../testkit.ts";
import { SettingsEnvironment } from "./environment.ts";
import { SettingsDirectory } from "./settings-directory.ts";

const settings = (values: Record<string, string>) =>
  settingsOf(Object.entries(values).map(([name, text]) => [name, Buffer.from(text, "latin1")]));

const validateEnvironment = (given: ReturnType<typeof settings>, os: string) =>
  new SettingsEnvironment([], os).validate(given);

describe("environment variables", () => {
  test("are named after their keys, and lose one final newline", () => {
    const given = settings({ "db/url": "a\n", "log-level": "b\r\n", "motd.txt": "c\nd\n\n" });
    expect(new SettingsEnvironment([], "linux").variablesOf(given)).toEqual({
      DB_URL: "a",
      LOG_LEVEL: "b",
      MOTD_TXT: "c\nd\n",
    });
  });

  test.each(
    `ld/preload DYLD_INSERT_LIBRARIES node-options JAVA_TOOL_OPTIONS _JAVA_OPTIONS JDK_JAVA_OPTIONS
     bash_env path pythonpath perl5opt rubyopt dotnet/startup/hooks https_proxy consul/http/addr
     ld/library/path ld/audit git/config git/config/key/0 git/ssh/command`.split(/\s+/),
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
    "ld/sdk_key",
    "consul/host",
    "git/config_repo",
  ])("can come from the %s key", (name) =>
    expect(validateEnvironment(settings({ [name]: "x" }), "linux")).toBeUndefined(),
  );

  test("are only those that -env names, even if they are on the blocklist", () => {
    const environment = new SettingsEnvironment(["JAVA_OPTS", "DB_*"], "linux");
    const others = { "gunicorn/cmd_args": "c", "ld/preload": "d", "my/db/url": "\0" };
    const given = settings({ java_opts: "a", "db/url": "b", ...others });

    expect(environment.validate(given)).toBeUndefined();
    expect(environment.variablesOf(given)).toEqual({ JAVA_OPTS: "a", DB_URL: "b" });
    expect(["db/url", "gunicorn/cmd_args"].map((name) => environment.whyIgnored(name))).toEqual([
      undefined,
      "-env doesn't allow GUNICORN_CMD_ARGS",
    ]);
  });

  test.each(["数据库", "größe"])("don't come from the %s key, with a reason", (name) => {
    const environment = new SettingsEnvironment([], "linux");
    expect(environment.variablesOf(settings({ [name]: "x" }))).toEqual({});
    expect(environment.whyIgnored(name)).toBe(`${name} isn't ASCII, so it can't name a variable`);
  });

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
    const list = async () =>
      (await platform.disk.list("/d"))
        ?.filter(({ name }) => name !== "..rollcall-run")
        .map((it) => `${it.kind} ${it.name}`);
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

  test("keeps its settings for a restart or a rollback on a full disk", async () => {
    const { disk, open } = setUp();
    await open().write(settings({ a: "1", b: "2" }));
    disk.capacityBytes = 0;
    await expect(open().write(settings({ a: "1", b: "longer" }))).rejects.toThrow("cannot write");

    await open().write(settings({ a: "1", b: "2" }));
    expect(String(Buffer.from((await disk.read("/d/b")) ?? []))).toBe("2");
  });

  test("switches between prepared settings in both directions without any space", async () => {
    const { disk, open, list } = setUp();
    const [old, next] = [settings({ "db/url": "1", b: "2" }), settings({ db: "3", b: "longer" })];
    await open().write(old);
    await open().prepare([old, next]);
    const makeDirectory = disk.makeDirectory.bind(disk);
    disk.capacityBytes = 0;
    disk.makeDirectory = async (path) => {
      if ((await disk.list(path)) === undefined) throw new Error("no space left");
      await makeDirectory(path);
    };

    for (const one of [next, old, next, old]) {
      await open().write(one);
      for (const [name, value] of one.values) {
        expect(await disk.read(`/d/${name}`)).toEqual(new Uint8Array(value));
      }
    }
    expect(await list()).toEqual(["file .rollcall-run", "file b", "directory db"]);
  });

  test("needs no store for a restart with the same settings", async () => {
    const { disk, open } = setUp();
    await open().write(settings({ a: "1" }));
    await disk.removeDirectory("/d/..rollcall-run");
    await open().write(settings({ a: "1" }));
    expect(await disk.list("/d/..rollcall-run")).toBeUndefined();
  });

  test("deletes the stored values of settings that are no longer needed", async () => {
    const { disk, open } = setUp();
    await open().write(settings({ "db/password": "leaked" }));
    await open().write(settings({ password: "new" }));
    await open().prepare([settings({ password: "new" })]);
    expect(await disk.list("/d/..rollcall-run")).toEqual([]);
  });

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
  ["-name=a -port=1", "pass the app's command"],
  ["-port=1 app", "pass -name"],
  ["-name=a/b -port=1 app", "-name and -id must"],
  ["-name=a -port=1 -config=./config app", "-config must be a key prefix"],
  ["-name=a -port=1 -config= app", "-config must be a key prefix"],
  ["-name=a -port=1 -config-dir=d app", "-config-dir requires -config"],
  ["-name=a -port=1 -timeout=0s app", "must be positive"],
  ["-name=a -stop-timeout=0s app", "must be positive"],
  ["-name=a -port=1 -port=2 app", "-port can only be given once"],
  ["-name=a -check-command a --check-command=b app", "-check-command can only be given once"],
  ["-name=a -token=x -token=y app", "-token can only be given once"],
  ["-name=a -port=0 app", "-port must be between 1 and 65535"],
  ["-name=a -check=/health app", "-check requires -port"],
  ["-name=a -check-command= app", "-check-command can't be empty"],
  ["-name=a -stop-signal=KILL app", "-stop-signal must be one of"],
  ["-name=a -env=A app", "-env requires -config"],
  ["-name=a -config=a -env=db/url app", "-env must be a variable's name"],
  ["-name=a -config=a -config-dir=d -env=A app", "-env has no effect with -config-dir"],
  ["-name=a -port=1 -address=10.9.0.1 app", "10.9.0.1 is not an address of this machine"],
  ["-name=a -port=1 -address=10.9.0.1 -check=tcp app", "is not an address of this machine"],
  ["-name=a -port=1 -address={{Nothing}} app", "-address is not a valid template"],
  ["-name=a -port=1 -address={{GetPublicIP}} app", "-address must select one address"],
  ["-service=missing.hcl app", "missing.hcl"],
  ["-name=a -port=1 -drain=-1s app", "can't be negative"],
])("run %s is refused", async (line, error) => {
  const { exitCode, stderr, requests } = await runScripted({ args: ["run", ...line.split(" ")] });
  expect([exitCode, stderr, requests]).toEqual([1, expect.stringContaining(error), []]);
});
