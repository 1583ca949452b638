/** The deprecated wrappers in `functions/legacy`, which are released but which no node loads. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Ruled } from "../../src/functions/legacy/ruled.ts"
import { noting } from "../../src/functions/legacy/seen.ts"
import { correcting } from "../../src/functions/legacy/reads.ts"
import { readerOf } from "../../src/functions/queries/reader.ts"
import { Queries } from "../../src/functions/queries/runQuery.ts"
import { DbRead, DbWrite } from "../../src/index.ts"
import { tagOf } from "./mutations.ts"
import { ids, Run, start, test, Tickets, tickets } from "./tenants.ts"

test("the released wrappers still apply rules to a plain reader and writer", function* () {
  const { call } = yield* start()
  const seen: Array<unknown> = []
  const step = Effect.gen(function* () {
    const { host } = yield* Queries
    const plain = readerOf(host, host.current(), (yield* DbRead).meter!)
    const ruled = new Ruled({ host, name: "Run" }, correcting(host, plain.stored, plain))
    const writing = ruled.writing((_, operation, permit) =>
      permit!.apply(operation, {
        get: (id) => plain.stored.get(Tickets, id),
        apply: () => Effect.succeed({}),
        deny: Effect.die
      })
    )
    const { read, write } = noting(seen, host.gate, ruled.reading(), writing)
    return yield* Effect.all([
      ids,
      tickets.count(),
      tickets.distinct("org"),
      tagOf(tickets.getOrFail("bob")),
      tagOf(tickets.delete("bob")),
      Effect.as(tickets.delete("ada"), "deleted")
    ]).pipe(Effect.provideService(DbRead, read), Effect.provideService(DbWrite, write))
  })
  const hidden = "DocumentNotFound"
  assert.deepEqual(yield* call(Run, step), ["ada,amy", 2, ["a"], hidden, hidden, "deleted"])
  assert.lengthOf(seen, 4)
})
