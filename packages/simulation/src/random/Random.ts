/**
 * A seeded random stream. Each component of a simulated run has its own stream, which depends only on the
 * seed and the stream's name. Removing a fault or a client therefore does not change the other streams
 * (SIM6).
 *
 * The generator is sfc32 (Doty-Humphrey, PractRand). Its 128-bit state includes a 32-bit counter, so no cycle
 * is shorter than 2^32. The name is hashed with FNV-1a and spread over the state by the MurmurHash3
 * finalizer.
 */
export class Random {
  private a: number
  private b: number
  private c: number
  private counter = 1

  constructor(seed: number, name: string) {
    const text = `${seed}/${name}`
    let hash = 0x811c9dc5
    for (let index = 0; index < text.length; index++)
      hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193)
    this.a = murmurFinalize(hash)
    this.b = murmurFinalize(hash + 0x9e3779b9)
    this.c = murmurFinalize(hash ^ seed)
    // Discards the first outputs, to mix the state.
    for (let round = 0; round < 12; round++) this.uint32()
  }

  /** An unsigned 32-bit integer. */
  uint32(): number {
    const sum = (this.a + this.b + this.counter) | 0
    this.counter = (this.counter + 1) | 0
    this.a = this.b ^ (this.b >>> 9)
    this.b = (this.c + (this.c << 3)) | 0
    this.c = (((this.c << 21) | (this.c >>> 11)) + sum) | 0
    return sum >>> 0
  }

  /** A float in [0, 1), in steps of 2^-32. */
  next(): number {
    return this.uint32() / 0x1_0000_0000
  }

  /** An integer in [0, limit). */
  below(limit: number): number {
    return Math.floor(this.next() * limit)
  }

  /** A float in [low, high). */
  between(low: number, high: number): number {
    return low + this.next() * (high - low)
  }

  /** An integer in [low, high). */
  integer(low: number, high: number): number {
    return low + this.below(high - low)
  }

  /**
   * True with the given probability. Always consumes one number, so a probability of 0 does not shift later
   * draws.
   */
  chance(probability: number): boolean {
    return this.next() < probability
  }

  /** A random element of a non-empty list. */
  pick<A>(list: ReadonlyArray<A>): A {
    return list[this.below(list.length)] as A
  }

  /** Samples up to `count` elements without replacement, in random order. */
  sample<A>(list: ReadonlyArray<A>, count: number): Array<A> {
    const rest = [...list]
    const picked: Array<A> = []
    while (picked.length < count && rest.length > 0) {
      picked.push(...rest.splice(this.below(rest.length), 1))
    }
    return picked
  }
}

const murmurFinalize = (input: number): number => {
  let bits = input | 0
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b)
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35)
  return bits ^ (bits >>> 16)
}
