/**
 * Notices a payload that changes at each render (UI22). The render that its result causes already has another
 * payload, so that result is *lost*. Typing loses none: its payload stays the same from one key to the next.
 */
const lostMax = 3
/** A component that renders all the time, as for an animation, leaves each payload before its result. */
const changesMax = 300

export class Churn {
  /** A new object after each result. Otherwise React drops the render that has lost it, and `rendered` is not called. */
  loading = { status: "loading" } as const
  #key: string | undefined
  #isAnswered = false
  #lost = 0
  #changes = 0
  #hasWarned = false

  answered(key: string): void {
    this.#isAnswered ||= key === this.#key
    if (!this.#hasWarned) this.loading = { ...this.loading }
  }

  /** Returns true once, when it is time to warn. */
  rendered(key: string | undefined, isLoading: boolean): boolean {
    const churns = isLoading && key !== this.#key
    this.#changes = churns ? this.#changes + 1 : 0
    this.#lost = churns ? this.#lost + Number(this.#isAnswered) : 0
    this.#key = key
    this.#isAnswered = false
    if (this.#hasWarned) return false
    return (this.#hasWarned = this.#lost >= lostMax || this.#changes >= changesMax)
  }
}
