/** The time, random numbers, the database and HTTP in the body of a workflow. */
import { Database } from "@distri/core"
import { assert } from "@effect/vitest"
import { Clock, Effect, Layer, Random } from "effect"
import { SecureRandom } from "effect/crypto/SecureRandom"
import { HttpClient, HttpClientResponse } from "effect/http"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { describeRun, Flow, makeCloud, nap, step, untilState, written } from "./runners.ts"

type Body = Effect.Effect<unknown, unknown, any>

const programOf = (body: Body) => Flow.toLayer(() => Effect.asVoid(Effect.mapError(body, String)))
const together = (...all: Array<Body>) => Effect.all(all, { concurrency: "unbounded" })
const slow = (name: string, ms: number) => Activity.make({ name, execute: Effect.sleep(ms) })
const start = (id: string) => Flow.execute({ id }, { discard: true })

simulated("[WF122] each replay gets the same times and random numbers, also in a branch", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const seen = new Map<string, Set<number>>()
    const note = (name: string, value: Effect.Effect<number>) =>
      Effect.map(value, (it) => seen.set(name, (seen.get(name) ?? new Set()).add(it)))
    const look = (at: string) =>
      Effect.all([note(`time ${at}`, Clock.currentTimeMillis), note(`random ${at}`, Random.next)])
    const body = Effect.all([
      look("first"),
      nap(5000, "one"),
      look("rested"),
      together(Effect.andThen(slow("a", 900), look("a")), Effect.andThen(slow("b", 1), look("b"))),
      nap(5000, "two")
    ])
    yield* deploy(programOf(body))
    const id = yield* run(start("one"))
    yield* Effect.andThen(Effect.sleep("7 seconds"), deploy(programOf(body)))
    assert.equal((yield* run(untilState(id, "completed"))).stepCount, 4)
    const all = [...seen.values()].flatMap((values) => [...values])
    assert.deepEqual([all.length, new Set(all).size], [8, 8])
    const timeOf = (at: string) => [...seen.get(`time ${at}`)!][0]!
    assert.closeTo(timeOf("rested") - timeOf("first"), 5100, 100)
    assert.closeTo(timeOf("a") - timeOf("b"), 900, 100)
    yield* run(Flow.execute({ id: "two" }))
    assert.equal(seen.get("random first")!.size, 2)
  })
)

simulated("[WF122] a run whose journal has no times is compensated when it is cancelled", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const steps = Effect.all([Flow.withCompensation(step("pay"), () => step("refund")), nap(1e6)])
    yield* deploy(programOf(steps))
    const id = yield* run(start("one"))
    yield* run(untilState(id, "suspended"))
    yield* deploy(programOf(Effect.andThen(Clock.currentTimeMillis, steps)))
    yield* run(Effect.andThen(Flow.interrupt(id), untilState(id, "cancelled")))
    assert.deepEqual(yield* run(written), ["pay", "refund"])
  })
)

const add = { _tag: "AddDocument", collection: "notes", document: { text: "bare" } } as const
const http = HttpClient.make((request) =>
  Effect.sync(() => HttpClientResponse.fromWeb(request, new Response("")))
)

for (const [what, mistake, cause] of [
  ["a read", written, /read the database again; move that into an activity/],
  ["a write", Database.use(({ documents }) => documents.execute(add)), /write to the database/],
  ["a request", Effect.withTracerEnabled(http.get("http://localhost/"), true), /an HTTP request/],
  ["a UUID", SecureRandom.use((random) => random.uuidV4()), /use SecureRandom/],
  ["the time in a branch", together(Clock.currentTimeMillis, nap(1)), /execute: DateTime.now/],
  ["a number in a branch", together(Random.next, nap(1)), /execute: Random.next/]
] as const)
  simulated(
    `[WF122] [WF123] a run is held until its body has moved this into a step: ${what}`,
    () =>
      Effect.gen(function* () {
        const { deploy, run } = yield* makeCloud()
        const bodyWith = (middle: Body) =>
          programOf(Effect.all([step("pay"), middle, step("ship")]))
        yield* deploy(bodyWith(Effect.ignoreCause(mistake as Body)))
        const id = yield* run(start("one"))
        yield* Effect.sleep("1 second")
        assert.match((yield* run(describeRun(id))).cause ?? "", cause)
        assert.deepEqual(yield* run(written), ["pay"])
        const execute = Effect.asVoid(Effect.orDie(mistake as Body))
        yield* deploy(Layer.fresh(bodyWith(Activity.make({ name: "fixed", execute }))))
        yield* run(untilState(id, "completed"))
      })
  )
