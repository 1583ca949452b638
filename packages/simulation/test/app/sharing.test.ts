import { assert, it } from "@effect/vitest"
import { date } from "@distri/store/value/Compare"
import { Effect, Option } from "effect"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import { whileScrambled } from "../../src/app/inPlace.ts"
import * as Sim from "../../src/program/Sim.ts"
import { constants, diary, finding } from "./diary.ts"

it.effect("[SIM45] passes a program that stores and returns its constants, and keeps them", () =>
  Effect.gen(function* () {
    const before = structuredClone(constants)
    assert.isUndefined(yield* finding)
    assert.deepStrictEqual(constants, before)
  })
)

it("[SIM45] changes every part of a value, and restores it", () => {
  const bytes = Uint8Array.of(1, 2, 3)
  const parts = [Object.freeze(date(0)), bytes, bytes.subarray(1), [1], { a: 1 }]
  const value = Object.freeze({ nested: Option.some(new Map([["parts", parts]])) })
  const look = () => parts.slice(0, 5).map((part) => JSON.stringify(part))
  const before = look()
  for (const [at, text] of whileScrambled(value, look).entries()) assert.notEqual(text, before[at])
  assert.deepStrictEqual([look(), parts.length], [before, 5])
})

it.effect(
  "[SIM45] passes that program under faults too @long",
  () => Sim.check(diary, { seeds: 2 }),
  60_000
)

it.each([
  ["readNotCopied", /^Shared: the result of db\(entries\).find shares an object with the document/],
  ["writeNotCopied", /^Shared: an argument of db or publish was changed after the call/],
  ["payloadNotCopied", /^Shared: the payload of the handler of Write is the same object/],
  ["liveResultNotCopied", /^Shared: a live result of Since is the same object/]
] as const)("[SIM8] [SIM45] finds the bug %s @long", { timeout: 60_000 }, async (bug, words) => {
  const broken = await withBugs([bug], () => import("./diary.ts"))
  assert.match((await Effect.runPromise(broken.finding)) ?? "nothing", words)
})
