/** A machine on the simulated network. */
export interface Host {
  readonly name: string
  /** A machine that is powered off sends nothing, not even a TCP reset or a connection refusal. */
  isPoweredOff: boolean
  /** How long each dial of this machine waits for its name lookup. Absent without a fault. */
  lookupMs?: number
}
