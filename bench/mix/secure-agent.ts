/** One agent of a `SecureCluster`: its identity, its process and the connections to it. */
import { randomUUID } from "node:crypto";
import { MeasuredAgent } from "../harness/measured-agent.ts";
import { HttpPool } from "./http-connection.ts";

export class SecureAgent extends MeasuredAgent {
  readonly token = randomUUID();
  readonly http = new HttpPool(this.address);

  override kill(signal?: NodeJS.Signals) {
    this.http.close();
    return super.kill(signal);
  }
}
