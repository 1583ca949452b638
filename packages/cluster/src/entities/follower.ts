/** Keeps something in memory up to date with the requests in this node's replica, and lets fibers wait for it. */
import { Database } from "@distri/database/node/Database"
import type { WatchPoll } from "@distri/database/protocol/WatchPoll"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import {
  fromLocalReplica,
  open,
  type Request,
  Requests,
  retryTransient
} from "../storage/collections.ts"

export interface Change {
  readonly request: Request
  readonly rev: number
  /** It was deleted, or no longer matches. `request` is then what it was before. */
  readonly hasLeft: boolean
}

export interface Follower<E> {
  readonly filter: Fields
  /** The order of an index that serves `filter`, so that the first read needs no sort in memory. */
  readonly sort: ReadonlyArray<readonly [string, 1]>
  /** Comes before all matching requests are applied anew. */
  readonly clear: () => void
  readonly apply: (changes: ReadonlyArray<Change>) => Effect.Effect<void, E>
}

/** Returns an effect after which `follower` has all that this node has applied. A watch may lag behind that. */
export const makeRefresh = Effect.fnUntraced(function* <E extends { readonly _tag: string }>({
  apply,
  clear,
  ...query
}: Follower<E>) {
  const { poll, version } = yield* Database
  const requests = yield* open(Requests)
  const { collection } = Requests
  /** Where the last call stopped reading changes. If undefined, everything has to be loaded. */
  let saved: { readonly position: WatchPoll["after"]; readonly version: number } | undefined

  const load = Effect.gen(function* () {
    // The version is read before the documents, so that the polls see every change made during the load.
    const start = { version: yield* version }
    clear()
    yield* Stream.runForEachArray(
      requests.stream(query as never, { ...fromLocalReplica, limit: 1000 }),
      (page) => apply(page.map(({ document, rev }) => ({ request: document, rev, hasLeft: false })))
    )
    return start
  })

  return Effect.gen(function* () {
    const target = yield* version
    if (saved?.version === target) return
    let position = saved?.position ?? (yield* load)
    // After a failure, such as `ResumeExpired`, the retry or the next call loads everything again.
    saved = undefined
    while (true) {
      const { events, token } = yield* poll({ collection, filter: query.filter, after: position })
      position = token
      if (events.length === 0) break
      yield* apply(
        events.map(({ after, before, kind, version: rev }) => ({
          request: (kind === "left" ? before : after) as Request,
          rev,
          hasLeft: kind === "left"
        }))
      )
      if (events.at(-1)!.version > target) break
    }
    saved = { position, version: target }
  }).pipe(
    Effect.retry({ while: ({ _tag }) => _tag === "ResumeExpired" }),
    retryTransient,
    Semaphore.makeUnsafe(1).withPermits(1)
  )
})

/** Fibers that wait for something with an id. */
export class Waiters {
  readonly #waiting = new Map<string, Set<() => void>>()

  /** Waits for the next `wake`, unless `isDone`. */
  wait(id: string, isDone: () => boolean): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (isDone()) return resume(Effect.void)
      const waiter = () => resume(Effect.void)
      const waiters = this.#waiting.get(id) ?? new Set()
      this.#waiting.set(id, waiters.add(waiter))
      return Effect.sync(() => {
        if (waiters.delete(waiter) && waiters.size === 0 && this.#waiting.get(id) === waiters)
          this.#waiting.delete(id)
      })
    })
  }

  get ids(): Array<string> {
    return Array.from(this.#waiting.keys())
  }

  /** The fibers run before this returns. */
  wake(id: string): void {
    const waiters = this.#waiting.get(id)
    this.#waiting.delete(id)
    for (const waiter of waiters ?? []) waiter()
  }
}
