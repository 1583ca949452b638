import { assert, it } from "@effect/vitest"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Options from "../../src/base/Options.ts"
import { withDefaults } from "../../src/base/withDefaults.ts"

interface Sample {
  readonly name?: string
  readonly data?: string
  readonly database?: string
  readonly indexes?: ReadonlyArray<string>
  readonly bodyBytesMax?: number
  readonly timeout?: number
  readonly always?: boolean
  readonly limits?: { readonly queueMax?: number }
}

const table: Options.Table<Sample> = {
  name: Options.text,
  data: true,
  database: Options.oneOf("clients", "nodes"),
  indexes: Options.list,
  bodyBytesMax: Options.positive,
  timeout: Options.duration,
  always: Options.boolean,
  limits: { queueMax: Options.positive }
}
const synonyms = { dataDir: "data", key: "provide a key layer" }
const makeCheck = () => Options.checker("Sample.make", table, { synonyms })

// @ts-expect-error A table must list every option.
Options.checker<Sample>("Sample.make", { name: true })

it.each([
  [{ databse: "nodes" }, `Sample.make has no option "databse"; did you mean "database"?`],
  [{ dtaabse: "nodes" }, `"database"?`],
  [{ nmae: "a" }, `"name"?`],
  [{ DATA: "a" }, `"data"?`],
  [{ index: [] }, `"indexes"?`],
  [{ maxBodyBytes: 1 }, `"bodyBytesMax"?`],
  [{ body_bytes_max: 1 }, `"bodyBytesMax"?`],
  [{ timeoutMs: 1 }, `"timeout"?`],
  [{ data_dir: "a" }, `"data"?`],
  [{ key: "a" }, `"key"; provide a key layer`],
  [{ queueMax: 1 }, `"limits: { queueMax }"?`],
  [{ limits: { queuMax: 1 } }, `the option limits of Sample.make has no option "queuMax"`],
  [{ limits: { queueMax: Number.NaN } }, "must be a number above 0, and not NaN"],
  [{ limits: 5 }, "must be an object"],
  [{ database: "node" }, `must be one of "clients", "nodes", and not "node"`],
  [{ always: "false" }, "must be true or false"],
  [{ timeout: "5s" }, "must be a duration"],
  [{ timeout: { hours: 1, mins: 5 } }, "must be a duration"],
  [{ timeout: DateTime.toDate(DateTime.makeUnsafe(0)) }, "must be a duration"],
  ["nodes", "takes its options as an object"]
])("[OP1] refuses %j", (options, message) => {
  assert.throws(() => makeCheck()(options), TypeError, message)
})

it("[OP1] takes a duration in each of its forms", () => {
  const forms = [0, Infinity, 5n, "1 second", [1, 0], Duration.zero, { years: 0, days: 1 }, null]
  for (const timeout of forms) makeCheck()({ timeout })
})

it("[OP1] refuses any unknown name, also beside the option that it stands for", () => {
  assert.throws(() => makeCheck()({ colour: 1 }), `no option "colour"; it has name, data`)
  assert.throws(() => makeCheck()({ limits: { colour: 1 } }), `no option "colour"; it has queueMax`)
  assert.throws(() => makeCheck()({ dataDir: "a", data: "b" }), `did you mean "data"?`)
})

it("[OP2] takes undefined for the default", () => {
  makeCheck()({ always: undefined, colour: undefined, limits: { queueMax: undefined } })
  assert.deepStrictEqual(withDefaults({ a: 1, b: 2 }, { a: undefined, b: 0 }), {
    a: 1,
    b: 0
  })
})

it("[OP1] a number in the place of options that have a limit is refused", () => {
  const check = Options.checker<{}>("read", { limit: true })
  assert.throws(() => check(10 as never), "as an object, and not as 10; it has limit")
})
