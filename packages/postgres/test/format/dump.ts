/** Writes and loads a plain SQL dump of the schema `shop`. */
import * as Effect from "effect/Effect"
import { execFile } from "node:child_process"
import { writeFileSync } from "node:fs"
import * as path from "node:path"
import { promisify } from "node:util"
import { newFolder } from "../../../harness/newFolder.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"

const run = (program: string, ...args: ReadonlyArray<string>) =>
  Effect.promise(
    async () => (await promisify(execFile)(path.join(Postgres.installed!, program), args)).stdout
  )

export const fileOf = (format: number) => path.join(import.meta.dirname, `${format}.sql`)

/** Leaves out what depends on the version of `pg_dump`. */
export const dump = (url: string, ...flags: ReadonlyArray<string>) =>
  Effect.map(
    run("pg_dump", "--schema=shop", "--no-owner", "--column-inserts", ...flags, url),
    (text) =>
      text
        .replaceAll(
          /^(--.*|\\(un)?restrict .*|SET (?!client_encoding|standard_conforming|check_function).*;)\n/gm,
          ""
        )
        .replaceAll(/;\n\n+/g, ";\n\n")
        .trim()
  )

export const load = (url: string, format: number) => loadFile(url, fileOf(format))

export const loadText = Effect.fnUntraced(function* (url: string, text: string) {
  const file = path.join(yield* newFolder, "dump.sql")
  writeFileSync(file, text)
  yield* loadFile(url, file)
})

const loadFile = (url: string, file: string) =>
  run("psql", "--no-psqlrc", "--single-transaction", "--set=ON_ERROR_STOP=1", "--file", file, url)
