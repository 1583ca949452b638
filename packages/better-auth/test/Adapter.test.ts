/** better-auth's own suites, on both engines. */
// @module-tag long
import { PostgresEngine } from "@distri/postgres"
import { Effect } from "effect"
import { describe, it } from "vitest"
import { skipOrFail } from "../../harness/missingProgram.ts"
import * as Postgres from "../../harness/postgres/Postgres.ts"
import { runSuites } from "./suites.ts"

describe("on the built-in log", () => runSuites(Effect.undefined))

describe("on PostgreSQL", { tags: "repeat" }, () =>
  Postgres.installed === undefined
    ? it("runs", (context) => skipOrFail(context, Postgres.notInstalled))
    : runSuites(Effect.map(Postgres.start(), ({ url }) => PostgresEngine.layer({ url })))
)
