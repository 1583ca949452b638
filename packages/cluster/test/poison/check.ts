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
import { Console, Duration, Effect, Fiber, Layer, Schedule } from "effect"
import { join } from "node:path"
import * as Hang from "../../../harness/hang.ts"
import { Ledger, readSteps, settle } from "../ledger.ts"
import * as Supervisor from "../supervisor.ts"
import { ExpireLeases } from "./leases.ts"
import { Chores, Errand, Kind, type Settings, Submit, type Task } from "./program.ts"

/** A crash of the leader pauses writes for an election. */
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

/** Returns once the cloud has acknowledged a new write. */
const write = Client.use((client) =>
  client.collection(Ledger).replace({ _id: "pulse", work: "pulse", step: "" }, { upsert: true })
).pipe(Effect.retry(Schedule.spaced("100 millis")))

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

/** After a hang, fails with the problems that are left. */
const awaitNoProblems = (seconds: number, find: ReturnType<typeof findProblems>) =>
  settle(Infinity, find).pipe(
    Hang.timeoutOrElse({ duration: seconds * 1000, orElse: () => settle(0, find) })
  )

export const run = Effect.fnUntraced(
  function* (kinds: ReadonlyArray<Kind>) {
    const file = join(import.meta.dirname, "node.ts")
    const client = yield* Client
    // A node restarts only after the others have committed a write without it.
    let outages = 0
    const whileDown = write.pipe(
      Hang.timeoutOrElse({ duration: pauseMaxMs, orElse: () => Effect.sync(() => outages++) }),
      Effect.provideService(Client, client),
      Effect.orDie,
      Effect.asVoid
    )
    const { counts, deploy, replacedPids, seeds } = yield* Supervisor.start<Settings>(
      file,
      { isMended: false },
      whileDown
    )
    for (const seed of seeds) yield* client.registerNode(seed)
    yield* Effect.suspend(() => client.call(ExpireLeases, [...replacedPids])).pipe(
      Effect.ignore,
      Effect.repeat(Schedule.spaced("500 millis")),
      Effect.forkScoped
    )

    const acknowledged: Array<string> = []
    const neighbours = yield* Effect.forkScoped(submitNeighbours(acknowledged))
    while (acknowledged.length < 9) yield* Effect.sleep("100 millis")
    const poisoned = yield* Effect.forEach(kinds, (kind) => poison(kind, counts))
    yield* Fiber.interrupt(neighbours)
    yield* awaitNoProblems(60, findProblems(acknowledged, poisoned))
    const ids = (yield* listSetAside).map(({ id }) => id)
    yield* failIf(ids.length !== poisoned.length, `set aside are ${ids.join(", ")}`)
    yield* Console.log(`${acknowledged.length} neighbours are done once, and none is set aside`)

    yield* deploy({ isMended: true })
    yield* Effect.forEach(yield* listSetAside, ({ retry }) => retry)
    yield* awaitNoProblems(30, findProblems(poisoned, []))
    yield* failIf((yield* listSetAside).length > 0, "work is still shown as set aside")
    yield* Console.log(`after the fix, retry has finished ${poisoned.join(", ")}`)

    yield* failIf(counts.downMax > 1, "a majority of the nodes was down")
    yield* failIf(outages > 0, `writes have paused for more than ${pauseMaxMs} ms`)
  },
  Hang.timeout("10 minutes"),
  Effect.scoped,
  Effect.provide(Layer.provide(Client.layer({ seeds: [] }), DistriNode.layer))
)
