import { db } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { tagged } from "../../harness/tags.ts"
import { checkpoint } from "../src/index.ts"
import { type Commit, intercept, noReply } from "./commits.ts"
import { inActivityOf, inJob, inMessage, inWorkflow } from "./places.ts"
import { failureOf, makeCloud, Notes, written } from "./runners.ts"
import { until } from "./withMutations.ts"

const note = (text: string) => checkpoint(db(Notes).add({ text }))

for (const place of [inJob, inMessage, inActivityOf(inWorkflow)]) {
  const { name } = place
  const test = tagged(place.tags ?? [], simulated)

  test(`[WF86] a checkpoint of ${name} commits once, and returns the result of that run`, () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const [held, commits, seen] = [
        new Map<string, Commit>(),
        [] as Array<string>,
        [] as Array<unknown>
      ]
      const send = (commit: Commit, text: string) => {
        commits.push(text)
        const [, fault] = /"text":"(lost|late)"/.exec(text) ?? []
        if (fault === undefined) return commit
        if (held.has(fault)) return Effect.andThen(Effect.ignore(held.get(fault)!), commit)
        held.set(fault, commit)
        return fault === "lost" ? Effect.andThen(commit, noReply) : noReply
      }
      const work = Effect.gen(function* () {
        for (const id of yield* Effect.forEach(["lost", "late", "same", "same"], note))
          seen.push(yield* checkpoint(Effect.isSuccess(db(Notes).getOrFail(id))))
        const failing = checkpoint(function* () {
          yield* db(Notes).add({ text: "undone" })
          return yield* Effect.fail(7n)
        })
        seen.push(yield* Effect.flip(failing))
      })
      yield* Effect.all([run(intercept(send)), deploy(place.layer(work)), run(place.start)])
      yield* until(() => seen.length === 5)
      assert.deepEqual([seen, held.size], [[true, true, true, true, 7n], 2])
      assert.deepEqual(yield* run(written), ["late", "lost", "same", "same"])
      assert.notMatch(commits.join(), /receipts|cluster-steps/)
      assert.equal(new Set(commits.map((text) => /"key":"[^"]*"/.exec(text)![0])).size, 1)
    }))

  test(`[WF86] a checkpoint is refused once another runner has ${name}`, () =>
    Effect.gen(function* () {
      const { crash, deploy, run } = yield* makeCloud()
      const hasMoved = Latch.makeUnsafe()
      let held: Commit | undefined
      let work: Effect.Effect<unknown, unknown, any> = note("first runner")
      const layer = () => place.layer(Effect.suspend(() => work))
      const send = (commit: Commit) => {
        held ??= commit
        return noReply
      }
      yield* Effect.all([run(intercept(send)), deploy(layer()), run(place.start)])
      yield* until(() => held !== undefined)
      work = Effect.andThen(hasMoved.open, Effect.sleep("1 second"))
      yield* Effect.all([crash, deploy(layer()), hasMoved.await, Effect.ignore(held!)])
      assert.deepEqual(yield* run(written), [])
    }))
}

simulated(
  "[WF86] checkpoint is refused in the body of a workflow, and outside background work",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const seen: Array<string> = []
      const work = Effect.map(failureOf(note("no")), (text) => seen.push(text))
      yield* Effect.all([deploy(inWorkflow.layer(work)), run(inWorkflow.start), run(work)])
      yield* until(() => seen.length === 2)
      for (const text of seen) assert.include(text, "use transact in the body of a workflow")
    })
)
