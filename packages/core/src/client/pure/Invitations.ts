/**
 * Remembers which mutations a client may send to any node instead of the leader (FN60). The nodes decide that, and
 * say it in each reply (`functions/pure/Spread.ts`). Those of release 0.2.0 never invite.
 */

const invitedMs = 1000
/** After a node has failed an invited call. By then it has caught up, or the node table has given it up. */
const distrustMs = 5000

export class Invitations {
  /** By the name of a mutation that the program defines. */
  readonly #untilMs = new Map<string, number>()
  #distrustsUntilMs = -Infinity

  has(service: string, nowMs: number): boolean {
    return nowMs >= this.#distrustsUntilMs && nowMs < (this.#untilMs.get(service) ?? -Infinity)
  }

  answered(service: string, invites: boolean, nowMs: number): void {
    this.#untilMs.set(service, invites ? nowMs + invitedMs : -Infinity)
  }

  failed(nowMs: number): void {
    this.#distrustsUntilMs = nowMs + distrustMs
  }
}
