/** What an upgrade makes of one stored document. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as DocumentCodec from "../../src/database/collection/internal/documentCodec.ts"
import { define, doc, type Parts } from "./releases.ts"

const { Array: List, Finite, Int, String: Text, Struct } = Schema

const upgraded = (parts: Parts, stored: object) =>
  DocumentCodec.make(define(...parts)).upgrade({
    document: { _id: "x", ...stored },
    rev: 1
  } as never)

it.effect("[DB61] a document fails if it shows an ambiguity that no generated one has", () =>
  Effect.gen(function* () {
    const decimal = new Set(["EUR"])
    const parts: Parts = [
      doc({ currency: Text, price: Finite }),
      (old) => ({ ...old, price: Math.round(old.price * (decimal.has(old.currency) ? 100 : 1)) }),
      doc({ currency: Text, price: Int })
    ]
    const { issue } = yield* Effect.flip(upgraded(parts, { currency: "EUR", price: 20.5 }))
    assert.match(issue, /cannot tell .* changes its "price".* version: Schema.tag/)
    assert.strictEqual((yield* upgraded(parts, { currency: "JPY", price: 20.5 }))["price"], 21)
  })
)

const next = (item: { n: number }) => ({ ...item, n: item.n + 1 })
const anew = ({ n }: { n: number }) => ({ n })
const versioned = (convert: (old: object) => object) => (old: object) => ({
  ...convert(old),
  version: 2
})

describe("[DB67] fields that an upgrade's schema lacks stay", () => {
  const [a, b, c] = [{ n: 1, note: "a" }, { n: 2 }, { n: 3, note: "c" }]
  const stored = { at: a, list: [a, b, c] }
  const earlier = doc({ at: Struct({ n: Int }), list: List(Struct({ n: Int })) })
  const cases: Array<[string, (old: any) => object, object]> = [
    ["in a spread", ({ at }) => ({ at: next(at) }), { at: next(a) }],
    ["in a new object", ({ at }) => ({ at: { m: at.n } }), { at: { m: 1, note: "a" } }],
    ["in a moved object", ({ at }) => ({ to: at }), { to: a }],
    ["unless they are removed", () => ({ at: { note: undefined } }), { at: {} }],
    [
      "in changed and reordered items",
      ({ list }) => ({ list: list.map(next).toReversed() }),
      { list: [c, b, a].map(next) }
    ],
    [
      "in new items",
      ({ list }) => ({ list: list.map(next).map(anew) }),
      { list: [a, b, c].map(next) }
    ],
    [
      "in new items of a shorter list",
      ({ list }) => ({ list: list.slice(1).toReversed().map(anew) }),
      { list: [c, b] }
    ]
  ]
  for (const [title, convert, expected] of cases)
    it.effect(title, () =>
      Effect.gen(function* () {
        const parts = [earlier, versioned(convert), doc({ version: Schema.tag(2) })]
        const document: object = yield* upgraded(parts, stored)
        assert.deepStrictEqual(document, { _id: "x", version: 2, ...expected })
      })
    )
})
