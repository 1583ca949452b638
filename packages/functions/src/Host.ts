/** What the files of this folder use of their node. */
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type { SingleOperation } from "@distri/store/command/Command"
import type { Database } from "@distri/database/node/Database"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"

export type Host = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (node: string) {
  const { documents, host } = yield* RawDatabase
  const random = yield* SecureRandom.SecureRandom
  const clock = yield* Clock.Clock
  const context = yield* Effect.context<Database>()
  const runSync = Effect.runSyncWith(context)
  let prefix: string | undefined
  let count = 0
  /** The ids of one process sort in the order in which it has made them (EV2). */
  const newId = () =>
    `${(prefix ??= runSync(random.ulid))}-${(++count).toString(36).padStart(10, "0")}`
  return {
    ...host!,
    node,
    /** Has the handlers that the node was given. */
    context,
    documents,
    random,
    newId,
    nowMs: () => Math.floor(clock.currentTimeMillisUnsafe()),
    elapsedMs: () => monotonicMsOf(clock),
    /** For an operation that is safe to apply twice. It needs no key, and works in a full database. */
    write: (operation: SingleOperation, timeoutMs = 5000) =>
      Effect.suspend(() =>
        host!.commit({
          operation: { _tag: "Batch", operations: [operation] },
          sender: { _tag: "System" },
          id: newId(),
          grows: false,
          timeoutMs
        })
      )
  }
})
