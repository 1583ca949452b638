/**
 * Runs random mutations at once, beside a second writer, lost replies and a forgetful cache. Each takes the next number
 * from a counter, and returns what it has seen. A plain map, changed in the order of these numbers, must show the same.
 */
import { assert } from "@effect/vitest"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as References from "effect/References"
import { onTestFinished, vi } from "vitest"
import { items } from "../../core/test/functions/mutations.ts"
import { Cache } from "../src/cache.ts"
import * as Engine from "../src/engine.ts"
import { Distrust } from "../src/guesses.ts"
import * as Server from "../src/server/server.ts"
import type { Shop } from "./shop.ts"

type Codes = Map<string, string>

interface Step {
  readonly run: Effect.Effect<unknown, unknown, unknown>
  readonly model: (codes: Codes) => unknown
}

const written = (write: Effect.Effect<unknown, any, any>) =>
  Effect.match(write, { onSuccess: () => "written", onFailure: (error) => error.index ?? "none" })

const put = (codes: Codes, id: string, code: string) => {
  if ([...codes].some(([other, taken]) => taken === code && other !== id)) return "code"
  codes.set(id, code)
  return "written"
}

const from = (codes: Codes, least: string, order: number) =>
  [...codes]
    .filter(([, code]) => code >= least)
    .toSorted(([, a], [, b]) => (a < b ? -order : order))
    .map(([id]) => id)

const add = (_id: string, code: string): Step => ({
  run: written(items.add({ _id, code, count: 0 })),
  model: (codes) => (codes.has(_id) ? "_id" : put(codes, _id, code))
})

const first = (least: string, order: 1 | -1): Step => ({
  run: Effect.map(
    items.find({ filter: { code: { $gte: least } }, sort: [["code", order]], limit: 3 }),
    (all) => all.map(({ _id }) => _id)
  ),
  model: (codes) => from(codes, least, order).slice(0, 3)
})

const steps: ReadonlyArray<(id: string, code: string) => Step> = [
  add,
  add,
  add,
  (id, code) => ({
    run: written(items.update(id, { set: { code } })),
    model: (codes) => (codes.has(id) ? put(codes, id, code) : "none")
  }),
  (id) => ({
    run: Effect.map(items.get(id), (found) => Option.getOrUndefined(found)?.code ?? null),
    model: (codes) => codes.get(id) ?? null
  }),
  (_, code) => first(code[0]!, 1),
  (_, code) => first(code[0]!, -1),
  () => ({
    run: Effect.map(
      items.findOneAndDelete({ code: { $gte: "" } }, { sort: [["code", 1]] }),
      (found) => Option.getOrUndefined(found)?._id ?? null
    ),
    model: (codes) => {
      const [id = null] = from(codes, "", 1)
      codes.delete(id!)
      return id
    }
  })
]

const randomOf = (seed: number) => {
  let state = seed + 1
  return (below: number) => (state = (state * 48_271) % 0x7fff_ffff) % below
}

function* takeNumber() {
  const { count } = yield* items.getOrFail("counter")
  yield* items.update("counter", { set: { count: count + 1 } })
  return count
}

export const checkSlots = Effect.fnUntraced(function* (shop: Shop, url: string, seed: number) {
  const random = randomOf(seed)
  const { getDocument } = Cache.prototype
  const spies = [
    vi.spyOn(Distrust.prototype, "has").mockImplementation(() => random(4) > 0),
    vi.spyOn(Cache.prototype, "getDocument").mockImplementation(function (this: Cache, number, id) {
      return id !== "counter" && random(8) === 0 ? undefined : getDocument.call(this, number, id)
    })
  ]
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()))
  yield* shop.stored.add({ _id: "counter", count: 0 })
  const server = yield* Server.open({ url, schema: shop.schema }, "distri").pipe(
    Effect.provideService(References.MinimumLogLevel, "Error")
  )
  const other = yield* Engine.make(server)

  const numbered = new Map<number, readonly [ReadonlyArray<Step>, unknown]>()
  const mutate = Effect.suspend(() => {
    const own = Arr.makeBy(1 + random(3), () =>
      steps[random(steps.length)]!(`id ${random(150)}`, `${random(4)}${random(40)}`)
    )
    const pauses = random(40) === 0
    if (random(60) === 0) shop.faults.repliesToLose = 1
    const calling = shop.mutate(function* () {
      const seen = yield* Effect.forEach(own, ({ run }) => run)
      if (pauses) yield* Effect.yieldNow
      return [yield* takeNumber(), seen]
    })
    return Effect.map(calling, (result: any) => {
      assert.isArray(result)
      assert.isFalse(numbered.has(result[0]), `two mutations have the number ${result[0]}`)
      numbered.set(result[0], [own, result[1]])
    })
  })

  const foreign: Array<readonly [string, string]> = []
  const writeElsewhere = Effect.gen(function* () {
    const [_id, code] = [`id ${random(150)}`, `${random(4)}${random(40)}`]
    const operations = [
      { _tag: "UpdateDocument", collection: "items", id: "counter", inc: { count: 1 } },
      { _tag: "AddDocument", collection: "items", document: { _id, code, count: 0 } }
    ] as const
    const operation = { _tag: "Batch", operations } as const
    const [done] = yield* other.commit([
      { command: { language: 3, sender: { _tag: "System" }, operation } }
    ])
    if (done?.result!._tag === "Written") foreign.push([_id, code])
  })

  const caller = Effect.replicateEffect(mutate, 40)
  const withWriter = Effect.replicateEffect(
    Effect.andThen(Effect.replicateEffect(mutate, 5), writeElsewhere),
    8
  )
  yield* Effect.all([withWriter, ...Arr.replicate(caller, 5)], { concurrency: "unbounded" })

  const codes: Codes = new Map()
  for (let number = 0, end = numbered.size + foreign.length; number < end; number += 1) {
    const [own, seen] = numbered.get(number) ?? [[add(...foreign.shift()!)], ["written"]]
    const expected = own.map(({ model }) => model(codes))
    assert.deepEqual(seen, expected, `seed ${seed}, write ${number}`)
  }
  const stored = yield* shop.query(function* () {
    return (yield* items.find({ filter: { code: { $gte: "" } } })).map((it) => [it._id, it.code])
  })
  assert.sameDeepMembers(stored as Array<unknown>, [...codes])
})
