/**
 * Packs words, each with the numbers of its documents, into one short string. `state/Postings.ts` keeps such
 * blocks in a tree.
 *
 * ```
 * block:  run run …                  sorted by word
 * run:    U+0000 word code code …    sorted by number
 * code:   its length (U+0002 to U+0008), then the digits of the number (U+0010 to U+00FF)
 * ```
 *
 * A string is the runtime's smallest immutable list, and old states can share it. No word has a character below
 * U+0010, so the start of a run or a code can be found from any offset, and `word + code` sorts like the pair.
 *
 * A release may change this form, together with the version in `snapshot/IndexCache.ts`.
 */

/** @category models */
export type Block = string

/** A longer block is split. Each write copies a block, and each block costs about 100 bytes. */
export const lengthMax = 512
/** A shorter block is merged with the next. */
export const lengthMin = lengthMax / 4

const runStart = "\u0000"
/** The characters below it begin a run or a code. */
const firstDigit = 0x10
const radix = 0x100 - firstDigit

/** @category constructors */
export const codeOf = (number: number): string => {
  let digits = ""
  for (let rest = number; rest > 0 || digits === ""; rest = Math.floor(rest / radix))
    digits = String.fromCharCode(firstDigit + (rest % radix)) + digits
  return String.fromCharCode(digits.length + 1) + digits
}

/** A key above `word + code` for every code, and with `isPrefix` also for every longer word. @category getters */
export const keyAfter = (word: string, isPrefix: boolean): string =>
  word + (isPrefix ? "\uffff" : String.fromCharCode(firstDigit))

/** Adds `codes`, which are sorted, and between which the word has no code yet. @category combinators */
export const add = (block: Block, word: string, codes: string): Block => {
  const start = findRun(block, word)
  if (compareWord(block, start, word) !== 0)
    return concat(block.slice(0, start), runStart + word + codes, block.slice(start))
  // A new document has the highest number, so its place is at the end.
  let at = endOfRun(block, start)
  for (let before = markAt(block, at - 1); before > start; before = markAt(block, at - 1)) {
    if (block.slice(before, at) < codes) break
    at = before
  }
  return concat(block.slice(0, at), codes, block.slice(at))
}

/** Removes a code that the word has. @category combinators */
export const remove = (block: Block, word: string, code: string): Block => {
  const start = findRun(block, word)
  const end = endOfRun(block, start)
  if (end - start === 1 + word.length + code.length)
    return concat(block.slice(0, start), block.slice(end))
  const at = block.indexOf(code, start)
  return concat(block.slice(0, at), block.slice(at + code.length))
}

/** Appends the numbers of the word, or of all words that begin with it. Returns `into`. @category getters */
export const read = (
  block: Block,
  word: string,
  isPrefix: boolean,
  into: Array<number> = []
): Array<number> => {
  for (let at = findRun(block, word); at < block.length && block.startsWith(word, at + 1);) {
    const wordEnd = at + 1 + word.length
    at = nextMarkAt(block, wordEnd)
    if (at > wordEnd && !isPrefix) break
    at = readCodes(block, at, into)
  }
  return into
}

/** Calls `onRun` for each word. @category getters */
export const forEach = (
  block: Block,
  onRun: (word: string, numbers: ReadonlyArray<number>) => void
): void => {
  for (let start = 0; start < block.length;) {
    const wordEnd = nextMarkAt(block, start + 1)
    const word = block.slice(start + 1, wordEnd)
    const numbers: Array<number> = []
    start = readCodes(block, wordEnd, numbers)
    onRun(word, numbers)
  }
}

/** Whether the pairs ascend, from `from` on, and stay below `to`. @category predicates */
export const isInOrder = (block: Block, from: string, to: string): boolean => {
  let [isRight, lastWord, lastNumber] = [true, "", 0]
  forEach(block, (word, numbers) => {
    isRight &&= lastWord === "" ? from <= word + codeOf(numbers[0]!) : lastWord < word
    for (let at = 1; at < numbers.length; at += 1) isRight &&= numbers[at - 1]! < numbers[at]!
    lastWord = word
    lastNumber = numbers.at(-1)!
  })
  return isRight && lastWord + codeOf(lastNumber) < to
}

/** Appends the numbers from the code at `from` to the end of its run, and returns that end. */
const readCodes = (block: Block, from: number, into: Array<number>): number => {
  let at = from
  while (at < block.length && block.charCodeAt(at) > 0) {
    const end = at + block.charCodeAt(at)
    let number = 0
    while (++at < end) number = number * radix + block.charCodeAt(at) - firstDigit
    into.push(number)
  }
  return at
}

/** Cuts a long block near its middle. `key` is the first `word + code` of `right`. @category combinators */
export const split = (block: Block): { left: Block; key: string; right: Block } => {
  const mark = markAt(block, block.length >>> 1)
  const start = block.lastIndexOf(runStart, mark)
  const wordEnd = nextMarkAt(block, start + 1)
  const word = block.slice(start + 1, wordEnd)
  const at = Math.max(mark, wordEnd)
  return {
    left: concat(runStart, block.slice(1, at > wordEnd ? at : start)),
    key: concat(word, block.slice(at, at + block.charCodeAt(at))),
    right: concat(runStart, word, block.slice(at))
  }
}

/** Joins two neighbours. @category combinators */
export const join = (left: Block, right: Block): Block => {
  if (left === "" || right === "") return left + right
  const wordEnd = nextMarkAt(right, 1)
  const isOneRun = compareWord(left, left.lastIndexOf(runStart), right.slice(1, wordEnd)) === 0
  return concat(left, isOneRun ? right.slice(wordEnd) : right)
}

/** Fills blocks with pairs that come in order. @category constructors */
export class Packer {
  private readonly blocks: Array<readonly [key: string, Block]> = []
  private readonly units: Array<number> = []
  private length = 0
  private word = ""

  add(word: string, code: string): void {
    if (this.length >= packedLength) this.end(concat(word, code))
    if (word !== this.word) {
      this.put(runStart)
      this.put((this.word = word))
    }
    this.put(code)
  }

  private put(text: string): void {
    const { length, units } = this
    for (let at = 0; at < text.length; at += 1) units[length + at] = text.charCodeAt(at)
    this.length += text.length
  }

  /** Ends the current block, under `key`. Returns all blocks so far, each under the first pair of the next. */
  end(key: string): ReadonlyArray<readonly [key: string, Block]> {
    this.blocks.push([key, String.fromCharCode(...this.units.slice(0, this.length))])
    this.length = 0
    this.word = ""
    return this.blocks
  }
}

/** Leaves room for writes. */
const packedLength = lengthMax - 96

/** Unlike `+` and `slice`, `join` creates a contiguous string, which keeps no other alive. */
const concat = (first: string, second: string, third = "") => [first, second, third].join("")

/** The start of the first run whose word is not below `word`, or the length of the block. */
const findRun = (block: Block, word: string): number => {
  let low = 0
  let high = block.length
  while (low < high) {
    const middle = (low + high) >>> 1
    let start = middle
    while (start > low && block.charCodeAt(start) > 0) start -= 1
    const order = compareWord(block, start, word)
    if (order === 0) return start
    if (order < 0) low = endOfRun(block, middle)
    else high = start
  }
  return low
}

/** Negative if the word of the run at `start` is below `word`. Positive at the end of the block. */
const compareWord = (block: Block, start: number, word: string): number => {
  if (start === block.length) return 1
  for (let at = 0; at < word.length; at += 1) {
    const order = block.charCodeAt(start + 1 + at) - word.charCodeAt(at)
    if (order !== 0) return order
  }
  return block.charCodeAt(start + 1 + word.length) < firstDigit ? 0 : 1
}

/** The end of the run that holds the offset `inside`. */
const endOfRun = (block: Block, inside: number): number => {
  let at = inside + 1
  while (at < block.length && block.charCodeAt(at) > 0) at += 1
  return at
}

/** The start of the last run or code that begins at or before `from`. */
const markAt = (block: Block, from: number): number => {
  let at = from
  while (block.charCodeAt(at) >= firstDigit) at -= 1
  return at
}

const nextMarkAt = (block: Block, from: number): number => {
  let at = from
  while (block.charCodeAt(at) >= firstDigit) at += 1
  return at
}
