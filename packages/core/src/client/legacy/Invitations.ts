/** The released subpath `client/pure/Invitations`. No client loads this file. */

const invitedMs = 1000
/** After a node has failed an invited call. By then it has caught up, or the node table has given it up. */
const distrustMs = 5000

/** @deprecated Mutations go to the leader. */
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
