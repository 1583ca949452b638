/** The call of the new client that needs language 3 of the log: an index on a large collection. */
import { Client, Collection } from "@distri/core"
import { Effect, Schema } from "effect"
import { namesOlderNodes } from "./language2.ts"
import { wrong } from "./load.ts"

const document = Schema.Struct({ _id: Schema.String, code: Schema.Int })
/** One more than language 2 can index. */
const size = 100_001

class Large extends Collection.make("large", { document }) {}
class Indexed extends Collection.make("large", {
  document,
  indexes: [{ name: "code", keys: ["code"] }]
}) {}

export const make = Effect.fnUntraced(function* (timeout: number) {
  const { collection } = yield* Client
  const [large, indexed] = [collection(Large), collection(Indexed)]
  const codes = Array.from({ length: size }, (_, code) => ({ _id: `${code}`, code }))
  yield* Effect.andThen(large.create, large.addAll(codes, { timeout }))

  const tryNewWrites = Effect.fnUntraced(function* (older: ReadonlyArray<string>) {
    yield* namesOlderNodes(indexed.alter, older)
    const { index } = yield* indexed.explain({ filter: { code: 7 } }, { timeout })
    if ((index === "code") !== (older.length === 0))
      yield* wrong(`the older nodes are [${older}], and a query uses the index ${index}`)
  })
  return { kinds: [], tryNewWrites }
})
