/**
 * Collects the distinct words of a document, several times faster than a `Set` of slices.
 *
 * A cache, which all sets share, has one word for each hash. A word that is there needs no new string, and a mark on
 * its slot says whether this set has it. A word whose slot this set has used for another goes into a `Set`, so no
 * text can make it slow. The cache changes no result.
 *
 * **Gotchas**
 *
 * Only the latest set may be added to.
 */

const slotBits = 16

interface Cache {
  readonly words: Array<string>
  /** For each slot, the set that has used it last. */
  readonly marks: Float64Array
  latestMark: number
}

let shared: Cache | undefined

/** @category models */
export class WordSet {
  /** In the order in which they were added. */
  readonly words: Array<string> = []

  private readonly cache = (shared ??= {
    words: Array.from({ length: 1 << slotBits }, () => ""),
    marks: new Float64Array(1 << slotBits),
    latestMark: 0
  })
  private readonly mark = ++this.cache.latestMark
  private others: Set<string> | undefined

  /** Adds the characters of `text` at `[start, end)`, which are at least one. */
  add(text: string, start: number, end: number): void {
    let hash = 0
    for (let at = start; at < end; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x9e3779b1)
    const slot = hash >>> (32 - slotBits)
    const { marks, words } = this.cache
    const isCached = isAt(text, start, end, words[slot]!)
    if (marks[slot] !== this.mark) {
      marks[slot] = this.mark
      this.words.push(isCached ? words[slot]! : (words[slot] = copy(text, start, end)))
    } else if (!isCached) {
      const word = copy(text, start, end)
      if (!(this.others ??= new Set()).has(word)) this.words.push(word)
      this.others.add(word)
    }
  }
}

const isAt = (text: string, start: number, end: number, word: string): boolean => {
  if (word.length !== end - start) return false
  for (let at = 0; at < word.length; at += 1)
    if (word.charCodeAt(at) !== text.charCodeAt(start + at)) return false
  return true
}

/** V8 copies a slice up to this length. A longer one would keep the whole text alive. */
const copiedMax = 12

const copy = (text: string, start: number, end: number): string =>
  end - start <= copiedMax
    ? text.slice(start, end)
    : [text[start], text.slice(start + 1, end)].join("")
