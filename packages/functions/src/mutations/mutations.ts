/** What the mutations of one node share. `runMutation.ts` serves each of them. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { Keyring } from "../Keyring.ts"
import * as HotKeys from "./hotKeys.ts"
import { CacheMisses } from "./pure/CacheMisses.ts"
import * as SharedCommits from "./sharedCommits.ts"
import { RawDatabase } from "@distri/database/node/RawDatabase"

export class Mutations extends Context.Service<Mutations>()("@distri/core/functions/Mutations", {
  make: Effect.fnUntraced(function* (kind?: HotKeys.Kind) {
    const database = yield* RawDatabase
    const host = database.host!
    const random = yield* SecureRandom.SecureRandom
    const clock = yield* Clock.Clock
    const prefix = yield* random.ulid
    let count = 0
    const newId = () => `${prefix}/${++count}`
    const nowMs = () => monotonicMsOf(clock)
    const hotKeys = yield* HotKeys.make(host, nowMs, newId, kind)
    // For work that several calls wait for. The caller of any one of them may give up.
    const fork = yield* FiberSet.makeRuntime()
    const sharing = SharedCommits.make({ host, clock, nowMs, newId, hotKeys, fork })
    const keyring = yield* Keyring
    const { documents } = database
    return {
      documents,
      host,
      random,
      clock,
      nowMs,
      newId,
      hotKeys,
      fork,
      sharing,
      /** The services whose handler has paused itself in its last run. They would lose their slots again. */
      pausing: new Set<object>(),
      cacheMisses: new CacheMisses(),
      keyring
    }
  })
}) {}
