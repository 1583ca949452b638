/**
 * The reads of a transaction, for an optimistic commit to validate.
 *
 * A serial run is rarely validated, so the hashes of its reads are computed only if they are asked for.
 */
import { hashOfMatches, type ReadResult, runRead } from "@distri/store/apply/conflicts"
import type { Draft } from "@distri/store/apply/Draft"
import type { Read } from "@distri/store/command/Command"
import * as Work from "@distri/store/Work"
import type { RecordedRead } from "./batch.ts"

interface Unhashed {
  readonly query: Read
  readonly position: number
  readonly draft: Draft
  readonly matches: ReadResult["matches"]
}

export class ReadLog {
  readonly queries: Array<Read> = []
  readonly #hashed: Array<RecordedRead> = []
  #unhashed: Array<Unhashed> | undefined

  /** `position` is the number of writes that the read has seen. */
  add(query: Read, position: number, hash: number): void {
    this.queries.push(query)
    this.#hashed.push({ ...query, position, hash })
  }

  addUnhashed(read: Unhashed): void {
    this.queries.push(read.query)
    ;(this.#unhashed ??= []).push(read)
  }

  get all(): ReadonlyArray<RecordedRead> {
    for (const { draft, matches, position, query } of this.#unhashed?.splice(0) ?? []) {
      const hash = query.count
        ? (Work.finish(runRead(draft, query)) as ReadResult).hash
        : Work.finish(hashOfMatches(draft, query.collection, matches))
      this.#hashed.push({ ...query, position, hash })
    }
    return this.#hashed
  }
}
