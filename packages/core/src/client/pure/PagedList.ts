/**
 * Decides which pages a live list follows, and when they make a list without a gap or a double (FN41).
 *
 * Each page begins where the one before it ends. All but the last are *pinned* to their ends
 * (`functions/pure/Pin.ts`), so they grow and shrink with their rows. Large ones are split, and small ones joined.
 *
 * ```
 *   ends:    a        b
 *   ( ....... ]( ..... ]( limit rows )  next
 * ```
 *
 * If a page fails, or its query drops the pin, the list is a *chain* for a while: each page follows the `next`
 * of the one before. That is as correct, but a new row costs a round trip for each page below it.
 *
 * All answers are of one version (FN7). While they do not fit together, the list stays as it was.
 */
import * as Pin from "@distri/functions/pure/Pin"

export interface Page {
  readonly documents: ReadonlyArray<unknown>
  readonly next?: string | undefined
}

export interface Failure {
  readonly error: unknown
  /** `cloud`: no cursor would help. `cursor`: the cursor is invalid. `query`: any other error. */
  readonly of: "cloud" | "cursor" | "query"
}

export type Cursor = string | undefined

/** `circle`: a page has led to itself, or to an earlier one. Undefined: there is nothing new to show. */
export type Outcome<P> = ReadonlyArray<P> | Failure | "circle" | undefined

/** New rows make a list this many pages long, or `sparePages` longer than `loadMore` left it. Then its end gives way. */
const pagesMax = 32
const sparePages = 8
/** Pages are joined in a list with more pins than this. Two halves take over 100 percent, and so stay apart. */
const fewPins = 8
const joinedMaxPercent = 75
/** After this many repairs in a row, writes are faster than the list. It then ends where it is broken. */
const repairsMax = 32

export class PagedList {
  #ends: Array<string> = []
  #endsMax = pagesMax - 1
  #more: "no" | "asked" | "loading" = "no"
  /** Of the last whole list. */
  #rows = 0
  #repairs = 0
  /** A chain goes on until it has `rows`. It is pinned again once it has needed `patience` repairs. */
  #chain: { rows: number; patience: number } | undefined
  #chains = 0

  /** Of the pages to follow. */
  get cursors(): ReadonlyArray<Cursor> {
    return [undefined, ...this.#ends].map((after, at) => {
      const until = this.#ends[at]
      return this.#chain || until === undefined ? after : Pin.encode({ after, until })
    })
  }

  get isLoadingMore(): boolean {
    return this.#more !== "no"
  }

  loadMore(): void {
    if (this.#more === "no") this.#more = "asked"
  }

  /** Takes the answers to `cursors`. Call it after `loadMore`, and whenever an answer or `cursors` has changed. */
  advance<P extends Page>(answers: ReadonlyArray<P | Failure | undefined>): Outcome<P> {
    const refusal = answers.filter(isFailure).find(({ of }) => of === "cloud")
    if (refusal !== undefined) return refusal
    const outcome = this.#chain ? this.#link(this.#chain, answers) : this.#checkPins(answers)
    if (Array.isArray(outcome)) this.#planNext(outcome)
    return outcome
  }

  #checkPins<P extends Page>(answers: ReadonlyArray<P | Failure | undefined>): Outcome<P> {
    const last = answers.at(-1)
    if (answers.length === 1 && isFailure(last)) return last
    if (answers.some(isFailure)) {
      this.#startChain()
      // The last page has no pin to blame. Its error may say that the user has lost access, and cannot wait.
      return isFailure(last) && last.of === "query" ? last : undefined
    }
    if (answers.includes(undefined)) return undefined
    const pages = answers as ReadonlyArray<P>
    for (const [at, report] of reportsOf(pages).entries()) {
      if (report === undefined) return void this.#startChain()
      if (!("middle" in report)) continue
      this.#ends.splice(at, 0, report.middle)
      return void this.#ends.splice(++this.#repairs > repairsMax ? at : this.#endsMax)
    }
    return pages
  }

  #startChain(): void {
    const rows = this.#rows + (this.#more === "loading" ? 1 : 0)
    this.#chain = { rows, patience: 2 ** ++this.#chains }
    this.#ends = []
  }

  #link<P extends Page>(
    chain: { rows: number; patience: number },
    answers: ReadonlyArray<P | Failure | undefined>
  ): Outcome<P> {
    for (let [at, rows] = [0, 0]; ; at++) {
      const page = answers[at]
      if (page === undefined || isFailure(page)) return page
      const { documents, next } = page
      rows += documents.length
      if (next !== undefined && next === this.#ends[at]) continue
      if (this.#ends.splice(at).length > 0) {
        chain.patience -= 1
        if (++this.#repairs > repairsMax) chain.rows = rows
      }
      if (next !== undefined && this.#ends.includes(next)) return "circle"
      if (next === undefined || rows >= chain.rows || at >= this.#endsMax)
        return answers.slice(0, at + 1) as Array<P>
      return void this.#ends.push(next)
    }
  }

  #planNext(pages: ReadonlyArray<Page>): void {
    const { next } = pages.at(-1)!
    this.#repairs = 0
    this.#rows = pages.reduce((rows, { documents }) => rows + documents.length, 0)
    if (this.#chain === undefined) this.#join(reportsOf(pages))
    else if (this.#chain.patience <= 0) this.#chain = undefined
    this.#more = this.#more === "asked" && next !== undefined ? "loading" : "no"
    if (this.#more === "no") return
    this.#endsMax = Math.max(pagesMax - 1, this.#ends.push(next!) + sparePages)
    if (this.#chain) this.#chain.rows = this.#rows + 1
  }

  #join(reports: ReadonlyArray<Pin.Report | undefined>): void {
    if (reports.length <= fewPins) return
    const percentAt = (at: number) => (reports[at] as { percent: number })?.percent ?? Infinity
    const at = reports.findIndex((_, at) => percentAt(at) + percentAt(at + 1) <= joinedMaxPercent)
    if (at >= 0) this.#ends.splice(at, 1)
  }
}

const isFailure = (answer: Page | Failure | undefined): answer is Failure =>
  answer !== undefined && "error" in answer

const reportsOf = (pages: ReadonlyArray<Page>) =>
  pages.slice(0, -1).map(({ next }) => Pin.decodeReport(next))
