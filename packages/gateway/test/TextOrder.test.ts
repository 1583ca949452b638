import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as Rules from "../src/collections/rules.ts"

it.effect("[DB64] a request that orders by a number in text is the caller's mistake", () =>
  Effect.gen(function* () {
    const document = Schema.Struct({ _id: Schema.String, cents: Schema.BigIntFromString })
    const { checkRead, checkWrite } = Rules.of(Collection.make("wallets", { document }))
    yield* checkRead({ filter: { cents: "9" } })
    for (const check of [
      checkRead({ sort: [["cents", 1]] }),
      checkWrite({ if: { cents: { $gte: "100" } } })
    ] as Array<Effect.Effect<void, object>>)
      assert.deepInclude(yield* Effect.flip(check), { _tag: "FilterError", path: "cents" })
  })
)
