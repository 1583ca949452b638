/** Which definitions with upgrades `Collection.make` refuses. */
import { assert, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { adding, define, doc, name, orFree, type Parts, role, toCents } from "./releases.ts"

const { Finite, Int, optionalKey, String: Text } = Schema

const kinds = [
  Text,
  Schema.Number,
  Schema.Unknown,
  Schema.Date,
  Schema.Json,
  Schema.Uint8Array,
  Schema.DateTimeUtcFromDate,
  Schema.BigIntFromString,
  Text.check(Schema.isPattern(/^\w+@\w+$/)),
  Schema.optional(Text),
  Schema.OptionFromNullOr(Int)
]
const many = Object.fromEntries([...kinds, ...kinds].map((kind, at) => [`f${at}`, kind]))
const sku = Text.check(Schema.makeFilter((text) => text.startsWith("sku-")))
const opaque = Schema.declare((value): value is {} => value instanceof Object)
const roles = Schema.Literals(["owner", "admin", "member"])
const priced = doc({ price: Finite })
it.each<[string, Parts]>([
  ["another meaning", [priced, toCents, priced]],
  ["another meaning and a narrower type", [priced, toCents, doc({ price: Int })]],
  [
    "another meaning among many fields",
    [
      Schema.toEncoded(doc({ ...many, price: Finite })),
      (old) => ({ ...old, ...toCents(old) }),
      doc({ ...many, price: Int })
    ]
  ],
  [
    "another meaning beside fields that cannot be generated",
    [
      doc({ sku, opaque, price: Finite }),
      (old) => ({ ...old, ...toCents(old) }),
      doc({ sku, opaque, price: Int })
    ]
  ],
  [
    "a text that becomes another literal",
    [
      doc({ role: Text }),
      (old) => ({ role: old.role === "admin" ? "owner" : "member" }),
      doc({ role: roles })
    ]
  ],
  [
    "another meaning for one text",
    [
      doc({ currency: Text, price: Finite }),
      (old) => ({
        ...old,
        price: Math.round(old.currency === "EUR" ? old.price * 100 : old.price)
      }),
      doc({ currency: Text, price: Int })
    ]
  ],
  ["another meaning, of a part of the fields", [priced, toCents, doc({ name, price: Int })]],
  [
    "another meaning, two releases ago",
    [priced, toCents, priced, adding({ name: "" }), doc({ name, price: Int })]
  ],
  [
    "a renamed optional field",
    [
      doc({ tel: optionalKey(Text) }),
      ({ tel }) => ({ phone: tel }),
      doc({ phone: optionalKey(Text) })
    ]
  ],
  [
    "a value for an optional field",
    [doc({}), adding({ plan: "a" }), doc({ plan: optionalKey(Text) })]
  ],
  ["another value than the default", [doc({}), adding({ plan: "legacy" }), doc({ plan: orFree })]],
  [
    "one changed value",
    [doc({ name }), (old) => (old.name === "todo" ? { name: "open" } : old), doc({ name })]
  ],
  [
    "an upgrade that takes few values",
    [doc({ name }), (old) => ({ name: new URL(old.name).host }), doc({ name, n: optionalKey(Int) })]
  ]
])("[DB61] a definition is refused for %s", (_, parts) => {
  assert.throws(() => define(...parts), TypeError, /"items" cannot tell .* version: Schema.tag/)
})

it.each<[string, Parts]>([
  [
    "an added field among many",
    [Schema.toEncoded(doc(many)), adding({ role: "member" }), doc({ ...many, role })]
  ],
  [
    "a renamed field beside ones that cannot be generated",
    [
      doc({ sku, opaque, price: Finite }),
      ({ price, ...old }) => ({ ...old, cents: price }),
      doc({ sku, opaque, cents: Int })
    ]
  ],
  ["the default's value", [doc({}), adding({ plan: "free" }), doc({ plan: orFree })]],
  [
    "texts that become literals",
    [
      doc({ role: Text }),
      (old) => ({ role: old.role === "boss" ? "owner" : "member" }),
      doc({ role: roles })
    ]
  ],
  [
    "a text that gets a format",
    [
      doc({ id: Text }),
      (old) => ({ id: `user-${old.id}` }),
      doc({ id: Text.check(Schema.isStartingWith("user-")) })
    ]
  ]
])("[DB61] a definition is accepted with %s", (_, parts) => {
  assert.doesNotThrow(() => define(...parts))
})

const bio = optionalKey(Text)
const renamed = (convert: (old: any) => object, shared: Schema.Struct.Fields = { bio }): Parts => [
  doc({ n: Text, ...shared }),
  convert,
  doc({ name, ...shared })
]
it.each<[string, Parts]>([
  ["bio", renamed(({ n }) => ({ name: n }))],
  ["bio", renamed((old) => ({ name: old.bio ?? old.n }))],
  ["bio", renamed(({ n, ...old }) => ({ name: n, sku: old.sku }), { bio, sku })],
  [
    "all.0.bio",
    renamed(({ all, n }) => ({ name: n, all: all.map(({ id }: any) => ({ id })) }), {
      all: Schema.Array(Schema.Struct({ id: Int, bio }))
    })
  ]
])("[DB67] a definition is refused if an upgrade forgets %s", (path, parts) => {
  assert.throws(() => define(...parts), TypeError, `loses "${path}"`)
})

it.each<(old: any) => object>([
  ({ n, ...rest }) => ({ ...rest, name: n }),
  ({ n }) => ({ name: n, bio: undefined }),
  (old) => ({ name: old.n, ...(old.bio?.length > 100 && { bio: old.bio }) })
])("[DB67] an upgrade may keep or remove an optional field: %#", (convert) => {
  assert.doesNotThrow(() => define(...renamed(convert)))
})
