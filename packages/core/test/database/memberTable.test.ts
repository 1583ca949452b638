import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { anyone } from "@distri/database/caller/gated"
import { derive, type Table } from "@distri/database/caller/memberTable"
import { Database } from "@distri/database/node/Database"
import { type Decisions, publicDatabase } from "@distri/database/node/gatedDatabase"
import { RawDatabase, rawOf, UncopiedDatabase } from "@distri/database/node/RawDatabase"
import type { Documents } from "@distri/database/protocol/Documents"
import type { FullClient } from "../../src/client/protocol/ClientMembers.ts"

type Service = Database["Service"]
type Grown<S> = S & { readonly dump?: () => string }

it("[AC13] a new member, even an optional one, does not compile without a decision", () => {
  const client = {} as Table<FullClient>
  derive({} as Grown<FullClient>, { ...client, dump: anyone })
  // @ts-expect-error `dump` has no row.
  derive({} as Grown<FullClient>, client)

  const documents = {} as Table<Documents>
  derive({} as Grown<Documents>, { ...documents, dump: anyone })
  // @ts-expect-error `dump` has no row.
  derive({} as Grown<Documents>, documents)

  const database = {} as Decisions<Service>
  const tables: ReadonlyArray<Decisions<Grown<Service>>> = [
    { ...database, dump: { access: anyone, copy: anyone } },
    // @ts-expect-error `dump` has no row.
    database,
    // @ts-expect-error Its row does not decide the access.
    { ...database, dump: { copy: anyone } }
  ]
  assert.isDefined(tables)
})

it("[AC13] a derived object has the members that exist and have a row, and the symbols", () => {
  const hook = Symbol("hook")
  const source = { known: 1, undeclared: 2, [hook]: 3 }
  const derived = derive<{ known: number; absent?: number }>(source, {
    known: (n) => n + 1,
    absent: () => 0
  })
  assert.deepStrictEqual(Reflect.ownKeys(derived), ["known", hook])
  assert.strictEqual(derived.known, 2)
})

it.effect("[AC13] internals skip the gate of a node's Database, but not a program's wrapper", () =>
  Effect.gen(function* () {
    const source = { host: { gate: { isGuarding: true } } } as Service
    const database = publicDatabase(source)
    assert.notInclude([database, source], rawOf(database))
    for (const each of [database, rawOf(database)])
      assert.strictEqual(yield* Effect.provideService(UncopiedDatabase, Database, each), source)

    const wrapper = { ...database }
    for (const internal of [RawDatabase, UncopiedDatabase])
      assert.strictEqual(yield* Effect.provideService(internal, Database, wrapper), wrapper)
  })
)
