/**
 * Runs the steps of the adapter on a node's database. A write or a transaction is one mutation (AC22).
 *
 * The body of a transaction is made of promises, and only the fiber of a mutation may use its `db`. So the body
 * queues its steps for that fiber. After a conflict it runs again; better-auth keeps its mails and `after` hooks
 * until the commit.
 */
import { Database } from "@distri/database/node/Database"
import { rawOf } from "@distri/database/node/RawDatabase"
import type { Documents, Found } from "@distri/database/protocol/Documents"
import { DbRead } from "@distri/functions/DbRead"
import type { DbWrite } from "@distri/functions/DbWrite"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import { asSystem } from "@distri/functions/System"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { AsyncLocalStorage } from "node:async_hooks"
import { noteFault, outside } from "./promises.ts"
import { forBetterAuth } from "./refusals.ts"
import { pageSize, ReadPage } from "./search.ts"

type Step<A> = Effect.Effect<A, unknown, DbRead | DbWrite>

export interface Store {
  readonly read: <A>(step: Step<A>) => Promise<A>
  readonly write: <A>(step: Step<A>) => Promise<A>
  readonly transaction: <A>(body: (store: Store) => Promise<A>) => Promise<A>
}

/** What the steps of a run get once it has ended, as when it has met a conflict early. */
export class RunEnded extends Error {
  override readonly message = "this run of the transaction has ended"
}

export const make = Effect.gen(function* () {
  const mutate = yield* LocalMutations.make
  const { documents } = rawOf(yield* Database)
  const reads = Context.make(DbRead, readerOf(documents)).pipe(
    Context.add(ReadPage, ({ definition: { collection } }, filter, cursor) =>
      documents.read({ collection, filter, sort: [["_id", 1]] }, { cursor, limit: pageSize })
    )
  )
  const runPromise = yield* FiberSet.makeRuntimePromise()
  const run = <A>(step: Step<A>) =>
    outside(() => runPromise(step as Effect.Effect<A>)).catch((error) => {
      noteFault(error)
      throw forBetterAuth(error)
    })

  /** The outcome stays in memory, since it may have a token. So does a defect, which is therefore made an error. */
  const write = <A>(step: Step<A>) => {
    const block = Effect.catchCause(step, (cause) =>
      Cause.hasInterrupts(cause) ? Effect.interrupt : Effect.fail(cause)
    )
    return run(
      Effect.flatMap(mutate("better-auth", asSystem(block)), (ended) =>
        Result.isSuccess(ended) ? Effect.succeed(ended.success) : Effect.failCause(ended.failure)
      )
    )
  }
  const store: Store = {
    read: (step) => run(Effect.provideContext(step, reads)),
    write,
    transaction: (body) => write(serve(AsyncLocalStorage.bind(body)))
  }
  return store
})

/** One run of `body`. */
const serve = <A>(body: (store: Store) => Promise<A>): Step<A> =>
  Effect.suspend(() => {
    const queue: Array<{
      step: Step<any>
      resolve(value: any): void
      reject(error: unknown): void
    }> = []
    const changed = Latch.makeUnsafe()
    const wake = () => outside(() => changed.openUnsafe())
    let result: Exit.Exit<A, unknown> | undefined
    const end = (exit: Exit.Exit<A, unknown>) => {
      result ??= exit
      for (const { reject } of queue.splice(0)) reject(new RunEnded())
      wake()
    }
    const offer: Store["write"] = (step) =>
      new Promise((resolve, reject) => {
        if (result !== undefined) return reject(new RunEnded())
        queue.push({ step, resolve, reject })
        wake()
      })
    const inner: Store = { read: offer, write: offer, transaction: (nested) => nested(inner) }
    body(inner).then(Exit.succeed, Exit.fail).then(end)

    return Effect.gen(function* () {
      for (;;) {
        if (result !== undefined) return yield* result
        if (queue.length === 0) {
          changed.closeUnsafe()
          yield* changed.await
          continue
        }
        const exit = yield* Effect.exit(queue[0]!.step)
        if (Exit.isSuccess(exit)) queue.shift()?.resolve(exit.value)
        // A write of a duplicate has changed nothing, so the body may go on. Any other step may be half done.
        else if (isDuplicate(Cause.squash(exit.cause)))
          queue.shift()?.reject(forBetterAuth(Cause.squash(exit.cause)))
        else return yield* exit
      }
    }).pipe(Effect.onExit((exit) => Effect.sync(() => end(exit))))
  })

const isDuplicate = Predicate.isTagged("DuplicateKey")

/** The two reads of the adapter, linearizable, and without an entry in the log. */
const readerOf = (documents: Documents) => {
  type Reads = DbRead["Service"]
  const find = Effect.fnUntraced(function* (...[, read]: Parameters<Reads["find"]>) {
    const { limit = Infinity, skip, ...query } = read
    const found: Array<Found> = []
    let cursor: string | undefined
    do {
      const page = yield* documents.read(query, { skip, cursor, limit: limit - found.length })
      found.push(...page.found)
      cursor = page.next
    } while (cursor !== undefined && found.length < limit)
    return found
  })
  const count: Reads["count"] = (_, { collection, filter }) =>
    Effect.orDie(documents.count(collection, filter))
  return { find, count } as unknown as Reads
}
