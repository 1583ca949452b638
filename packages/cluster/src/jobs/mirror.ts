/** Keeps some documents of this node's replica in memory: it reads them once, and then follows their changes. */
import type { Documents, Found } from "@distri/database/protocol/Documents"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { fromLocalReplica } from "../storage/collections.ts"

/** All matches in this node's replica, as they are stored. */
export const readAll = <D>(documents: Documents, query: Parameters<Documents["read"]>[0]) =>
  Stream.paginate(undefined as string | undefined, (cursor) =>
    Effect.map(
      documents.read(query, { ...fromLocalReplica, limit: 1000, cursor }),
      ({ found, next }) => [found as ReadonlyArray<Found<D>>, Option.fromUndefinedOr(next)] as const
    )
  )

export class Mirror<D extends { readonly _id: string }> {
  /** With the monotonic time at which each was last set. */
  readonly all = new Map<string, Found<D> & { readonly seenMs: number }>()
  isLoaded = false
  /** During a load: the ids whose change is newer than what the load reads. */
  private changed: Set<string> | undefined
  private readonly loading = Semaphore.makeUnsafe(1)

  set(id: string, found: Found<D> | undefined, seenMs: number): void {
    this.changed?.add(id)
    if (found === undefined) this.all.delete(id)
    else this.all.set(id, { document: found.document, rev: found.rev, seenMs })
  }

  /** Changes were missed. This also repeats a load that is under way. */
  invalidate(): void {
    this.isLoaded = false
    this.changed = undefined
  }

  /** Has no effect on a loaded mirror. `onLoaded` must `set` the document. */
  load<E>(
    read: Stream.Stream<Found<D>, E>,
    onLoaded: (found: Found<D>) => void,
    clear?: () => void
  ) {
    const once = Effect.suspend(() => {
      const changed = (this.changed = new Set<string>())
      this.all.clear()
      clear?.()
      const add = (found: Found<D>) =>
        Effect.sync(() => void (changed.has(found.document._id) || onLoaded(found)))
      return Effect.map(Stream.runForEach(read, add), () => {
        this.isLoaded = this.changed === changed
        this.changed = undefined
      })
    })
    return this.loading.withPermit(
      Effect.whileLoop({ while: () => !this.isLoaded, body: () => once, step: () => {} })
    )
  }
}
