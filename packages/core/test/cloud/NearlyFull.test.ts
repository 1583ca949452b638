import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { simulated } from "../../../harness/simulated.ts"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"

simulated("[PG19] a node warns at 70 % and at 90 %, and a full database names the way out", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
    yield* Effect.provide(startNode(1, [], { databaseLimits: { maxDocuments: 10 } }), logger)
    const { execute } = (yield* startClient([1], 1)).documents
    const add = execute({ _tag: "AddDocument", collection: "notes", document: {} })
    const fill = Effect.andThen(
      execute({ _tag: "CreateCollection", collection: "notes" }),
      Effect.flip(Effect.forever(Effect.andThen(add, Effect.sleep("3 seconds"))))
    )
    assert.match((yield* fill).message, /database is full.*PostgreSQL.*distri engine move/)
    yield* execute({ _tag: "DeleteCollection", collection: "notes" })
    yield* Effect.sleep("3 seconds")
    yield* fill
    const levels = lines.flatMap((line) => /is (\d+) % full.*PostgreSQL/.exec(line)?.[1] ?? [])
    assert.deepStrictEqual(levels, ["70", "90", "70", "90"])
    assert.match(
      lines[0]!,
      /limit maxDocuments .* goes to notes \(7 documents.*raise databaseLimits.maxDocuments/
    )
    assert.include(lines[2], "the database is full by its limit maxDocuments")
  }).pipe(Effect.scoped, Effect.provide(Base))
)
