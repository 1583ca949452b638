/** What an upgrade makes of one stored document. */
import { assert, describe, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as DocumentCodec from "@distri/database/collection/schema/documentCodec"
import { findUnstableDefaults } from "@distri/database/collection/upgrades/determinism"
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

const { DateFromString: Day, StringFromUriComponent: Uri } = Schema
const Cents = Int.pipe(
  Schema.decodeTo(
    Finite,
    SchemaTransformation.transform({ decode: (n) => n / 100, encode: (n) => Math.round(n * 100) })
  )
)
const [day, uri] = ["1970-01-01T00:00:00.000Z", "a%252Fb"]
const same = (value: unknown) => value
const Links = List(Struct({ uri: Uri, day: Schema.optionalKey(Day) }))
const links = [
  { uri, note: "undeclared" },
  { uri: "%25", day }
]

it.effect.each<[string, Schema.Top, unknown, (old: any) => unknown, Schema.Top, unknown]>([
  ["a date", Day, day, same, Day, day],
  ["a string", Uri, uri, same, Uri, uri],
  ["a number", Cents, 100, same, Cents, 100],
  ["a reordered list", Links, links, (old) => old.toReversed(), Links, links.toReversed()],
  ["a value that the upgrade encodes", Uri, uri, encodeURIComponent, Uri, uri],
  ["a constant that equals the input", Cents, 100, () => 1, Cents, 1],
  ["a field that loses its encoding", Uri, uri, same, Text, "a%2Fb"],
  ["a field that gets an encoding", Text, uri, same, Uri, uri]
])("[DB75] the stored form of %s", ([, before, old, convert, after, expected]) =>
  Effect.gen(function* () {
    const parts = [
      doc({ old: before }),
      (each: any) => ({ now: convert(each.old) }),
      doc({ now: after })
    ]
    assert.deepStrictEqual<unknown>((yield* upgraded(parts, { old }))["now"], expected)
  })
)

const withToken = (make: (name: string) => unknown): Parts => [
  doc({ name: Text }),
  ({ name }) => ({ name, token: String(make(name)) }),
  doc({ name: Text, token: Text })
]

/* oxlint-disable eslint/no-restricted-globals, eslint/no-restricted-properties -- the mistakes under test */
it.effect(
  "[DB76] an upgrade with a random value is refused, or fails the document that shows it",
  () =>
    Effect.gen(function* () {
      const message = /upgrades\[0\] of "items" is not deterministic: "token"/
      assert.throws(
        () => define(...withToken(() => Date.now() + crypto.randomUUID())),
        TypeError,
        message
      )
      const rarely = withToken((name) =>
        name === "a rare name" ? crypto.randomUUID() : new Date(0)
      )
      const now = vi.spyOn(Date, "now").mockReturnValue(0)
      yield* Effect.addFinalizer(() => Effect.sync(() => now.mockRestore()))
      assert.match((yield* Effect.flip(upgraded(rarely, { name: "a rare name" }))).issue, message)
    })
)

it.each([() => Date.now(), () => new Date().getFullYear()])(
  "[DB76] an upgrade with %s is refused",
  (make) => {
    const before = Date
    assert.throws(() => define(...withToken(make)), TypeError, /is not deterministic: "token"/)
    assert.strictEqual(Date, before)
  }
)

it("[DB76] a default that is random or reads the clock is found", () => {
  const [fixed, random, clock] = [() => 1, Math.random, () => Date.now()].map((make) =>
    Finite.pipe(Schema.withDecodingDefaultKey(Effect.sync(make)))
  )
  const document = doc({ fixed: fixed!, random: random!, clock: clock! })
  assert.deepEqual(findUnstableDefaults({ document } as never), ["random", "clock"])
})
