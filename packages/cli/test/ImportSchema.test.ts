/** Imports into collections whose schema a node has. */
import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { long } from "../../harness/tags.ts"
import { startNode } from "./inProcess.ts"

const _id = Schema.String
const { optionalKey: maybe } = Schema

type Tree = {
  readonly at: Date
  readonly below: ReadonlyArray<Tree>
}
const Tree: Schema.Codec<Tree> = Schema.Struct({
  at: Schema.Date,
  below: Schema.Array(Schema.suspend(() => Tree))
})

class Person extends Schema.Class<Person>("Person")({
  _id,
  firstName: maybe(Schema.String),
  zip: maybe(Schema.String),
  age: Schema.optional(Schema.Int),
  isPaid: maybe(Schema.Boolean),
  status: maybe(Schema.Literals(["open", "closed"])),
  joined: maybe(Schema.Date),
  iso: maybe(Schema.DateTimeUtcFromString),
  millis: maybe(Schema.DateFromMillis),
  amount: maybe(Schema.NumberFromString),
  big: maybe(Schema.BigIntFromString),
  codes: maybe(Schema.Record(Schema.String, Schema.String)),
  tree: maybe(Tree),
  address: maybe(Schema.Struct({ city: Schema.String, floor: Schema.NullOr(Schema.Int) })),
  pay: maybe(
    Schema.Union([
      Schema.Struct({ by: Schema.Literal("card"), note: Schema.String }),
      Schema.Struct({ by: Schema.Literal("cash"), sum: Schema.BigDecimalFromString })
    ])
  )
}) {}

const People = Collection.make("people", { document: Person })

const Notes = Collection.make("notes", {
  document: Schema.Struct({ _id, fullText: Schema.String, price: Schema.Int }),
  upgrades: [
    Collection.upgrade(
      Schema.Struct({ _id, full_text: Schema.String, price: Schema.String }),
      (old) => ({ fullText: old.full_text, price: Number(old.price) * 100 })
    )
  ]
})

const Logins = Object.assign(
  Collection.make("logins", {
    document: Schema.Struct({
      _id,
      email: Schema.String,
      person: maybe(_id),
      credits: Schema.Int.pipe(Schema.withConstructorDefault(Effect.succeed(10)))
    }),
    references: { person: { to: People } }
  }),
  { lookupSpellings: { email: (text: string) => text.toLowerCase() } }
)

const start = startNode({ collections: [People, Notes, Logins] })

const iso = "2026-01-31T00:00:00.000Z"
const [at, millis] = [{ $date: iso }, Date.parse(iso)]

const readable: ReadonlyArray<readonly [input: string, document: object, flags?: string]> = [
  [
    "First Name,ZIP,age,is_paid,Status\n1.10,12345,007,yes,Open",
    { firstName: "1.10", zip: "12345", age: 7, isPaid: true, status: "open" }
  ],
  [
    "joined;iso;millis;amount;big\n31.01.2026;31.01.2026;31.01.2026;1,5;12",
    { joined: at, iso, millis, amount: "1.5", big: "12" }
  ],
  ["Address City,address.Floor\nRome,", { address: { city: "Rome", floor: null } }],
  ["age,zip,address.city,address.floor,Codes.A\n1,,,,2", { age: 1, codes: { A: "2" } }],
  ["age,pay.by,pay.note,pay.sum\n1,card,,", { age: 1, pay: { by: "card", note: "" } }],
  ["People\nzip,firstName\n1,Ada", { zip: "1", firstName: "Ada" }],
  ["Age\n007", { _id: "007", age: 7 }, " --id Age"],
  ["zip,age\n1,old", { zip: "1", age: "old" }, " --unchecked"],
  [
    `{"first_name":"a","zip":12345,"age":null,"isPaid":0,"millis":"${iso}"}`,
    { firstName: "a", zip: "12345", isPaid: false, millis }
  ],
  [
    `{"tree":{"at":"${iso}","below":[{"At":"2026-01-31","below":[]}]}}`,
    { tree: { at, below: [{ at, below: [] }] } }
  ]
]

long(it.live)("[CM19] [CM20] names and types come from the schema", () =>
  Effect.gen(function* () {
    const { json, succeed } = yield* start
    for (const [stdin, document, flags = ""] of readable)
      assert.deepStrictEqual(yield* json(`db import people --dry-run${flags}`, { stdin }), [
        document
      ])
    const { stderr } = yield* succeed("db import people", { stdin: "_id,ZIP,colour\na,1,red" })
    assert.include(stderr, '"ZIP" as zip (string)')
    assert.include(stderr, 'line 2: the schema has no field "colour"')
    assert.deepStrictEqual(yield* json("db get people a"), [{ _id: "a", zip: "1", colour: "red" }])
  })
)

long(it.live)("[CM19] [CM20] an error has the line and the cause", () =>
  Effect.gen(function* () {
    const { error } = yield* start
    for (const [stdin, says] of [
      ["Age\n1\n2\nold", `line 4, column "Age": "old" does not match the column's type, number`],
      ["age\n1\n2.5", "line 3 does not match"],
      ["pay.by,pay.sum\ncash,1\ncash,", 'line 3: the cell for "pay.sum" is empty'],
      ["fristName\nAda", 'no field "fristName"; did you mean "firstName"?'],
      ["iso\n01/02/2026", "is ambiguous; add --date-order"],
      ['{}\n{"iso":"01/02/2026"}', 'line 2: iso: "01/02/2026" is an ambiguous'],
      ['{"amount":"1,5"}', 'amount: "1,5" is not a number'],
      ['{"Zip":"1","ZIP":"2"}', 'both stand for "zip"']
    ] as const)
      assert.include(yield* error("db import people --dry-run", { stdin }), says)
  })
)

long(it.live)("[CM4] [CM19] a document of an earlier schema is left to its upgrade", () =>
  Effect.gen(function* () {
    const { json } = yield* start
    const documents = [
      { _id: "a", full_text: "x", price: "2" },
      { _id: "b", fullText: "", price: 2 }
    ]
    for (const stdin of [
      JSON.stringify(documents),
      '_id,full_text,fullText,price.json()\na,x,,"""2"""\nb,,,2'
    ])
      assert.deepStrictEqual(yield* json("db import notes --dry-run", { stdin }), documents)
  })
)

long(it.live)("[CM20] [AC46] a dry run refuses and accepts what the import does", () =>
  Effect.gen(function* () {
    const { error, json, succeed } = yield* start
    for (const command of ["db import logins --dry-run", "db import logins"]) {
      assert.match(yield* error(command, { stdin: "email\na\nB" }), /line 3.*write "b"/)
      assert.match(yield* error(command, { stdin: "email,person\na,nobody" }), /line 2.*nobody/)
      yield* succeed(command, { stdin: "_id,email,credits\nx,a," })
    }
    assert.deepStrictEqual(yield* json("db get logins x"), [{ _id: "x", email: "a", credits: 10 }])
  })
)

it.live("[CM2] an internal collection is not called missing", () =>
  Effect.gen(function* () {
    const { error } = yield* startNode()
    assert.include(yield* error("db find distri--cluster-jobs"), "are internal")
  })
)
