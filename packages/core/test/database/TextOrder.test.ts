import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import { Collection, db } from "../../src/index.ts"
import { simulated } from "../../../harness/simulated.ts"
import { writer } from "./nodes.ts"

const { Array: List, Int, optionalKey, Struct } = Schema

simulated("[DB64] a program that orders by a number in text is warned, once for each field", () => {
  const warned: Array<string> = []
  const logger = Logger.make(({ message }) => {
    warned.push(...(String(message).match(/(?<=^")[\w.]+(?=" of "items" is a number)/) ?? []))
  })
  return Effect.gen(function* () {
    const big = Schema.BigIntFromString
    const a = optionalKey(Struct({ list: List(Schema.NumberFromString) }))
    const definition = Collection.make("items", {
      document: Struct({
        _id: Schema.String,
        a,
        b: big,
        c: Schema.BigDecimalFromString,
        d: big,
        e: big,
        f: big,
        n: Int
      }) as Schema.Codec<any, any>
    })
    const { documents, transaction } = (yield* writer()).database
    const items: Collection.Client<any, unknown> = Collection.over(documents, definition)
    yield* items.create
    yield* items.read({ filter: { f: "1", n: { $gt: 1 } }, sort: [["n", 1]] })
    yield* items.count({ $or: [{ "a.list": { $gte: "9" } }] })
    for (const order of [1, -1] as const)
      yield* items.read({
        sort: [
          ["n", 1],
          ["b", order]
        ]
      })
    yield* items.aggregate({ fields: { most: { $max: "c" } } })
    yield* transaction((tx) => tx.collection(definition).find({ sort: [["d", 1]] }))
    db(definition).update("x", { max: { e: "1" } } as never)
    assert.deepStrictEqual(warned, ["a.list", "b", "c", "d", "e"])
  }).pipe(Effect.provide(Logger.layer([logger])))
})
