/**
 * Collects the documents of each word while `state/Postings.ts` builds an index. Most words have one or two, so the
 * lists are linked within one typed array, and a word allocates nothing.
 *
 * ```
 * head:  the position of the last item, and then the first item
 * item:  the position of the next item or 0, and the offset in `codes`
 * ```
 */

/** @category models */
export class WordLists {
  private readonly heads = new Map<string, number>()
  private codes: Array<string> = []
  private cells = new Int32Array(1024)
  private end = 0

  /** The number of distinct words. */
  get size(): number {
    return this.heads.size
  }

  words(): ReadonlyArray<string> {
    return [...this.heads.keys()]
  }

  /** Appends a document's `code` to the list of each word. */
  add(words: ReadonlyArray<string>, code: string): void {
    this.reserve(this.end + 3 * words.length)
    const { cells, heads } = this
    const offset = this.codes.push(code) - 1
    let { end } = this
    for (const word of words) {
      let head = heads.get(word)
      if (head === undefined) heads.set(word, (head = end++))
      else cells[cells[head]!] = end
      cells[head] = end
      cells[end++] = 0
      cells[end++] = offset
    }
    this.end = end
  }

  /** The position of the word's first item. */
  first(word: string): number {
    return this.heads.get(word)! + 1
  }

  /** 0 after the last item. */
  next(at: number): number {
    return this.cells[at]!
  }

  codeAt(at: number): string {
    return this.codes[this.cells[at + 1]!]!
  }

  clear(): void {
    this.heads.clear()
    this.codes = []
    this.end = 0
  }

  private reserve(length: number): void {
    if (length <= this.cells.length) return
    const cells = new Int32Array(2 * length)
    cells.set(this.cells)
    this.cells = cells
  }
}
