/**
 * Clusters of one development agent each on a simulated network, and a peer whose messages a test
 * writes.
 */
import { messageOf } from "../../errors/index.ts";
import { decode, encode, GrpcChannel, type Encodable } from "../../grpc/index.ts";
import type { PeeringInfo } from "../../model/index.ts";
import type { Platform } from "../../platform/index.ts";
import { PEERING } from "../../rpc/index.ts";
import { STREAM_RESOURCES, type StreamMessage } from "./peer-stream-proto.ts";
import { decodeToken, parseAddress } from "./peering-token.ts";
import { simWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "../ca/index.ts";
import "./index.ts";

export const ROOT = "11111111-2222-3333-4444-555555555555";

export interface TestCluster extends AsyncDisposable {
  readonly agent: SimAgent;
  /** @returns the status and the body */
  send(method: string, path: string, body?: unknown, token?: string): Promise<[number, string]>;
  /** @throws if the status is not 200 */
  json<T>(method: string, path: string, body?: unknown): Promise<T>;
  tokenFor(PeerName: string, more?: object): Promise<string>;
  peering(name: string): Promise<PeeringInfo>;
  /** Returns `node/ID:status` for each instance of a service. */
  imported(service: string, peer: string): Promise<string[]>;
  importedNames(peer: string): Promise<string[]>;
  register(Node: string, Service: object | string, Status?: string): Promise<unknown>;
  exportTo(Peer: string, ...names: readonly string[]): Promise<unknown>;
}

interface Entry {
  readonly Node: { readonly Node: string };
  readonly Service: { readonly ID: string };
  readonly Checks: readonly { readonly Status: string }[];
}

export function peeringWorld() {
  const world = simWorld("peering", { flags: ["-dev"], token: ROOT, isBare: true });
  const { clock } = world;
  async function start(name: string, hcl = ""): Promise<TestCluster> {
    const host = `10.0.0.${world.agents.length + 1}`;
    const platform = world.machine(host, name, name);
    const agent = await world.add(name, { dc: name, host, hcl, platform }).startOrThrow();
    const send: TestCluster["send"] = async (method, path, body, token) => {
      const response = await agent.call(`${method} /v1/${path}`, JSON.stringify(body), token);
      return [response.status, response.body];
    };
    const json = <T>(method: string, path: string, body?: unknown) =>
      agent.json<T>(`${method} /v1/${path}`, JSON.stringify(body));
    return {
      agent,
      send,
      json,
      tokenFor: async (PeerName, more) =>
        (await json<{ PeeringToken: string }>("POST", "peering/token", { PeerName, ...more }))
          .PeeringToken,
      peering: (peer) => json("GET", `peering/${peer}`),
      imported: async (service, peer) =>
        (await json<Entry[]>("GET", `health/service/${service}?peer=${peer}`)).map(
          ({ Node, Service, Checks }) =>
            `${Node.Node}/${Service.ID}:${Checks.map(({ Status }) => Status).join()}`,
        ),
      importedNames: async (peer) =>
        (
          await json<{ Name: string; InstanceCount: number }[]>(
            "GET",
            `internal/ui/services?peer=${peer}`,
          )
        ).flatMap(({ Name, InstanceCount }) => (InstanceCount > 0 ? [Name] : [])),
      register: (Node, given, Status = "passing") => {
        const Service = (
          typeof given === "string" ? { Service: given } : given
        ) as Entry["Service"] & {
          readonly Service: string;
        };
        const ServiceID = Service.ID || Service.Service;
        const Check = { CheckID: `of-${ServiceID}`, ServiceID, Status, Output: "private" };
        return json("PUT", "catalog/register", { Node, Address: "10.9.0.1", Service, Check });
      },
      exportTo: (Peer, ...names) => {
        const Services = names.map((Name) => ({ Name, Consumers: [{ Peer }] }));
        return json("PUT", "config", { Kind: "exported-services", Name: "default", Services });
      },
      [Symbol.asyncDispose]: () => agent[Symbol.asyncDispose](),
    };
  }
  /** Starts `east`, which accepts, and `west`, which dials. */
  async function startPeered(hcl = "") {
    const [east, west] = [await start("east", hcl), await start("west", hcl)];
    const PeeringToken = await east.tokenFor("west");
    await west.json("POST", "peering/establish", { PeerName: "east", PeeringToken });
    await clock.run(500);
    const dispose = async (): Promise<void> => {
      for (const cluster of [east, west]) await cluster[Symbol.asyncDispose]();
    };
    return { east, west, PeeringToken, [Symbol.asyncDispose]: dispose };
  }
  return { world, clock, start, startPeered };
}

/** Dials a cluster with its token, like the leader of a peer. */
export async function dialWithToken(
  { clock, network }: Pick<Platform, "clock" | "network">,
  encoded: string,
) {
  const {
    CA,
    ServerAddresses,
    ServerName: serverName,
    PeerID,
    EstablishmentSecret,
  } = decodeToken(encoded);
  const tls = { serverName, context: { ca: CA?.join("") ?? "" }, alpn: ["h2"] };
  const { signal } = new AbortController();
  const socket = await network.connect(parseAddress(ServerAddresses?.[0] ?? ""), { signal, tls });
  const channel = new GrpcChannel(socket, {
    clock,
    authority: serverName,
    messageMaxBytes: 2 ** 23,
  });
  const { path, request, response } = PEERING["Peering.ExchangeSecret"].grpc;
  const reply = await channel.unary(
    { path },
    request.encode({ PeerID, EstablishmentSecret }),
    signal,
  );
  const open = (StreamSecret = response.decode(reply.response).StreamSecret) => {
    const stream = {
      received: [] as StreamMessage[],
      /** "" while the stream is open. */
      end: "",
      send: (message: Encodable<StreamMessage>) =>
        call.send(encode(STREAM_RESOURCES.request, message)),
    };
    const call = channel.start(STREAM_RESOURCES, {
      receive: (bytes) => stream.received.push(decode(STREAM_RESOURCES.response, bytes)),
      closed: (error) => (stream.end = messageOf(error ?? "ok")),
    });
    stream.send({ Open: { PeerID, StreamSecret } });
    return stream;
  };
  return { channel, open, [Symbol.dispose]: () => channel[Symbol.dispose]() };
}
