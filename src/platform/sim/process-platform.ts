/**
 * The platform of one process on a simulated machine. After the process has ended, its timers do
 * not fire, its disk calls fail and its sockets are closed, even if its objects still exist.
 */
import type { Duplex } from "node:stream";
import { RollcallError } from "../../errors/index.ts";
import type {
  Clock,
  Disk,
  DiskFile,
  Instant,
  Network,
  Platform,
  StreamListener,
} from "../platform.ts";
import type { SimLinks } from "./links.ts";
import { SimScheduler } from "./scheduler.ts";
import type { SimPlatform } from "./sim-platform.ts";

export const LONG_JOB_RATE = 0.02;

/** The lifetime of a process: from its start until it exits or its machine crashes. */
export class ProcessLifetime {
  isOver = false;
  readonly #closers = new Set<() => void>();

  /** Calls `close` when the process ends. */
  onEnd(close: () => void): Disposable {
    this.#closers.add(close);
    return { [Symbol.dispose]: () => this.#closers.delete(close) };
  }

  /** Closes all sockets of the process synchronously, like a kernel. */
  end(): void {
    this.isOver = true;
    for (const close of this.#closers) close();
    this.#closers.clear();
  }
}

export interface ProcessOptions {
  readonly life: ProcessLifetime;
  /** The machine on which the process runs. Its disk outlives the process. */
  readonly machine: SimPlatform;
  /** Current IP address of the machine. */
  readonly host: string;
  /** Speed of the process's clock relative to the simulation's. */
  readonly clockRate?: number;
  /** The share of jobs that take virtual time. */
  readonly longJobRate?: number;
}

export function processPlatform(options: ProcessOptions): Platform {
  const { life, machine, host, clockRate = 1, longJobRate = LONG_JOB_RATE } = options;
  const hostClock = new HostClock(machine.clock, machine.network.links, host);
  const clock = new ProcessClock(hostClock, life, clockRate);
  return {
    ...machine,
    clock,
    scheduler: new SimScheduler(clock, machine.random.fork("scheduler"), longJobRate),
    disk: processDisk(machine.disk, life),
    random: machine.random.fork("life"),
    network: processNetwork(machine.network.at(host), life),
  };
}

/**
 * The clock of a simulated host. Timers of a paused process fire when it resumes, as after SIGSTOP
 * and SIGCONT, and those of a slow one fire late.
 */
export class HostClock implements Clock {
  readonly #clock: Clock;
  readonly #links: SimLinks;
  readonly host: string;

  constructor(clock: Clock, links: SimLinks, host: string) {
    this.#clock = clock;
    this.#links = links;
    this.host = host;
  }

  now(): Instant {
    return this.#clock.now();
  }

  wallMs(): number {
    return this.#links.wallMs(this.host);
  }

  stopDuring(work: Promise<unknown>): void {
    this.#clock.stopDuring?.(work);
  }

  after(delayMs: number, fire: () => void): Disposable {
    let isDisposed = false;
    const fireWhenAwake = (): void => {
      this.#links.whenAwake(this.host, () => {
        if (!isDisposed) fire();
      });
    };
    const timer = this.#clock.after(delayMs + this.#links.slownessMs(this.host), fireWhenAwake);
    return {
      [Symbol.dispose]: () => {
        isDisposed = true;
        timer[Symbol.dispose]();
      },
    };
  }
}

/** A clock that can run fast or slow, and whose timers do not fire after the process has ended. */
export class ProcessClock implements Clock {
  readonly #clock: Clock;
  readonly #life: ProcessLifetime;
  readonly #rate: number;

  constructor(clock: Clock, life: ProcessLifetime, rate: number) {
    this.#clock = clock;
    this.#life = life;
    this.#rate = rate;
  }

  now(): Instant {
    return (this.#clock.now() * this.#rate) as Instant;
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  stopDuring(work: Promise<unknown>): void {
    this.#clock.stopDuring?.(work);
  }

  after(delayMs: number, fire: () => void): Disposable {
    return this.#clock.after(delayMs / this.#rate, () => {
      if (!this.#life.isOver) fire();
    });
  }
}

export function processDisk(disk: Disk, life: ProcessLifetime): Disk {
  const unlessEnded = <T>(act: () => Promise<T>): Promise<T> => {
    if (life.isOver) {
      return Promise.reject(new RollcallError("disk/failed", "the process has ended"));
    }
    return act();
  };
  return {
    read: (...args) => unlessEnded(() => disk.read(...args)),
    list: (path) => unlessEnded(() => disk.list(path)),
    replace: (path, bytes) => unlessEnded(() => disk.replace(path, bytes)),
    overwrite: (path, bytes) => unlessEnded(() => disk.overwrite(path, bytes)),
    append: (path, bytes) => unlessEnded(() => disk.append(path, bytes)),
    rename: (from, to) => unlessEnded(() => disk.rename(from, to)),
    link: (from, to) => unlessEnded(() => disk.link(from, to)),
    isLocked: (path) => unlessEnded(() => disk.isLocked(path)),
    makeDirectory: (path) => unlessEnded(() => disk.makeDirectory(path)),
    realPath: (path) => unlessEnded(() => disk.realPath(path)),
    deviceOf: (path) => unlessEnded(() => disk.deviceOf(path)),
    identityOf: (path) => unlessEnded(() => disk.identityOf(path)),
    isOpenToOthers: (directory) => unlessEnded(() => disk.isOpenToOthers(directory)),
    remove: (path) => unlessEnded(() => disk.remove(path)),
    removeDirectory: (path) => unlessEnded(() => disk.removeDirectory(path)),
    open: (...args) => unlessEnded(async () => processFile(await disk.open(...args), unlessEnded)),
    lock: (directory, onLost) =>
      unlessEnded(async () => {
        const lock = await disk.lock(directory, onLost);
        const release = (): Promise<void> => Promise.resolve(lock[Symbol.asyncDispose]());
        const atEnd = life.onEnd(() => void release());
        return {
          [Symbol.asyncDispose]: () => {
            atEnd[Symbol.dispose]();
            return release();
          },
        };
      }),
    freeBytes: (directory) => unlessEnded(() => disk.freeBytes(directory)),
  };
}

function processFile(
  file: DiskFile,
  unlessEnded: <T>(act: () => Promise<T>) => Promise<T>,
): DiskFile {
  return {
    get sizeBytes() {
      return file.sizeBytes;
    },
    read: (...args) => unlessEnded(() => file.read(...args)),
    write: (offset, bytes) => unlessEnded(() => file.write(offset, bytes)),
    truncate: (sizeBytes) => unlessEnded(() => file.truncate(sizeBytes)),
    sync: () => unlessEnded(() => file.sync()),
    [Symbol.asyncDispose]: () => file[Symbol.asyncDispose](),
  };
}

function processNetwork(network: Network, life: ProcessLifetime): Network {
  const assertAlive = (): void => {
    if (life.isOver) throw new RollcallError("net/dial", "the process has ended");
  };
  const closedAtEnd = (stream: Duplex): Duplex => {
    const registration = life.onEnd(() => stream.destroy());
    return stream.once("close", () => registration[Symbol.dispose]());
  };
  const bound = async <T extends AsyncDisposable>(opening: Promise<T>): Promise<T> => {
    const opened = await opening;
    const close = (): void => void opened[Symbol.asyncDispose]();
    if (life.isOver) close();
    else life.onEnd(close);
    return opened;
  };

  return {
    bindDatagram: async (local, receive) => {
      assertAlive();
      const socket = await bound(
        network.bindDatagram(local, (bytes, from) => {
          if (!life.isOver) receive(bytes, from);
        }),
      );
      return {
        address: socket.address,
        send: (bytes, to) => {
          if (!life.isOver) socket.send(bytes, to);
        },
        [Symbol.asyncDispose]: () => socket[Symbol.asyncDispose](),
      };
    },
    listen: (local, accept): Promise<StreamListener> => {
      assertAlive();
      return bound(
        network.listen(local, (stream, peer) => {
          if (life.isOver) stream.destroy();
          else accept(closedAtEnd(stream), peer);
        }),
      );
    },
    connect: async (remote, options) => {
      assertAlive();
      const stream = await network.connect(remote, options);
      if (!life.isOver) return closedAtEnd(stream);
      stream.destroy();
      throw new RollcallError("net/dial", "the process has ended");
    },
    onConnectionLimit: (report) => network.onConnectionLimit(report),
    secure: (stream, options) => network.secure(stream, options),
    secureAccepted: (stream, options) => network.secureAccepted(stream, options),
    exchangeDatagram: (remote, bytes, options) => network.exchangeDatagram(remote, bytes, options),
    resolve: (host) => network.resolve(host),
    interfaces: () => network.interfaces(),
    isListening: (address) => network.isListening(address),
    defaultInterface: () => network.defaultInterface(),
    sourceAddressFor: (address) => network.sourceAddressFor(address),
  };
}
