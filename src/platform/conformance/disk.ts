/** Tests that a disk fulfills the contract of `Disk`, also after a crash. */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { Subject } from "./subject.ts";
import type { Disk } from "../platform.ts";
import { isTooLarge } from "../unreadable-files.ts";

export function diskConformance(subject: () => Subject): void {
  const disk = (): Disk => subject().platform.disk;
  const at = (...names: string[]): string => join(subject().directory, ...names);

  describe("disk", () => {
    test("reading a missing file returns undefined, and removing it does nothing", async () => {
      expect(await disk().read(at("nothing"))).toBeUndefined();
      expect(await disk().list(at("nothing"))).toBeUndefined();
      expect(await disk().read(at("nothing", "below"))).toBeUndefined();
      await disk().remove(at("nothing"));
      await disk().remove(at("nothing", "below"));
    });

    test("read refuses a file that is larger than its limit", async () => {
      await disk().replace(at("file"), Buffer.from("12345"));
      expect(await disk().read(at("file"), 5)).toHaveLength(5);
      await expect(disk().read(at("file"), 4)).rejects.toSatisfy(isTooLarge);
      expect(await disk().read(at("nothing"), 4)).toBeUndefined();
    });

    test("replace creates a file or replaces its whole content, and leaves no other files", async () => {
      await disk().replace(at("file"), Buffer.from("a long first text"));
      expect(await readText(disk(), at("file"))).toBe("a long first text");
      await disk().replace(at("file"), Buffer.from("short"), { mode: 0o644 });
      expect(await readText(disk(), at("file"))).toBe("short");
      await disk().replace(at("file"), new Uint8Array(0));
      expect(await disk().read(at("file"))).toHaveLength(0);
      expect(await disk().list(at())).toEqual([{ name: "file", kind: "file" }]);
    });

    test("overwrite creates a file, or changes only its first bytes", async () => {
      await disk().overwrite(at("file"), Buffer.from("old text"));
      await disk().overwrite(at("file"), Buffer.from("new"));
      expect(await readText(disk(), at("file"))).toBe("new text");
      await expect(disk().overwrite(at("none", "file"), Buffer.from("a"))).rejects.toMatchObject({
        code: "disk/failed",
      });
    });

    test("append writes at the end of a file that was truncated or renamed", async () => {
      await disk().append(at("file"), Buffer.from("first"));
      expect(await disk().append(at("file"), Buffer.from("+"))).toBe(6);
      await using file = await disk().open(at("file"));
      await file.truncate(1);
      expect(await disk().append(at("file"), Buffer.from("+"))).toBe(2);
      await disk().rename(at("file"), at("old"));
      expect(await disk().append(at("file"), Buffer.from("+"))).toBe(1);
      expect(await readText(disk(), at("old"))).toBe("f+");
      await expect(disk().rename(at("none"), at("old"))).rejects.toMatchObject({
        code: "disk/failed",
      });
    });

    test("a link keeps the content of a file that is replaced, also in a renamed directory", async () => {
      await disk().replace(at("file"), Buffer.from("first"));
      await disk().makeDirectory(at("a", "b"));
      await disk().link(at("file"), at("a", "b", "link"));
      await disk().replace(at("file"), Buffer.from("second"));
      await disk().rename(at("a"), at("c"));
      expect(await disk().list(at("a"))).toBeUndefined();
      await expect(disk().link(at("file"), at("c", "b", "link"))).rejects.toThrow("file exists");
      expect(await readText(disk(), at("c", "b", "link"))).toBe("first");
      expect(await disk().isLocked(at("file"))).not.toBe(true);
    });

    test("concurrent replacements of a file leave one of the contents", async () => {
      const texts = ["one", "two", "three", "four"];
      await Promise.all(texts.map((text) => disk().replace(at("file"), Buffer.from(text))));
      expect(texts).toContain(await readText(disk(), at("file")));
      expect(await disk().list(at())).toHaveLength(1);
    });

    test("removeDirectory removes only empty directories", async () => {
      await disk().makeDirectory(at("full"));
      await disk().replace(at("full", "file"), Buffer.from(""));
      await expect(disk().removeDirectory(at("full"))).rejects.toMatchObject({
        code: "disk/failed",
      });
      await disk().remove(at("full", "file"));
      await disk().removeDirectory(at("full"));
      await disk().removeDirectory(at("full"));
      expect(await disk().list(at("full"))).toBeUndefined();
    });

    test("list is sorted, and distinguishes files and directories", async () => {
      await disk().makeDirectory(at("b", "inner"));
      await disk().makeDirectory(at("b"));
      for (const name of ["c", "B", "a", "10", "9"]) {
        await disk().replace(at(name), Buffer.from(""));
      }
      expect(await disk().list(at())).toEqual([
        { name: "10", kind: "file" },
        { name: "9", kind: "file" },
        { name: "B", kind: "file" },
        { name: "a", kind: "file" },
        { name: "b", kind: "directory" },
        { name: "c", kind: "file" },
      ]);
      expect(await disk().list(at("b"))).toEqual([{ name: "inner", kind: "directory" }]);
      expect(await disk().list(at("b", "inner"))).toEqual([]);
    });

    test("a locked directory cannot be locked again until the lock is released", async () => {
      await disk().makeDirectory(at("data"));
      const lock = await disk().lock(at("data"), () => {});
      await expect(disk().lock(at("data"), () => {})).rejects.toMatchObject({
        code: "disk/failed",
        message: expect.stringMatching(
          `the data directory ${at("data")} is in use by .*process.*\\. Stop it, or set another data_dir`,
        ) as unknown,
      });
      await lock[Symbol.asyncDispose]();
      await using _next = await disk().lock(at("data"), () => {});
      await expect(disk().lock(at("missing"), () => {})).rejects.toMatchObject({
        code: "disk/failed",
      });
    });

    test("returns the free space of a directory's file system", async () => {
      expect(await disk().freeBytes(at())).toBeGreaterThan(0);
    });

    test("remove deletes a file", async () => {
      await disk().replace(at("file"), Buffer.from("x"));
      await disk().remove(at("file"));
      expect(await disk().read(at("file"))).toBeUndefined();
      expect(await disk().list(at())).toEqual([]);
    });

    test.each<[string, (disk: Disk, path: (name: string) => string) => Promise<unknown>, string]>([
      ["reading a directory", (on, path) => on.read(path("dir")), "read DIR/dir: is a directory"],
      ["listing a file", (on, path) => on.list(path("file")), "open DIR/file: not a directory"],
      [
        "replacing a file in a missing directory",
        (on, path) => on.replace(path("no/file"), new Uint8Array(1)),
        "open DIR/no/file: no such file or directory",
      ],
      [
        "opening a file in a missing directory",
        (on, path) => on.open(path("no/file")),
        "open DIR/no/file: no such file or directory",
      ],
      [
        "opening a missing file only for reading",
        (on, path) => on.open(path("none"), { isReadOnly: true }),
        "open DIR/none: no such file or directory",
      ],
      [
        "replacing a directory",
        (on, path) => on.replace(path("dir"), new Uint8Array(1)),
        "open DIR/dir: is a directory",
      ],
      ["opening a directory", (on, path) => on.open(path("dir")), "open DIR/dir: is a directory"],
      [
        "creating a directory below a file",
        (on, path) => on.makeDirectory(path("file/below")),
        "mkdir DIR/file/below: not a directory",
      ],
    ])("%s fails", async (_name, act, message) => {
      await disk().makeDirectory(at("dir"));
      await disk().replace(at("file"), Buffer.from("x"));
      await expect(act(disk(), (name) => at(name))).rejects.toMatchObject({
        code: "disk/failed",
        message: message.replace("DIR", at()),
      });
      expect(await disk().list(at())).toHaveLength(2);
    });
  });

  openFiles(disk, at);
}

function openFiles(disk: () => Disk, at: (...names: string[]) => string): void {
  describe("open files", () => {
    test("can be read and written at any offset", async () => {
      await using file = await disk().open(at("log"));
      expect(file.sizeBytes).toBe(0);
      await file.write(0, Buffer.from("hello world"));
      await file.write(6, Buffer.from("there"));
      expect(file.sizeBytes).toBe(11);
      expect(Buffer.from(await file.read(6, 100)).toString()).toBe("there");
      expect(Buffer.from(await file.read(0, 5)).toString()).toBe("hello");
      expect(await file.read(11, 5)).toHaveLength(0);
      expect(await file.read(500, 5)).toHaveLength(0);
      await file.sync();
      expect(await readText(disk(), at("log"))).toBe("hello there");
    });

    test("read into spare memory if it is large enough, and show none of its old bytes", async () => {
      await using file = await disk().open(at("log"));
      await file.write(0, Buffer.from("abc"));
      const { buffer: large } = new Uint8Array(8).fill(1);

      const reused = await file.read(1, 100, large);
      expect([...reused]).toEqual([0x62, 0x63]);
      expect(reused.buffer).toBe(large);
      expect([...(await file.read(0, 100, new ArrayBuffer(2)))]).toEqual([0x61, 0x62, 0x63]);
    });

    test("fill gaps with zeros, also after a truncation", async () => {
      await using file = await disk().open(at("log"));
      await file.write(0, Buffer.from("abcdef"));
      await file.truncate(2);
      expect(file.sizeBytes).toBe(2);
      await file.write(4, Buffer.from("z"));
      expect([...(await file.read(0, 10))]).toEqual([0x61, 0x62, 0, 0, 0x7a]);
      await file.truncate(8);
      expect([...(await file.read(4, 10))]).toEqual([0x7a, 0, 0, 0]);
    });

    test("keep their content when opened again", async () => {
      {
        await using file = await disk().open(at("log"));
        await file.write(0, Buffer.from("kept"));
      }
      await using file = await disk().open(at("log"));
      expect(file.sizeBytes).toBe(4);
      await file.write(4, Buffer.from(" on"));
      expect(await readText(disk(), at("log"))).toBe("kept on");
    });

    test("keep their content when their path is replaced", async () => {
      await using file = await disk().open(at("log"));
      await file.write(0, Buffer.from("old"));
      await disk().replace(at("log"), Buffer.from("new content"));
      await file.write(3, Buffer.from(" too"));
      await file.sync();
      expect(Buffer.from(await file.read(0, 100)).toString()).toBe("old too");
      expect(await readText(disk(), at("log"))).toBe("new content");
    });

    test("fail after closing, and can be closed twice", async () => {
      const file = await disk().open(at("log"));
      await file[Symbol.asyncDispose]();
      await file[Symbol.asyncDispose]();
      await expect(file.write(0, Buffer.from("x"))).rejects.toMatchObject({ code: "disk/failed" });
      await expect(file.sync()).rejects.toMatchObject({ code: "disk/failed" });
    });
  });
}

async function readText(disk: Disk, path: string): Promise<string> {
  const bytes = await disk.read(path);
  expect(bytes).toBeDefined();
  return Buffer.from(bytes ?? []).toString();
}
