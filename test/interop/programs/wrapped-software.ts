/** Common servers, each with work that is unfinished when it gets its stop signal. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { Program, run } from "../harness/index.ts";

export const PORT = 8080;

export interface Place {
  readonly directory: string;
  /** The address at which the software listens, on `PORT`. */
  readonly address: string;
  /** The `host:port` of a server that responds with "done" once the software is stopping. */
  readonly backend: string;
}

export interface Installed {
  readonly argv: readonly string[];
  /** The flags of `rollcall run` that say how to check it. */
  readonly flags: readonly string[];
  /** A helper that must run beside it. */
  readonly helper?: Program;
  /** The text in its output that shows that it accepts work. Default: its port is open. */
  readonly readyText?: string;
  /** The text in its output that shows that it is stopping. Default: its port is closed. */
  readonly stoppingText?: string;
  /**
   * Gives it work.
   *
   * @returns a function that returns "done" after the restart, unless the work was lost
   */
  startWork(): Promise<(output: string) => Promise<string>>;
}

export interface Software {
  readonly name: string;
  readonly tags: readonly string[];
  readonly stopSignal: NodeJS.Signals;
  /** Whether its work waits for the backend. */
  readonly usesBackend: boolean;
  /** Whether its systemd unit signals all processes, as by default, and not only the main one. */
  readonly signalsAll?: true;
  install(place: Place): Promise<Installed>;
}

function write({ directory }: Place, name: string, content: string): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

async function outputOf(...argv: readonly string[]): Promise<string> {
  const { stdout, stderr } = await run(argv);
  return (stdout + stderr).trim();
}

/** The parts that all HTTP servers share. `/job` waits for the backend. */
function httpServer({ address }: Place): Pick<Installed, "flags" | "startWork"> {
  return {
    flags: [`-port=${PORT}`, "-check=/health"],
    async startWork() {
      const response = outputOf("curl", "-sS", "--noproxy", "*", `http://${address}:${PORT}/job`);
      return () => response;
    },
  };
}

/** Python code that waits for the backend in a child process, which a signal would end. */
const pythonJob = ({ backend }: Place): string =>
  `__import__("subprocess").check_output(["curl", "-sS", "--noproxy", "*", "${backend}"])`;

const nginx: Software = {
  name: "nginx",
  tags: ["nginx"],
  stopSignal: "SIGQUIT",
  usesBackend: true,
  async install(place) {
    const { directory, address, backend } = place;
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
      (kind) => `${kind}_temp_path ${directory}/${kind};`,
    );
    const config = `pid ${directory}/nginx.pid; events {}
      http {
        access_log off; ${paths.join(" ")}
        server {
          listen ${address}:${PORT};
          location /health { return 200; }
          location /job { proxy_pass http://${backend}; }
        }
      }`;
    const file = write(place, "nginx.conf", config);
    const argv = ["nginx", "-e", "stderr", "-c", file, "-g", "daemon off;"];
    return { ...httpServer(place), argv };
  },
};

const haproxy: Software = {
  name: "HAProxy",
  tags: ["haproxy"],
  stopSignal: "SIGUSR1",
  usesBackend: true,
  async install(place) {
    const config = `listen web
      mode http
      bind ${place.address}:${PORT}
      timeout connect 2m
      timeout client 2m
      timeout server 2m
      monitor-uri /health
      server backend ${place.backend}\n`;
    const argv = ["haproxy", "-db", "-n", "100", "-f", write(place, "haproxy.cfg", config)];
    return { ...httpServer(place), argv };
  },
};

const gunicorn: Software = {
  name: "Gunicorn",
  tags: ["gunicorn"],
  stopSignal: "SIGTERM",
  usesBackend: true,
  async install(place) {
    const app = `def application(request, respond):
    body = ${pythonJob(place)} if request["PATH_INFO"] == "/job" else b""
    respond("200 OK", [])
    return [body]\n`;
    write(place, "shop.py", app);
    const flags = [`--chdir=${place.directory}`, `--bind=${place.address}:${PORT}`, "--workers=2"];
    const argv = ["gunicorn", ...flags, "shop"];
    return { ...httpServer(place), argv, stoppingText: "Handling signal: term" };
  },
};

const npmStart: Software = {
  name: "npm start",
  tags: [],
  stopSignal: "SIGTERM",
  usesBackend: true,
  signalsAll: true,
  async install(place) {
    const app = `const server = require("node:http").createServer(async ({ url }, response) => {
        response.end(url === "/job" ? await (await fetch("http://${place.backend}")).text() : "");
      });
      server.listen(${PORT}, "${place.address}");
      process.on("SIGTERM", () => server.close(() => process.exit(0)));`;
    write(place, "server.js", app);
    write(place, "package.json", '{ "scripts": { "start": "node server.js" } }');
    const argv = ["npm", "--no-update-notifier", `--prefix=${place.directory}`, "start"];
    return { ...httpServer(place), argv };
  },
};

const redisServer = ({ directory, address }: Place): readonly string[] =>
  `redis-server --bind ${address} --port ${PORT} --dir ${directory} --protected-mode no`.split(" ");

const redis: Software = {
  name: "Redis",
  tags: ["redis-server"],
  stopSignal: "SIGTERM",
  usesBackend: false,
  async install(place) {
    const client = ["redis-cli", "-h", place.address, "-p", String(PORT)];
    return {
      argv: redisServer(place),
      flags: [`-port=${PORT}`],
      readyText: "Ready to accept connections",
      stoppingText: "Received SIGTERM",
      // The key is only in memory until Redis saves it during the stop.
      async startWork() {
        expect(await outputOf(...client, "set", "job", "done")).toBe("OK");
        return () => outputOf(...client, "get", "job");
      },
    };
  },
};

const celery: Software = {
  name: "Celery",
  tags: ["celery", "redis-server"],
  stopSignal: "SIGTERM",
  usesBackend: true,
  async install(place) {
    const app = `import celery
app = celery.Celery(broker="redis://${place.address}:${PORT}")
@app.task
def job():
    return ${pythonJob(place)}.decode()\n`;
    write(place, "tasks.py", app);
    const helper = new Program(redisServer(place));
    await expect.poll(() => helper.output).toContain("Ready to accept connections");

    const command = ["celery", `--workdir=${place.directory}`, "--app=tasks"];
    const alone = ["--without-gossip", "--without-mingle"];
    return {
      argv: ["env", "PYTHONUNBUFFERED=1", ...command, "worker", "-c1", "-lINFO", ...alone],
      flags: [],
      helper,
      readyText: " ready.",
      stoppingText: "Warm shutdown",
      async startWork() {
        expect((await run([...command, "call", "tasks.job"])).code).toBe(0);
        return async (output) => /succeeded in .*: '(\w+)'/.exec(output)?.[1] ?? output;
      },
    };
  },
};

const postgres: Software = {
  name: "PostgreSQL",
  tags: ["postgres", "user-namespaces"],
  stopSignal: "SIGINT",
  usesBackend: false,
  async install({ directory, address }) {
    const data = `--pgdata=${directory}/data`;
    expect(await outputOf("initdb", data, "--no-locale", "--no-sync", "-Ushop")).toContain(
      "Success",
    );
    writeFileSync(`${directory}/data/pg_hba.conf`, "host all all 127.0.0.0/8 trust\n");

    const at = `-h ${address} -p ${PORT}`;
    const psql = `psql ${at} -At -Ushop postgres`;
    return {
      argv: `postgres -D ${directory}/data -k ${directory} ${at}`.split(" "),
      flags: [`-port=${PORT}`, `-check-command=pg_isready ${at} -Ushop -dpostgres`],
      readyText: "ready to accept connections",
      stoppingText: "shutdown request",
      // Crash recovery would empty the unlogged table. The client stays connected, like a pool.
      async startWork() {
        const create = "create unlogged table jobs as select 'done'";
        const client = new Program([
          ...psql.split(" "),
          "-c",
          create,
          "-c",
          "select pg_sleep(600)",
        ]);
        const read = () => outputOf(...psql.split(" "), "-c", "table jobs");
        await expect.poll(read).toBe("done");
        return () => client.kill("SIGKILL").then(read);
      },
    };
  },
};

export const SOFTWARE = [nginx, haproxy, gunicorn, npmStart, redis, celery, postgres];
