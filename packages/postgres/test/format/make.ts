/**
 * Writes the dump of the current format: `pnpm exec node packages/postgres/test/format/make.ts`.
 * Never write the dump of a released format again, such as format 1: raise the format first (sql/tables.ts).
 */
import * as Effect from "effect/Effect"
import { writeFileSync } from "node:fs"
import { format } from "../../src/sql/tables.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as Sample from "../sample.ts"
import { dump, fileOf } from "./dump.ts"

await Effect.gen(function* () {
  const { url } = yield* Postgres.start()
  yield* (yield* Sample.open(url, "shop")).commit(Sample.commands)
  const heading = `-- The tables of format ${format}, after the commands of ../sample.ts. Written by make.ts.`
  writeFileSync(fileOf(format), `${heading}\n\n${yield* dump(url)}\n`)
}).pipe(Effect.scoped, Effect.runPromise)
