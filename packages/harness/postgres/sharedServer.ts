/** Runs the tests of a file on one server. Each test names a schema of its own. */
import { afterAll, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Logger from "effect/Logger"
import * as Scope from "effect/Scope"
import { skipOrFail } from "../missingProgram.ts"
import * as Postgres from "./Postgres.ts"

export const withSharedServer = (settings?: Postgres.Settings) => {
  const scope = Scope.makeUnsafe()
  const server = Effect.runSync(Effect.cached(Scope.provide(Postgres.start(settings), scope)))
  // This deletes the files of hundreds of schemas.
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)), 60_000)
  return (
    name: string,
    test: (postgres: Postgres.Postgres) => Effect.fn.Return<void, unknown, Scope.Scope>
  ) =>
    Postgres.installed === undefined
      ? it(name, (context) => skipOrFail(context, Postgres.notInstalled))
      : it.live(name, () =>
          Effect.provide(Effect.flatMap(server, Effect.fnUntraced(test)), Logger.layer([]))
        )
}
