/** A closed cloud whose code runs, at any place, what a test gives it. */
import { BetterAuth } from "@distri/better-auth"
import { ClusterDistri, CronJob, Queue, read, transact } from "@distri/cluster"
import {
  Client,
  CloudNode,
  type CloudNodeOptions,
  Database,
  db,
  Mutation,
  Query,
  Service,
  Topic,
  User
} from "@distri/core"
import { Deferred, Effect, Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { Activity, Workflow } from "effect/workflow"
import { type Kind, Me, Show, Tickets } from "./doors.ts"

/** Never fails. It may run several times, and the last result counts. */
export type Step = Effect.Effect<void, never, any>

const steps: Array<Step> = []
const endings: Array<Deferred.Deferred<void>> = []
const forCron: Array<number> = []

const run = (at: number) => Effect.suspend(() => steps[at]!) as Effect.Effect<void>
const end = (at: number) => Effect.asVoid(Deferred.succeed(endings[at]!, undefined))
const inBlock = (at: number) => transact(`step ${at}`, () => run(at))
const inJob: Record<string, typeof inBlock> = { job: run, "read in a job": (at) => read(run(at)) }
const inTurn = <E, R>(
  all: ReadonlyArray<number>,
  each: (at: number) => Effect.Effect<void, E, R>
) => Effect.forEach(all, (at) => Effect.andThen(each(at), end(at)), { discard: true })

const one = { user: Me, payload: Schema.Int }
class Look extends Query.make("Look", one) {}
class Guard extends Query.make("Guard", one) {}
class Shared extends Query.make("Shared", one) {}
class Change extends Mutation.make("Change", one) {}
class Plain extends Service.make("Plain", one) {}
class Callback extends Service.make("Callback", one) {}
class Hook extends Service.make("Hook", one) {}

const Work = Schema.Struct({ place: Schema.String, all: Schema.Array(Schema.Int) })
class Start extends Mutation.make("Start", { user: Me, payload: Work }) {}
class Happened extends Topic.make("Happened", Schema.Int) {}
class Ended extends Topic.make("Ended", Schema.Int) {}
class Jobs extends Queue.make("jobs", Work) {}
const Flow = Workflow.make("Flow", {
  payload: Work.fields,
  idempotencyKey: ({ all }) => String(all[0])
})

class Account extends User.make(
  "Account",
  Schema.Struct({ id: Schema.String, sessionId: Schema.String })
) {}
const auth = BetterAuth.make(Account, { secret: "x9Kq2mVb7Lp4Zr8Tn1Wc6Yd3Hf5Js0Ga" })

/** The id of a user is that of its organisation. */
const own = ({ id }: { readonly id: string }) => Effect.succeed({ org: id })

const handlers = Layer.mergeAll(
  auth.layer,
  Tickets.rules(Me, { read: own, write: own }),
  Show.toLayer((_id) => db(Tickets).distinct("text", { _id })),
  Look.toLayer(run),
  Guard.toLayer(
    (at) => Effect.as(run(at), true),
    () => Effect.void
  ),
  Shared.toLayer(() => Effect.succeed(true), run),
  Change.toLayer(run),
  Plain.toLayer(run),
  Callback.toLayer(
    Effect.fnUntraced(function* (at) {
      const [client, database] = [yield* Client, yield* Database]
      const lost = Effect.provideService(
        Effect.provideService(run(at), Client, client),
        Database,
        database
      )
      yield* Effect.promise(() => Effect.runPromise(lost))
    })
  ),
  Hook.toLayer((at) => Effect.orDie(auth.use(() => BetterAuth.run(run(at))))),
  Start.toLayer(function* (work) {
    if (work.place === "consumer") yield* Effect.forEach(work.all, Happened.publish)
    else if (work.place.includes("job")) yield* Jobs.offer(work)
    else yield* ClusterDistri.start(Flow, work)
  })
)

const workers = Layer.mergeAll(
  // The second consumer gets its event once the first has committed.
  Happened.consume("run", (at) => Effect.andThen(run(at), Ended.publish(at))),
  Ended.consume("end", end),
  Jobs.consume(({ all, place }) => inTurn(all, inJob[place] ?? inBlock)),
  CronJob.make("tick", "* * * * * *", { zone: "UTC" }, () => inTurn(forCron.splice(0), run)),
  Flow.toLayer(({ all, place }) =>
    inTurn(all, (at): Effect.Effect<void, never, any> =>
      place === "step" ? inBlock(at) : Activity.make({ name: `step ${at}`, execute: run(at) })
    )
  )
)

const Api = RpcGroup.make(Show, Look, Guard, Shared, Change, Plain, Callback, Hook, Start)

export const app = (options: CloudNodeOptions<unknown>) =>
  workers.pipe(
    Layer.provide(ClusterDistri.layer({ keepFinished: "1 day" })),
    Layer.provideMerge(CloudNode.layer(Api, { ...options, collections: [Tickets] })),
    Layer.provide(handlers)
  )

export interface Place {
  readonly name: string
  readonly kinds: ReadonlyArray<Kind>
  /** Whether its code begins as the caller, and not as nobody. */
  readonly hasCaller: boolean
  /** Runs the steps with these numbers, for a caller. */
  readonly run: (all: ReadonlyArray<number>) => Effect.Effect<unknown, unknown, Client>
}

/** A mutation that is denied fails. */
const calling = (service: Service.Any) => (all: ReadonlyArray<number>) =>
  Client.use(({ call }) =>
    Effect.forEach(
      all,
      (at) =>
        Effect.catchTag(call(service as typeof Plain, at), "NotAuthorized", () => Effect.void),
      {
        concurrency: 8
      }
    )
  )
const following = (all: ReadonlyArray<number>) =>
  Client.use(({ live }) => Effect.forEach(all, (at) => Stream.runHead(live(Shared, at))))
const awaiting = (all: ReadonlyArray<number>) =>
  Effect.forEach(all, (at) => Deferred.await(endings[at]!))
const starting = (place: string) => (all: ReadonlyArray<number>) =>
  Effect.andThen(
    Client.use(({ call }) => call(Start, { place, all })),
    awaiting(all)
  )

const reads = ["read"] as const
const writes = ["read", "write"] as const
const clients = ["narrowed", "direct", "call"] as const
const background = (name: string, kinds: Place["kinds"]): Place => ({
  name,
  kinds,
  hasCaller: false,
  run: starting(name)
})

export const places: ReadonlyArray<Place> = [
  { name: "query", kinds: reads, hasCaller: true, run: calling(Look) },
  { name: "guard", kinds: reads, hasCaller: true, run: calling(Guard) },
  { name: "shared live query", kinds: reads, hasCaller: true, run: following },
  { name: "mutation", kinds: writes, hasCaller: true, run: calling(Change) },
  { name: "plain handler", kinds: clients, hasCaller: true, run: calling(Plain) },
  { name: "promise callback", kinds: clients, hasCaller: false, run: calling(Callback) },
  // It keeps the services of its handler, and so has a user for its calls.
  { name: "hook", kinds: ["narrowed", "direct"], hasCaller: false, run: calling(Hook) },
  background("consumer", writes),
  background("job", clients),
  background("read in a job", reads),
  background("block of a job", writes),
  background("step", writes),
  background("activity", clients),
  {
    name: "cron",
    kinds: clients,
    hasCaller: false,
    run: (all) => Effect.suspend(() => (forCron.push(...all), awaiting(all)))
  }
]

/** Returns its number. */
export const addStep = (step: Step): number => {
  endings.push(Deferred.makeUnsafe())
  return steps.push(step) - 1
}
