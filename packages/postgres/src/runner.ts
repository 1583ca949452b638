/**
 * Runs the reads of a node within its memory (PG70). A read that finds no room drops all that it has loaded, waits for
 * its turn, and begins again. So no read waits while it holds memory.
 *
 * What handlers have read has a budget of its own, because a handler may wait for anything, even for another read.
 */
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { Overloaded } from "@distri/rpc/request/RpcError"
import { isPaused, type Work } from "@distri/store/Work"
import * as Effect from "effect/Effect"
import { Budget, Share, smallBytes } from "./budget.ts"
import type { Loader } from "./loader.ts"
import { bytesOf } from "./requests.ts"
import { noRoom, Run, type SlotReads } from "./run.ts"
import type { Limits } from "./table.ts"

export interface Runner extends Required<Pick<ExternalDocuments, "memory" | "prefetch" | "run">> {
  /** Like `run`, but begins at once, and returns an `Exit` if the cache has all that it needs. */
  readonly inSlot: (slot: SlotReads) => ExternalDocuments["run"]
}
type Reading<A> = Effect.Effect<A, Unavailable | Overloaded>

const overloaded = Effect.fail(new Overloaded({ reason: "memory", retryAfterMs: 1000 }))

export const make = (loader: Loader, { sharedBytes, turnWaitMs }: Limits): Runner => {
  const [ofReads, ofHandlers] = [new Budget(sharedBytes), new Budget(sharedBytes)]
  const inTime = Effect.timeoutOrElse({ duration: turnWaitMs, orElse: () => overloaded })

  const attempt = <A>(begin: () => Work<A>, share: Share, run = new Run()): Reading<A> => {
    const { slot } = run
    run.holding = share
    return Effect.catchEager(run.finish(begin, loader.load), (error) =>
      error === noRoom
        ? Effect.flatMap(inTime(share.awaitTurn()), () =>
            attempt(begin, share, new Run(false, slot))
          )
        : Effect.fail(error)
    )
  }
  const finish = <A>(begin: () => Work<A>, takeRun?: () => Run | undefined) => {
    const share = new Share(ofReads)
    return Effect.ensuring(
      Effect.suspend(() => attempt(begin, share, takeRun?.())),
      Effect.sync(() => share.release())
    )
  }

  return {
    run: (begin) => Effect.suspend(() => finish(begin)),
    inSlot: (slot) => {
      let run = new Run(false, slot)
      return <A>(begin: () => Work<A>) => {
        const work = run.step(begin)
        if (run.isClean && !isPaused(work)) return Effect.succeed(work as A)
        run = new Run(false, slot)
        return Effect.suspend(() => finish(begin, () => new Run(false, slot)))
      }
    },
    prefetch: (likely) => {
      const ahead = new Ahead()
      const loaded = ahead.load(loader, likely)
      return (begin) => Effect.flatMap(loaded, () => finish(begin, () => ahead.take()))
    },
    memory: { hold: () => new Share(ofHandlers), isShort: () => ofReads.waiting.size > 0 }
  }
}

/** A run whose read has not begun, and perhaps never will. No budget counts it, so the collector may take a large one. */
class Ahead {
  #run: Run | WeakRef<Run> | undefined

  load(loader: Loader, likely: () => unknown): Effect.Effect<void> {
    const run = (this.#run = new Run())
    run.step(likely)
    const wanted = run.takeWanted()
    return loader.start(wanted, () => {
      if (bytesOf(wanted) > smallBytes / 4) this.#run = new WeakRef(run)
    })
  }

  take(): Run | undefined {
    const run = this.#run
    this.#run = undefined
    return run instanceof WeakRef ? run.deref() : run
  }
}
