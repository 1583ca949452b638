import { assert, it } from "@effect/vitest"
import { CloudNode, Collection, db, Query } from "@distri/core"
import { date } from "@distri/store/value/Compare"
import { Effect, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import { long } from "../../../harness/tags.ts"
import { whileScrambled } from "../../src/app/inPlace.ts"
import { runScript } from "../../src/app/runScript.ts"
import * as Sim from "../../src/Sim.ts"
import { constants, diary, finding } from "./diary.ts"

it.effect("[SIM45] passes a program that stores and returns its constants, and keeps them", () =>
  Effect.gen(function* () {
    const before = structuredClone(constants)
    assert.isUndefined(yield* finding)
    assert.deepStrictEqual(constants, before)
  })
)

class Rates extends Collection.make("rates", { document: Schema.Struct({ _id: Schema.String }) }) {}
class Rate extends Query.make("Rate", {
  payload: Schema.Array(Schema.String),
  success: Schema.Int
}) {}

it.effect("[SIM46] finds a query that keeps a read in a variable, and no other", () =>
  Effect.gen(function* () {
    let kept: number | undefined
    const keeping = Rate.toLayer(function* () {
      return (kept ??= yield* db(Rates).count())
    })
    const emptying = Rate.toLayer(function* (ids) {
      while (ids.length > 0) yield* db(Rates).get((ids as Array<string>).pop()!)
      return 0
    })
    const steps = [{ call: "Rate", payload: ["a"] }]
    const [found, none] = yield* Effect.forEach([keeping, emptying], (handler) =>
      runScript(
        (options) => Layer.provide(CloudNode.layer(RpcGroup.make(Rate), options), handler),
        {},
        { seed: 1, nodes: 1, steps }
      )
    )
    assert.match(found!.finding!.detail, /^the handler of Rate calls db\(rates\).count, but not/)
    assert.isUndefined(none!.finding)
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

long(it.effect)("[SIM45] passes that program under faults too", () =>
  Sim.check(diary, { seeds: 2 })
)

it.each([
  ["readNotCopied", /^Shared: the result of db\(entries\).find shares an object with the document/],
  ["writeNotCopied", /^Shared: an argument of db or publish was changed after the call/],
  ["payloadNotCopied", /^Shared: the payload of the handler of Write is the same object/],
  ["userNotCopied", /^Shared: the user of the handler of Write is the same object/],
  ["liveResultNotCopied", /^Shared: a live result of Since is the same object/]
] as const)("[SIM8] [SIM45] finds the bug %s", { tags: "long" }, async (bug, words) => {
  const broken = await withBugs([bug], () => import("./diary.ts"))
  assert.match((await Effect.runPromise(broken.finding)) ?? "nothing", words)
})
