/**
 * Runs the CRUD specification tests of MongoDB through a client and a node.
 *
 *   pnpm conformance:crud DIR      DIR holds the unified test files, `*.json`
 *
 * The tests are by the MongoDB project (github.com/mongodb/specifications, source/crud/tests/unified)
 * and are not in this repository. Their numeric ids are converted to strings that sort in the same order.
 */
import { existsSync, globSync, readFileSync } from "node:fs"
import { basename, join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import { answerHelp } from "../../../../scripts/help.ts"
import type { Client } from "../../src/Client.ts"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { makeDriver, Refusal } from "./Driver.ts"

const print = (line: string) => void process.stdout.write(`${line}\n`)

answerHelp()

interface Operation {
  readonly name: string
  readonly object: string
  readonly arguments?: Fields
  readonly expectResult?: Value
  readonly expectError?: Fields
}

interface Test {
  readonly description: string
  readonly runOnRequirements?: ReadonlyArray<Fields>
  readonly operations: ReadonlyArray<Operation>
  readonly outcome?: ReadonlyArray<{ readonly documents: ReadonlyArray<Fields> }>
}

interface File {
  readonly createEntities?: ReadonlyArray<Fields>
  readonly initialData?: ReadonlyArray<{ readonly documents: ReadonlyArray<Fields> }>
  readonly tests: ReadonlyArray<Test>
}

/** A test that matches a pattern is skipped, with the reason of the first match. */
const leftOut: ReadonlyArray<readonly [pattern: RegExp, reason: string]> = [
  [/"collation"/, "collation: strings are ordered by UTF-16 code unit"],
  [/"hint"/, "hint: the planner chooses"],
  [/"(let|\$expr)"/, "variables and expressions in filters"],
  [/"rawData"/, "raw data of time series"],
  [/"arrayFilters"/, "array filters"],
  [/"pipeline"|"update":\[/, "aggregation pipelines"],
  [/"name":"aggregate"/, "aggregation"],
  [/"name":"(clientBulkWrite)"/, "client bulk writes: commands over several databases"],
  [
    /"name":"(failPoint|modifyCollection|createCollection|createIndex)"/,
    "errors of a MongoDB server"
  ],
  [
    /"comment"|"allowDiskUse"|"maxTimeMS"|"bypassDocumentValidation"/,
    "options of a MongoDB server"
  ],
  [/"name":"count.*"skip"/, "a count with skip and limit"],
  [/"writeConcern"/, "unacknowledged writes: every write is acknowledged"],
  [/\$db|\$out|\$merge/, "aggregation"]
]

const directory = process.argv[2]
if (directory === undefined || !existsSync(directory)) {
  const why = directory === undefined ? "no folder was given" : `there is no folder ${directory}`
  print(`skipped: ${why}. Usage: pnpm conformance:crud DIR (with the unified test files)`)
} else
  await Effect.andThen(startNode(7400), startClient([7400])).pipe(
    Effect.flatMap((client) => Effect.promise(() => run(client, directory))),
    Effect.scoped,
    Effect.provide(Base),
    Effect.runPromise
  )

async function run(client: Client["Service"], folder: string) {
  const reasons = new Map<string, number>()
  let collections = 0
  let passed = 0
  let failed = 0
  for (const path of globSync(join(folder, "*.json")).toSorted()) {
    const file: File = JSON.parse(readFileSync(path, "utf8"), withTextId)
    const line = { passed: 0, failed: 0, left: 0 }
    for (const test of file.tests) {
      const reason = reasonToLeaveOut(basename(path), file, test)
      if (reason !== undefined) {
        line.left += 1
        reasons.set(reason, (reasons.get(reason) ?? 0) + 1)
        continue
      }
      const issue = await issueOf(makeDriver(client, `c${collections++}`), file, test)
      if (issue === undefined) line.passed += 1
      else {
        line.failed += 1
        print(`FAILED ${basename(path)}: ${test.description}\n  ${issue}`)
      }
    }
    passed += line.passed
    failed += line.failed
    if (line.passed + line.failed > 0)
      print(
        `${basename(path)}: ${line.passed} passed, ${line.failed} failed, ${line.left} left out`
      )
  }
  const left = [...reasons.values()].reduce((sum, count) => sum + count, 0)
  print(`\n${passed + failed} ran: ${passed} passed, ${failed} failed. ${left} left out:`)
  for (const [reason, count] of [...reasons].toSorted(([, a], [, b]) => b - a))
    print(`  ${String(count).padStart(4)}  ${reason}`)
  if (failed > 0 || passed === 0) process.exitCode = 1
}

function reasonToLeaveOut(name: string, { createEntities, initialData = [] }: File, test: Test) {
  if (name.includes("dots_and_dollars")) return "field names with dots and dollar signs"
  if (name === "create-null-ids.json") return "ids that are null: an id is a string"
  const text = JSON.stringify({ operations: test.operations })
  const found = leftOut.find(([pattern]) => pattern.test(text))
  if (found !== undefined) return found[1]
  if (JSON.stringify(createEntities).includes(`"w":0`))
    return "unacknowledged writes: every write is acknowledged"
  if (test.runOnRequirements?.some((needs) => "maxServerVersion" in needs) === true)
    return "features that older MongoDB servers lack"
  const [first, ...others] = (createEntities ?? []).flatMap(({ collection }) =>
    collection === undefined ? [] : [(collection as Fields)["id"]]
  )
  if (test.operations.some(({ object }) => others.includes(object)))
    return `other collections than the first, or none: CollectionNotFound`
  return first === undefined || initialData.length > 1 ? "several collections at once" : undefined
}

/** Runs a test. Returns the first mismatch, or undefined if the test passes. */
async function issueOf(
  { create, perform }: ReturnType<typeof makeDriver>,
  { initialData = [] }: File,
  test: Test
) {
  await create()
  await perform("insertMany", { documents: initialData[0]?.documents ?? [] })
  for (const { arguments: args = {}, expectError, expectResult, name } of test.operations) {
    let result: unknown
    let error: Refusal | undefined
    try {
      result = await perform(name, args)
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown
      error = thrown
    }
    if (expectError !== undefined) {
      if (error === undefined)
        return `${name} should have failed, but returned ${JSON.stringify(result)}`
      const done = expectError["expectResult"]
      if (done !== undefined && !matches(done, error.done))
        return `${name} had done ${JSON.stringify(error.done)}, not ${JSON.stringify(done)}`
    } else if (error !== undefined) return `${name}: ${error.message}`
    else if (expectResult !== undefined && !matches(expectResult, result))
      return `${name} gave ${JSON.stringify(result)}, not ${JSON.stringify(expectResult)}`
  }
  const [outcome] = test.outcome ?? []
  const expected = outcome?.documents
  const stored = await perform("find", {})
  return expected === undefined || isDeepStrictEqual(stored, expected)
    ? undefined
    : `the collection is ${JSON.stringify(stored)}, not ${JSON.stringify(expected)}`
}

/** Converts numeric ids to strings with the same sort order, also inside `{$gt: 1}` and arrays. */
function textId(value: Value): Value {
  if (typeof value === "number") return String(value).padStart(8, "0")
  if (Array.isArray(value)) return value.map(textId)
  return typeof value === "object" && value !== null
    ? Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, textId(inner as Value)]))
    : value
}

/** A reviver for `JSON.parse`. In a sort or a projection, `_id` is not followed by an id. */
function withTextId(key: string, value: Fields | null) {
  const hasId = value?.["_id"] !== undefined && key !== "sort" && key !== "projection"
  return hasId ? { ...value, _id: textId(value["_id"]!) } : value
}

/** Whether `actual` is what a unified test expects: extra fields are allowed. */
function matches(expected: Value, actual: unknown, path = ""): boolean {
  if (Array.isArray(expected))
    return (
      Array.isArray(actual) &&
      actual.length === expected.length &&
      expected.every((item, at) => matches(item, actual[at]))
    )
  if (typeof expected !== "object" || expected === null) {
    const isId = path === "insertedId" || path === "upsertedId"
    const inIds = path.endsWith("Ids")
    return isDeepStrictEqual(isId || inIds ? textId(expected) : expected, actual)
  }
  const fields = expected as Fields
  if ("$$unsetOrMatches" in fields)
    return actual === undefined || matches(fields["$$unsetOrMatches"]!, actual, path)
  if ("$$type" in fields) return actual !== undefined
  if (typeof actual !== "object" || actual === null) return false
  return Object.entries(fields).every(([field, value]) =>
    matches(value, (actual as Record<string, unknown>)[field], path.endsWith("Ids") ? path : field)
  )
}
