/** `Sim.check` with users who have signed up. */
import { CloudNode, type CloudNodeOptions, db, Query, User } from "@distri/core"
import { TestUsers } from "@distri/core/cloud/TestUsers"
import { Sim } from "@distri/simulation"
import { checkSeed } from "@distri/simulation/app/check"
import { findShortfall } from "@distri/simulation/app/Coverage"
import type { Step } from "@distri/simulation/app/script/Script"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { long } from "../../harness/tags.ts"
import { type Bug, Essays, login, press, Read } from "./press.ts"

const failureOf = (bug: Bug | undefined, options: Sim.CheckOptions) =>
  Effect.map(Effect.flip(Sim.check(press(bug), options)), ({ message }) => message)
const replaying = (...steps: Array<Step>) => ({ ...login, replay: { seed: 1, nodes: 1, steps } })

const user = { $user: "ada" }
const begun = [{ signUp: "ada" }, { id: 1, call: "Begin", user }]
const payload = { essayId: { $stored: "essays", by: 1, path: ["_id"] } }

const options: Sim.CheckOptions = {
  exposures: { Take: { changes: ["essays.owner"] } },
  ...login,
  invariants: {
    *"only its owner reads an essay"({ recent }) {
      for (const call of recent(Read))
        if (
          (yield* call.before(db(Essays).getOrFail(call.payload.essayId))).owner !== call.user?.id
        )
          return false
      return true
    }
  }
}

describe("Sim.check", () => {
  it.effect("[SIM55] names each write that lacks its yield*, and no other", () =>
    Effect.gen(function* () {
      const { notes = [] } = yield* checkSeed(press("no yield"), replaying(...begun), 1)
      assert.deepStrictEqual(
        notes.map((note) => note.split(/:\d+ was called, but never ran/)[0]),
        ["db(essays).delete at press.ts", "reminders.offer at press.ts"]
      )
    })
  )

  long(it.effect)(
    "[SIM48] [SIM49] one seed reaches the end of a chain, and an offer to another's address",
    () => Sim.check(press(), { ...options, seeds: [2], coverageMin: 1 })
  )

  long(it.effect)(
    "[SIM48] [SIM53] tries what belongs to another, and prints a test that repeats it",
    () =>
      Effect.gen(function* () {
        const text = yield* failureOf("leak", { ...options, seeds: [4, 6] })
        assert.lengthOf(text.match(/(call|signUp): /g)!, 4, text)
        const pasted = new Function(
          "options",
          `return ${/check\(app, (.*)\)\.pipe/s.exec(text)![1]}`
        )(options)
        assert.include(yield* failureOf("leak", pasted), "only its owner")
        yield* Sim.check(press(), pasted)
      })
  )

  long(it.effect)(
    "[SIM49] a seed passes under faults, and does not depend on those before it",
    () =>
      Effect.gen(function* () {
        const first = yield* checkSeed(press(), options, 1)
        assert.isUndefined(first.finding)
        assert.deepStrictEqual(yield* checkSeed(press(), options, 1), first)
      })
  )

  long(
    it.effect.each([
      ["no lookup", "SessionOutlived"],
      ["late job", "JobFailed"]
    ] as const)
  )("[SIM50] [SIM51] draws the steps that show %s", ([bug, rule]) =>
    Effect.map(checkSeed(press(bug), login, 2), ({ finding }) =>
      assert.strictEqual(finding?.rule, rule)
    )
  )

  long(it.effect)("[SIM48] draws a text that is longer than a line", () => {
    const Echo = Query.make("Echo", {
      user: User.make("Me", Schema.Struct({ id: Schema.String })),
      payload: Schema.String,
      success: Schema.String.check(Schema.isMaxLength(255))
    })
    const app = (node: CloudNodeOptions) =>
      Layer.provide(
        CloudNode.layer(RpcGroup.make(Echo), node),
        Echo.toLayer((text) => Effect.succeed(text))
      )
    // Such a text is rare, and the check ends at the first.
    return Sim.check(app, { seeds: 30, signUp: ({ name }) => Effect.succeed({ id: name }) }).pipe(
      Effect.flip,
      Effect.map(({ message }) => assert.include(message, "255"))
    )
  })

  long(it.effect)("[SIM47] the users of a rehearsal sign up too", () =>
    Effect.map(
      Sim.check(press(), { ...login, seeds: 1, previous: press(), rollback: false }),
      ({ neverSucceeded }) => assert.notInclude(neverSucceeded, "Begin")
    )
  )

  it.effect(
    "[SIM47] [SIM53] takes the users from a Layer of the node, and gives them to invariants",
    () =>
      Effect.gen(function* () {
        const reads: Record<string, boolean> = {}
        yield* Sim.check((node) => Layer.provide(press()(node), Layer.succeed(TestUsers, login)), {
          replay: replaying({ signUp: "bob" }, ...begun).replay,
          invariants: {
            *asks({ ask, users }) {
              for (const { _id: essayId } of yield* db(Essays).find({}))
                for (const each of users)
                  reads[each.id] = Option.isSome(yield* ask(each, Read, { essayId }))
            }
          }
        })
        assert.deepStrictEqual(reads, { "writer-bob": false, "writer-ada": true })
      })
  )

  it.effect("[SIM53] shows an invariant the documents as they were before a call", () =>
    Sim.check(press(), {
      ...options,
      ...replaying(...begun, { call: "Read", user, payload }, { call: "Discard", user, payload })
    })
  )

  it.effect("[SIM46] [SIM51] runs a delayed job, and only once", () =>
    Effect.gen(function* () {
      let runs = 0
      yield* Sim.check(
        press(undefined, () => runs++),
        replaying(...begun, { wait: "jobs" })
      )
      assert.strictEqual(runs, 1)
    })
  )

  const failures: Array<[string, Bug | undefined, Sim.CheckOptions]> = [
    [
      "does not match the User schema of any service",
      undefined,
      { signUp: () => Effect.succeed({ id: "a" }), seeds: [2] }
    ],
    [
      "does not take this payload",
      undefined,
      {
        ...replaying(...begun),
        invariants: {
          typo: ({ ask, users }) => Effect.map(ask(users[0]!, Read, {} as never), Option.isNone)
        }
      }
    ],
    ["requires the signUp option", undefined, { signOut: login.signOut, seeds: [2] }],
    [
      "SessionOutlived: Read",
      "no lookup",
      replaying(...begun, { signOut: "ada" }, { call: "Read", user, payload })
    ],
    [
      "failed permanently",
      "late job",
      replaying(...begun, { call: "Discard", user, payload }, { wait: "jobs" })
    ],
    [
      "is denied access",
      "job without user",
      replaying(...begun, { signUp: "bob" }, { signUp: "eve" })
    ],
    [
      "Register cannot access essays: no rule covers the caller",
      "handler without user",
      replaying({ call: "Register", payload: "a" })
    ]
  ]
  it.effect.each(failures)("[SIM47] [SIM50] [SIM51] [SIM52] reports %s", ([words, bug, given]) =>
    Effect.map(failureOf(bug, given), (text) => assert.include(text, words))
  )

  long(it.effect)("[SIM54] fails below a share of the services that it can call", () =>
    Effect.gen(function* () {
      assert.match(
        yield* failureOf(undefined, { seeds: [2], coverageMin: 0.9 }),
        /^\d+ of \d+ calls.*only 1 of the 11 services/s
      )
      assert.include(yield* failureOf(undefined, { coverageMin: 90 }), "such as 0.9")
      const coverage = { A: { succeeded: 1 }, B: {}, C: { "only nodes may call it": 0 } }
      assert.isUndefined(findShortfall(coverage, 0.5))
      assert.isDefined(findShortfall(coverage, 0.51))
    })
  )
})
