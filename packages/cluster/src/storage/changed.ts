/** Lets a background task sleep until its collections change, so that an idle cloud does nothing (WF55). */
import { Database } from "@distri/database/node/Database"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

/**
 * Returns a latch that is open at first, and opens with each change of a collection that passes `test`. That is
 * before the change can be read, so the task sleeps a moment after it wakes. Then it closes the latch, and reads.
 */
export const makeChanged = (test: (collection: string) => boolean) =>
  Effect.map(Database, ({ host }) => {
    const changed = Latch.makeUnsafe(true)
    host!.onChanges({
      push: (_, changes) => {
        if (!changed.isOpen() && changes.some(({ collection }) => test(collection)))
          changed.openUnsafe()
      },
      reset: () => void changed.openUnsafe()
    })
    return changed
  })

/** Like `makeChanged` for one collection, but the latch opens only once the change can be read. */
export const makeReadable = Effect.fnUntraced(function* (collection: string) {
  const changed = yield* makeChanged((name) => name === collection)
  const readable = Latch.makeUnsafe(true)
  const { host } = yield* Database
  host!.onState(() => void (changed.closeUnsafe() && readable.openUnsafe()))
  return readable
})
