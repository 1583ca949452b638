/**
 * Remembers which hot keys are used together, as the two accounts of a transfer are. The mutations of such a
 * *family* wait in one queue, since their commits would otherwise conflict with each other (FN45).
 *
 * A family is named after its least key. That name spreads with each use, and nothing breaks while it has not.
 */

/** Then all is learned anew, so that keys which have once met do not wait for each other for good. */
const forgetAfterMs = 5000

export class Families {
  readonly #names = new Map<string, string>()
  #forgetAtMs = -Infinity

  /** Undefined if `key` has lately been used with no other. */
  nameOf(key: string, nowMs: number): string | undefined {
    return nowMs < this.#forgetAtMs ? this.#names.get(key) : undefined
  }

  /** Takes the hot keys of one mutation. */
  link(keys: ReadonlyArray<string>, nowMs: number): void {
    if (keys.length < 2) return
    if (nowMs >= this.#forgetAtMs) {
      this.#names.clear()
      this.#forgetAtMs = nowMs + forgetAfterMs
    }
    const [least] = keys.map((key) => this.#names.get(key) ?? key).toSorted()
    for (const key of keys) this.#names.set(key, least!)
  }
}
