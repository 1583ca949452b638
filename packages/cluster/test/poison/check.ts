/** Submits poisoned work among innocent work, sees it set aside, deploys the fix, and retries it. */
import {
  Client,
  ListJobs,
  ListRuns,
  SteerJobs,
  SteerMessage,
  SteerRun,
  SummarizeWork
} from "@distri/core"
import { DistriNode } from "@distri/node"
import { Clock, Console, Duration, Effect, Fiber, Schedule } from "effect"
import { join } from "node:path"
import { Ledger, readSteps, settle } from "../ledger.ts"
import * as Supervisor from "../supervisor.ts"
import { Chores, Errand, Kind, type Settings, Submit, type Task } from "./program.ts"

/** A crash of the leader pauses writes for an election. Two nodes that are down pause them for a restart. */
const pauseMaxMs = 5000
const crashesMax = 6

const insist = Effect.retry({ times: 50, schedule: Schedule.spaced("200 millis") })
const failIf = (isWrong: boolean, message: string) =>
  isWrong ? Effect.fail(new Error(message)) : Effect.void

const entry = <A, E>(
  { cause, payload }: { readonly cause?: string; readonly payload: string },
  retry: Effect.Effect<A, E>
) => ({ id: (JSON.parse(payload) as Task).id, cause, retry: Effect.orDie(Effect.asVoid(retry)) })

/** All that an operator sees as given up, each with the action that retries it. */
const listSetAside = Effect.gen(function* () {
  const client = yield* Client
  const [action, queue, workflow] = ["retry" as const, Chores.name, Errand._tag]
  const { held } = yield* client.call(SummarizeWork, undefined)
  const { jobs } = yield* client.call(ListJobs, { queue, state: "failed" })
  const { runs } = yield* client.call(ListRuns, { states: ["set-aside", "failed"] })
  return [
    ...held
      .filter(({ state }) => state === "set-aside")
      .map((each) => entry(each, client.call(SteerMessage, { id: each.id, action }))),
    ...jobs.map((each) => entry(each, client.call(SteerJobs, { queue, id: each.id, action }))),
    ...runs.map((each) => entry(each, client.call(SteerRun, { workflow, id: each.id, action })))
  ]
}).pipe(insist)

/** Writes ten times a second until the scope closes. Returns the longest time between two acknowledgements. */
const keepWriting = Effect.gen(function* () {
  const ledger = (yield* Client).collection(Ledger)
  let [lastMs, longestMs] = [yield* Clock.currentTimeMillis, 0]
  const longest = Effect.map(Clock.currentTimeMillis, (nowMs) =>
    Math.max(longestMs, nowMs - lastMs)
  )
  yield* Effect.gen(function* () {
    yield* ledger.replace({ _id: "pulse", work: "pulse", step: `${lastMs}` }, { upsert: true })
    longestMs = yield* longest
    lastMs = yield* Clock.currentTimeMillis
  }).pipe(Effect.ignore, Effect.delay("100 millis"), Effect.forever, Effect.forkScoped)
  return longest
})

/** Submits innocent tasks of all kinds in turn. Every fourth is slow, so that each crash hits some. */
const submitNeighbours = Effect.fnUntraced(function* (acknowledged: Array<string>) {
  const client = yield* Client
  for (let number = 0; ; number++) {
    const kind = Kind.literals[number % Kind.literals.length]!
    const id = `${kind}-${number}`
    const task = { kind, id, takesMs: number % 4 === 0 ? 4000 : 0, isPoisoned: false }
    if (yield* Effect.isSuccess(client.call(Submit, task))) acknowledged.push(id)
    yield* Effect.sleep("200 millis")
  }
})

/** Returns the id of the task, once it is shown as set aside. */
const poison = Effect.fnUntraced(function* (kind: Kind, counts: { readonly crashes: number }) {
  const id = `poisoned-${kind}`
  const before = counts.crashes
  const task = { kind, id, takesMs: 100, isPoisoned: true }
  yield* insist((yield* Client).call(Submit, task, { idempotencyKey: id }))
  const [time, shown] = yield* Effect.map(listSetAside, (all) =>
    all.find((each) => each.id === id)
  ).pipe(
    Effect.delay("500 millis"),
    Effect.repeat({
      until: (found) => found !== undefined || counts.crashes > before + crashesMax
    }),
    Effect.timed
  )
  const after = `after ${counts.crashes - before} crashes and ${Math.round(Duration.toSeconds(time))} s`
  yield* failIf(shown === undefined, `the poisoned ${kind} is not set aside ${after}`)
  yield* Console.log(`the poisoned ${kind} is set aside ${after}: ${shown!.cause}`)
  return id
})

/** Each task that was accepted is done once, except `held`. Also covers those without an acknowledgement. */
const findProblems = (acknowledged: ReadonlyArray<string>, held: ReadonlyArray<string>) =>
  Effect.map(readSteps, (ledger) =>
    [...new Set([...acknowledged, ...Object.keys(ledger)])]
      .filter((id) => id !== "pulse")
      .filter((id) => `${ledger[id]}` !== (held.includes(id) ? "accepted" : "accepted,done"))
      .map((id) => `${id} has the steps [${ledger[id] ?? []}]`)
  )

export const run = Effect.fnUntraced(
  function* (kinds: ReadonlyArray<Kind>, leaseMs: number) {
    const file = join(import.meta.dirname, "node.ts")
    const { counts, deploy, seeds } = yield* Supervisor.start<Settings>(file, {
      isMended: false,
      leaseMs
    })
    yield* Effect.gen(function* () {
      const acknowledged: Array<string> = []
      const longestPause = yield* keepWriting
      const neighbours = yield* Effect.forkScoped(submitNeighbours(acknowledged))
      yield* Effect.sleep("2 seconds")
      const poisoned = yield* Effect.forEach(kinds, (kind) => poison(kind, counts))
      yield* Fiber.interrupt(neighbours)
      yield* settle(60, findProblems(acknowledged, poisoned))
      const ids = (yield* listSetAside).map(({ id }) => id)
      yield* failIf(ids.length !== poisoned.length, `set aside are ${ids.join(", ")}`)
      yield* Console.log(`${acknowledged.length} neighbours are done once, and none is set aside`)

      yield* deploy({ isMended: true, leaseMs })
      yield* Effect.forEach(yield* listSetAside, ({ retry }) => retry)
      yield* settle(30, findProblems(poisoned, []))
      yield* failIf((yield* listSetAside).length > 0, "work is still shown as set aside")
      yield* Console.log(`after the fix, retry has finished ${poisoned.join(", ")}`)

      const pauseMs = yield* longestPause
      yield* Console.log(
        `longest pause of the writes: ${pauseMs} ms; most nodes down at once: ${counts.downMax}`
      )
      yield* failIf(counts.downMax > 1, "a majority of the nodes was down")
      yield* failIf(pauseMs > pauseMaxMs, `writes have paused for more than ${pauseMaxMs} ms`)
    }).pipe(Effect.scoped, Effect.provide(Client.layer({ seeds })))
  },
  Effect.timeout("10 minutes"),
  Effect.scoped,
  Effect.provide(DistriNode.layer)
)
