/**
 * A client for web pages that may use the database. Unlike `LightClient`, it can do all that `Client` can, but
 * it loads the code for collections and transactions when they are first used.
 *
 * **Gotchas**
 *
 * A bundle that has the class `Client` has that code anyway. Loading waits for a promise, so the simulator
 * cannot run `database`.
 */
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Semaphore from "effect/Semaphore"
import type { Pin } from "@distri/rpc/calls/pin"
import type { InvalidAddress } from "@distri/rpc/transport/Address"
import type { Transport } from "@distri/rpc/transport/Transport"
import { CloudUnreachable } from "@distri/rpc/calls/CallError"
import { makePin } from "@distri/rpc/calls/Interceptor"
import * as Members from "./members.ts"
import type { DatabaseMembers, Internals, MakeOthers } from "./protocol/ClientMembers.ts"
import { makeOthers, type OtherMembers } from "./otherMembers.ts"

interface Loader {
  /** The members of `Client` that use the database. After a failure, the next use tries to load them again. */
  readonly database: Effect.Effect<DatabaseMembers, CloudUnreachable>
}

interface Pinning {
  /** Keeps an operation with its user while `database` loads (UI5). */
  readonly pin: Pin
}

/** @category services */
export class LazyClient extends Context.Service<
  LazyClient,
  Members.LightMembers & OtherMembers & Loader & Pinning
>()("@distri/core/client/LazyClient") {
  /** As `Client.layer`. */
  static readonly layer = (
    options: Members.Options
  ): Layer.Layer<LazyClient, InvalidAddress, Transport | SecureRandom.SecureRandom> =>
    Members.layer((make) => Layer.effect(LazyClient, make), options, makeRest)
}

const makeRest = Effect.fnUntraced(function* (internals: Internals) {
  return {
    ...(yield* makeLoader(internals)),
    ...(yield* makeOthers(internals)),
    pin: yield* makePin
  }
})

const load = Effect.tryPromise({
  try: () => import("./database/loadedDatabase.ts"),
  catch: (error) =>
    new CloudUnreachable({
      service: "the database",
      tried: [{ node: "this page", why: `could not load its code (${error}); reload the page` }]
    })
})

const makeLoader: MakeOthers<Loader> = (internals) =>
  Effect.map(Effect.context<Effect.Services<ReturnType<typeof makeLoader>>>(), (context) => {
    const once = Semaphore.makeUnsafe(1)
    let members: DatabaseMembers | undefined
    const build = Effect.gen(function* () {
      const { makeDatabase } = yield* load
      // In the client's context and scope, so that the members keep nothing of their first caller.
      return (members ??= yield* Effect.setContext(makeDatabase(internals), context))
    })
    return {
      database: Effect.suspend(() => (members ? Effect.succeed(members) : once.withPermit(build)))
    }
  })
