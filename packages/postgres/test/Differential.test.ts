/** The engine beside the embedded store. `pnpm check-postgres` runs the random rounds for longer. */
import { afterAll, assert, beforeAll, it } from "@effect/vitest"
import { dueMs } from "@distri/store/apply/expiry"
import type { Operation } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { skipOrFail } from "../../node/test/missingProgram.ts"
import type * as Engine from "../src/internal/engine.ts"
import { bySystem } from "./differential/Commands.ts"
import type { Reading } from "./differential/reads.ts"
import { openSchema, round } from "./differential/round.ts"
import { Tally, Twins } from "./differential/Twins.ts"
import * as Postgres from "./Postgres.ts"

const scope = Scope.makeUnsafe()
let url = ""

beforeAll(async () => {
  if (Postgres.installed !== undefined)
    ({ url } = await Effect.runPromise(Scope.provide(Postgres.start(), scope)))
})
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

const test = (name: string, body: () => Effect.fn.Return<void, unknown, Scope.Scope>) =>
  Postgres.installed === undefined
    ? it(name, (context) => skipOrFail(context, Postgres.notInstalled))
    : it.live(name, () => Effect.gen(body))

/** One node, whose writes and reads are compared with the embedded store's. */
const start = Effect.fnUntraced(function* (options: Engine.Options = {}) {
  const twins = new Twins(new Tally())
  yield* twins.addNode(yield* openSchema(url), options)
  const node = twins.nodes[0]!
  return {
    twins,
    node,
    write: (...operations: ReadonlyArray<Operation>) => twins.write(node, operations.map(bySystem)),
    read: (reading: Reading, state = node.states.at(-1)!) =>
      Effect.map(twins.read(node, state, reading), () => twins.check())
  }
})

const collection = "things"
const create = (more: object = {}): Operation => ({ _tag: "CreateCollection", collection, ...more })
const add = (_id: string | number, fields: Fields = {}): Operation => ({
  _tag: "AddDocument",
  collection,
  document: { _id: String(_id), ...fields }
})

test("[PG1] random commands and reads end as in the embedded store", function* () {
  const tally = new Tally()
  for (const seed of [2, 3]) yield* round(url, seed, 600, tally)
  assert.includeMembers([...tally.keys()], ["result: Written", "reads of an old version"])
})

test("[PG2] an old version finds its next expiry behind documents that were added later", function* () {
  const { node, read, write } = yield* start()
  yield* write(create({ expires: "until" }), add("old", { until: new Date(9) }))
  const old = node.states.at(-1)!
  yield* write(...[1, 2, 3, 4, 5, 6].map((ms) => add(ms, { until: new Date(ms) })))
  yield* read({ kind: "next expiry", asked: collection, begin: dueMs }, old)
})
