/**
 * The cache of the linearizability search (`Search.ts`). Each entry is a pair: the set of operations placed
 * in the candidate order, and the model's state after them. If the search reaches a cached pair by another
 * order, it backtracks.
 *
 * The set is a bitset, encoded as a string key. Operations that returned ("required") are placed almost in
 * call order, so the key holds only their bits between the first gap and the last set bit: a few 16-bit
 * words, however long the history is. Operations that never returned ("optional") may be placed at any time,
 * so the key holds all their bits.
 *
 * A cache miss costs time but never correctness, so the whole cache is cleared when it exceeds its limit.
 */
export class Visited {
  private readonly cacheWordsMax: number
  private readonly placedBits: Uint16Array
  /** How many words of `placedBits` belong to required operations. */
  private readonly requiredWords: number
  /** Of the required words, those below `lowWord` are all ones, and those above `highWord` are all zeros. */
  private lowWord = 0
  private highWord = -1
  private readonly keyBuffer: Uint16Array
  private readonly keys = new Set<string>()
  private readonly stateIds = new Map<unknown, number>()
  private nextStateId = 0
  private cacheWords = 0

  /** `cacheWordsMax` limits the size of the cache, in 16-bit words. The default is 256 MiB. */
  constructor(requiredCount: number, optionalCount: number, cacheWordsMax = 1 << 27) {
    this.cacheWordsMax = cacheWordsMax
    this.requiredWords = (requiredCount + 15) >> 4
    this.placedBits = new Uint16Array(this.requiredWords + ((optionalCount + 15) >> 4))
    this.keyBuffer = new Uint16Array(this.placedBits.length + keyHeaderWords)
  }

  /** The bit of the n-th optional operation. The n-th required operation has bit n. */
  optionalBit(n: number): number {
    return (this.requiredWords << 4) + n
  }

  /** Returns an id for a `Model.key`, stable until the cache is cleared. Ids are never reused. */
  stateId(stateKey: unknown): number {
    let id = this.stateIds.get(stateKey)
    if (id === undefined) {
      id = this.nextStateId++
      this.stateIds.set(stateKey, id)
    }
    return id
  }

  place(bit: number): void {
    const word = bit >> 4
    this.placedBits[word]! |= 1 << (bit & 15)
    if (word >= this.requiredWords) return
    if (word > this.highWord) this.highWord = word
    while (this.lowWord <= this.highWord && this.placedBits[this.lowWord] === 0xffff) this.lowWord++
  }

  undo(bit: number): void {
    const word = bit >> 4
    this.placedBits[word]! &= ~(1 << (bit & 15))
    if (word >= this.requiredWords) return
    if (word < this.lowWord) this.lowWord = word
    while (this.highWord >= 0 && this.placedBits[this.highWord] === 0) this.highWord--
  }

  /** Caches the current set of placed operations with a state. Returns false if the pair is not new. */
  add(stateId: number): boolean {
    const key = this.encodeKey(stateId)
    const sizeBefore = this.keys.size
    this.keys.add(key)
    if (this.keys.size === sizeBefore) return false
    // The set entry, the string header and the entry in `stateIds` cost about 50 words.
    this.cacheWords += key.length + 50
    if (this.cacheWords > this.cacheWordsMax) {
      this.keys.clear()
      this.stateIds.clear()
      this.cacheWords = 0
    }
    return true
  }

  /** Two words of `stateId`, two of `lowWord`, the words from `lowWord` to `highWord`, the optional words. */
  private encodeKey(stateId: number): string {
    const { keyBuffer, placedBits } = this
    keyBuffer[0] = stateId
    keyBuffer[1] = stateId >>> 16
    keyBuffer[2] = this.lowWord
    keyBuffer[3] = this.lowWord >>> 16
    let length = keyHeaderWords
    for (let word = this.lowWord; word <= this.highWord; word++)
      keyBuffer[length++] = placedBits[word]!
    for (let word = this.requiredWords; word < placedBits.length; word++)
      keyBuffer[length++] = placedBits[word]!
    let key = ""
    // Convert in chunks, because the number of arguments of a call is limited.
    for (let from = 0; from < length; from += 8192) {
      const part = keyBuffer.subarray(from, Math.min(length, from + 8192))
      key += String.fromCharCode.apply(null, part as unknown as Array<number>)
    }
    return key
  }
}

/** The words of `stateId` and `lowWord` at the start of a key. */
const keyHeaderWords = 4
