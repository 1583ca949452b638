/** A machine, as the network knows it. */
export interface Host {
  readonly name: string
  /** Lost with all that ran on it: it answers nothing, not even that nobody listens. */
  isDark: boolean
}
