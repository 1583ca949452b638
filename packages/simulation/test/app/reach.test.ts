/** What the check draws. One seed without faults serves most tests. */
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Effect, Schema } from "effect"
import { date } from "@distri/store/value/Compare"
import { checkSeed } from "../../src/app/check.ts"
import type { CheckOptions, SuccessfulCall } from "../../src/app/CheckOptions.ts"
import * as Coverage from "../../src/app/Coverage.ts"
import { withExamples } from "../../src/app/examples.ts"
import { withActiveFlags, withPrivateFlags } from "../../src/app/flags.ts"
import { Memory } from "../../src/app/Memory.ts"
import { withOptionals } from "../../src/app/shapes.ts"
import { callsOf, type Step } from "../../src/app/script/Script.ts"
import { Random } from "../../src/random/Random.ts"
import { clinic, Refused, services, signUp } from "./clinic.ts"

/** Only a finding has the steps, so the run fails once a clinic is gone. */
const run = async () => {
  let successesOf!: (name: keyof typeof services) => ReadonlyArray<SuccessfulCall<any>>
  const invariants: CheckOptions["invariants"] = {
    stop({ calls }) {
      successesOf = (name) => calls(services[name])
      return successesOf("DeleteClinic").length === 0
    }
  }
  const { finding } = await Effect.runPromise(checkSeed(clinic, { signUp, invariants }, 2))
  assert.strictEqual(finding?.rule, "Invariant", finding?.detail)
  const { steps } = finding!.script
  return { steps, calls: steps.flatMap(callsOf), successesOf }
}
let once: ReturnType<typeof run> | undefined
const seed = () => (once ??= run())

describe("Sim.check", () => {
  it("[SIM60] takes the examples of a field, a list, an item and a struct, if they fit", () => {
    const { Array: List, Int, NullOr, String: Text, Struct } = Schema
    const schema = Struct({
      field: NullOr(Text.check(Schema.isMaxLength(3)).annotate({ examples: ["too long", "abc"] })),
      list: List(Int).annotate({ examples: [[7, 8]] }),
      items: List(Schema.Date.annotate({ examples: [date(0)] })),
      struct: Struct({ a: Int }).annotate({ examples: [{ a: 9 }] }),
      plain: Text
    })
    const drawn = { field: "", list: [], items: [], struct: { a: 0 }, plain: "x" }
    assert.deepStrictEqual(withExamples(schema, drawn, new Random(1, ""), 1).shape, {
      field: "abc",
      list: [7, 8],
      items: ["1970-01-01T00:00:00.000Z"],
      struct: { a: 9 },
      plain: "x"
    })
  })

  it(
    "[SIM60] [SIM61] books a time that a query has offered, and finds it by a word",
    { tags: "long" },
    async () => {
      const { successesOf } = await seed()
      assert.isNotEmpty(successesOf("Visit"))
      assert.isTrue(successesOf("FindVisits").some(({ result }) => result.length > 0))
    }
  )

  it("[SIM62] gives two tenants documents of each kind, with texts of their own", async () => {
    const { successesOf } = await seed()
    // A seed also repeats calls on purpose.
    const first = Arr.dedupeWith(
      [...successesOf("AddRoom"), ...successesOf("Visit")],
      (a, b) => JSON.stringify(a.payload) === JSON.stringify(b.payload)
    )
    const [north, south] = ["north", "south"].map((id) => {
      const isOurs = ({ payload }: SuccessfulCall<any>) => payload.clinicId === id
      assert.isTrue(successesOf("Visit").some(isOurs), id)
      return new Set(first.filter(isOurs).map(({ payload }) => payload.name))
    })
    const shared = [...north!].filter((name) => /\d$/.test(name) && south!.has(name))
    assert.isBelow(shared.length, 2)
    assert.isAbove(north!.size + south!.size, first.length / 2)
  })

  it("[SIM63] tries a service with mixed ids, and as each kind of outsider", async () => {
    const visits = (await seed()).calls.filter(({ call }) => call === "Visit")
    const users = visits.map(({ user }) => Object(user).$user ?? "visitor").join(" ")
    assert.match(users, /(ada|bob) \1 \1 finn visitor cleo/)
  })

  it("[SIM64] destroys a tenant only late, although that service is listed first", async () => {
    const { steps } = await seed()
    assert.isTrue(steps.some(isFullWait))
  })

  it("[SIM65] repeats a write without a user under a new key, also after a pause", async () => {
    const { steps } = await seed()
    const pause = steps.findIndex(isFullWait)
    const paidIn = (part: typeof steps) =>
      part.flatMap(callsOf).filter(({ call }) => call === "Paid")
    const [again] = paidIn(steps.slice(pause + 1, pause + 4))
    const earlier = paidIn(steps.slice(0, pause))
    assert.deepInclude(
      earlier.map(({ payload }) => payload),
      again?.payload
    )
    assert.notInclude(
      earlier.map(({ id }) => id),
      again!.id
    )
  })

  it("[SIM80] adds optional fields, and sets flags so that a document is active and public", () => {
    const { Boolean: Flag, optionalKey, Struct } = Schema
    const spec = Struct({
      url: optionalKey(Schema.Literal("a")),
      isPaused: Flag,
      isPublic: Flag,
      other: Flag
    })
    const [schema, random] = [Struct({ spec }), new Random(1, "")]
    const drawn = { spec: { isPaused: true, isPublic: false, other: true } }
    assert.deepStrictEqual(
      withActiveFlags(schema, withOptionals(schema, drawn, random, 1), random, 1),
      {
        spec: { url: "a", isPaused: false, isPublic: true, other: true }
      }
    )
    const exclusive = spec.check(Schema.makeFilter(({ url }) => url === undefined))
    assert.deepStrictEqual(withOptionals(exclusive, drawn.spec, random, 1), drawn.spec)
  })

  it("[SIM84] makes the flags of an imitated call private", () => {
    const flags = { isPublic: true, isDraft: false, isEnabled: true }
    assert.deepStrictEqual(withPrivateFlags(flags), {
      isPublic: false,
      isDraft: true,
      isEnabled: true
    })
  })

  it("[SIM83] names the reads whose results were all empty", () => {
    const empties = [null, [], { documents: [], total: 0, next: "" }, false]
    assert.deepStrictEqual([...empties, [{ n: 1 }]].map(Coverage.hasData), [
      false,
      false,
      false,
      false,
      true
    ])
    const coverage = [
      ...["Page", "Page", "List", "List"].map((service) => Coverage.ofCall(service, undefined)),
      ...["Page", "Page", "List"].map(Coverage.ofEmptyResult)
    ].reduce(Coverage.merge)
    assert.match(Coverage.describe(coverage), /^4 of 4 calls.*\n.*never returned data.*: Page\n/)
    assert.deepStrictEqual(Coverage.withoutHints(coverage)["Page"], { succeeded: 2 })
  })

  it("[SIM66] says what a service that never succeeds was told, lacks and waits for", () => {
    const memory = new Memory()
    memory.noteSent({ call: "Visit", payload: { roomId: "roomid1" } })
    const coverage = [
      refusal("AddRoom", "not yours"),
      refusal("AddRoom", "zone1 is no zone"),
      refusal("AddRoom", "zone2 is no zone"),
      refusal("Visit", "no room"),
      memory.hints
    ].reduce(Coverage.merge)
    const text = Coverage.describe(coverage)
    assert.include(text, "0 of 4 calls")
    assert.include(text, "AddRoom: 3 × Refused\n    most common error: Refused: … is no zone\n")
    assert.include(text, "no document existed for roomId; it probably depends on AddRoom")
    assert.include(text, "examples")
    const reached = Coverage.merge(coverage, Coverage.ofCall("Visit", undefined))
    assert.deepStrictEqual(reached["Visit"], { Refused: 1, succeeded: 1 })
  })
})

const isFullWait = (step: Step) => "wait" in step && step.withinMs === undefined

const refusal = (service: string, message: string) =>
  Coverage.ofCall(service, { error: new Refused({ message }) })
