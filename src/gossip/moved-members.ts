/**
 * Checks whether a member with a new address still responds at its former one. An alive message
 * after a forged `left` or `dead` can announce a member at a wrong address. The member would never
 * learn of it, because nothing is sent to its real address any more, and a few such messages could
 * separate all servers for good.
 *
 *     announced at a new address ──► ping the former address ──ack──► tell the member what is believed about it
 *                                                                     └─► it refutes: its former address is accepted again
 *
 * Also sent to members of Consul, which refute the same way.
 */
import type { Clock, IpAddress, Random } from "../platform/index.ts";
import type { PendingAcks, PingSource } from "./indirect-pings.ts";
import { addressOf, hasOtherAddress, type GossipMember } from "./member.ts";
import type { Membership } from "./membership.ts";
import type { Packets } from "./packets.ts";

/**
 * Pings are sent after this time, and again after twice, four times … the time: for 16 s in total.
 */
const FIRST_RETRY_MS = 250;
const PINGS_MAX = 7;
/**
 * The number of pings after which a push/pull with a responding member follows. The member may have
 * refuted before it was known to respond.
 */
const PINGS_BEFORE_EXCHANGE = 2;
/**
 * Delays the first ping by a random time of up to this much per member, so that a large pool does
 * not flood one address.
 */
const SPREAD_MS_PER_MEMBER = 5;
const CHECKS_MAX = 4096;
/** The largest number of push/pulls that run at the same time. Each response can need 100 MB. */
const EXCHANGES_MAX = 4;

interface MovedMembersOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly membership: Membership;
  readonly packets: Packets;
  readonly pending: PendingAcks;
  readonly source: PingSource;
  readonly exchange: (to: IpAddress) => Promise<void>;
}

interface Check {
  readonly former: GossipMember;
  /** Whether the member responds at its former address. */
  hasResponded: boolean;
  pingCount: number;
  /** Sequence number of the last ping. */
  number: number | undefined;
  timer: Disposable | undefined;
}

export class MovedMembers implements Disposable {
  readonly #options: MovedMembersOptions;
  readonly #checks = new Map<string, Check>();
  #exchangeCount = 0;

  constructor(options: MovedMembersOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    for (const name of this.#checks.keys()) this.#end(name);
  }

  /**
   * Starts to check a member whose address has changed. While a check runs, further moves do not
   * change the former address that it pings.
   */
  moved(former: GossipMember): void {
    if (this.#checks.has(former.name) || this.#checks.size >= CHECKS_MAX) return;
    const check = {
      former,
      hasResponded: false,
      pingCount: 0,
      number: undefined,
      timer: undefined,
    };
    this.#checks.set(former.name, check);
    const { random, membership } = this.#options;
    this.#pingAfter(check, random.float() * membership.table.size * SPREAD_MS_PER_MEMBER);
  }

  /**
   * Whether the member is known to respond at this address, although it was announced at another.
   */
  respondsAt(member: GossipMember): boolean {
    const check = this.#checks.get(member.name);
    return check !== undefined && check.hasResponded && !hasOtherAddress(check.former, member);
  }

  #pingAfter(check: Check, delayMs: number): void {
    check.timer?.[Symbol.dispose]();
    check.timer = this.#options.clock.after(delayMs, () => this.#ping(check));
  }

  #ping(check: Check): void {
    const { membership, pending, packets, source } = this.#options;
    const { former } = check;
    const { name } = former;
    const known = membership.table.get(name)?.member;
    const isOver = known === undefined || !hasOtherAddress(known, former);
    if (isOver || check.pingCount >= PINGS_MAX) {
      this.#end(name);
      return;
    }
    if (check.number !== undefined) pending.close(check.number);
    check.number = pending.open({ onAck: () => this.#onAck(check) });
    if (check.number !== undefined) {
      const ping = { kind: "ping", body: { SeqNo: check.number, Node: name, ...source } } as const;
      const belief = check.hasResponded ? [membership.suspectMessageOf(known)] : [];
      packets.sendAlone(addressOf(former), [...belief, ping], "none");
    }
    if (check.hasResponded && check.pingCount >= PINGS_BEFORE_EXCHANGE) this.#tryExchange(former);
    this.#pingAfter(check, FIRST_RETRY_MS * 2 ** check.pingCount);
    check.pingCount += 1;
  }

  /**
   * Starts a push/pull unless too many are running. Ignores its errors: the next ping follows in
   * any case.
   */
  #tryExchange(former: GossipMember): void {
    if (this.#exchangeCount === EXCHANGES_MAX) return;
    this.#exchangeCount += 1;
    const onEnd = (): void => void (this.#exchangeCount -= 1);
    this.#options.exchange(addressOf(former)).then(onEnd, onEnd);
  }

  #onAck(check: Check): void {
    if (check.hasResponded) return;
    check.hasResponded = true;
    check.pingCount = 0;
    this.#pingAfter(check, 0);
  }

  #end(name: string): void {
    const check = this.#checks.get(name);
    if (check === undefined) return;
    if (check.number !== undefined) this.#options.pending.close(check.number);
    check.timer?.[Symbol.dispose]();
    this.#checks.delete(name);
  }
}
