/** The recorded application. Each job adds a line to the trace of its queue. */
import {
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  Mutation,
  Query,
  Vector
} from "distri"
import { App } from "distri/app"
import { Queue, RetryAfterError, transact } from "distri/cluster"
import { Duration, Effect, Schema } from "effect"
import { listen } from "../api/support.ts"
import { dimensions, nearest } from "./data.ts"

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    team: Schema.String,
    embedding: Vector.schema(dimensions)
  }),
  indexes: [{ name: "meaning", keys: ["team", "embedding.$vector"] }],
  open: true
}) {}

export class Articles extends Collection.make("articles", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String }),
  indexes: [{ name: "words", keys: ["text.$words"] }],
  open: true
}) {}

export class Traces extends Collection.make("traces", {
  document: Schema.Struct({ _id: Schema.String, lines: Schema.Array(Schema.String) }),
  open: true
}) {}

/** A job is the name of its team, and a number: `a1`. */
const group = (job: string) => job[0]!
const rate = { jobs: 3, per: "1 day" } as const

const queues = {
  renders: Queue.make("renders", Schema.String, { limits: { running: 2 } }),
  mails: Queue.make("mails", Schema.String, { group, limits: { running: 1 } }),
  imports: Queue.make("imports", Schema.String, { group }),
  reports: Queue.make("reports", Schema.String, { limits: { rate } }),
  tags: Queue.make("tags", Schema.String, { group, groupLimits: { rate } }),
  hooks: Queue.make("hooks", Schema.String, { limits: { running: 1 } })
}

export type QueueName = keyof typeof queues
export const queueNames = Object.keys(queues) as Array<QueueName>
const QueueName = Schema.Literals(queueNames)

export class Offer extends Mutation.make("Offer", {
  payload: Schema.Struct({
    queue: QueueName,
    job: Schema.String,
    priority: Schema.Literals([1, 3, 5])
  })
}) {}

/** Pauses or resumes `mails`, and the group `a` of `imports`. Returns whether each has changed. */
export class SetPaused extends Mutation.make("SetPaused", {
  payload: Schema.Boolean,
  success: Schema.Array(Schema.Boolean)
}) {}

export class Nearest extends Query.make("Nearest", {
  payload: Schema.Struct({ limit: Schema.Int, cursor: Schema.optional(Schema.String) }),
  success: Schema.Struct({
    documents: Schema.Array(Schema.Struct({ _id: Schema.String, $score: Schema.Number })),
    next: Schema.optionalKey(Schema.String)
  })
}) {}

const handlers = [
  Offer.toLayer(({ job, priority, queue }) =>
    Effect.asVoid(queues[queue].offer(job, { id: job, priority }))
  ),
  SetPaused.toLayer((isPaused) => {
    const { imports, mails } = queues
    return Effect.all(
      isPaused
        ? [mails.pause(), imports.pauseGroup("a")]
        : [mails.resume(), imports.resumeGroup("a")]
    )
  }),
  Nearest.toLayer((page) => db(Notes).page({ filter: nearest(50), ...page }))
] as const

const trace = (queue: QueueName, line: string, step = "trace") =>
  transact(step, function* () {
    yield* db(Traces).update(queue, { push: { lines: line } }, { upsert: true })
  })

/** How many jobs of `renders` this process runs, and the most that it has run at once. */
export const renders = { running: 0, most: 0 }

/** While the data is `recorded`, renders never end, and the receiver of hooks is busy. */
export type Stage = "recorded" | "later"

/** More workers than any limit allows, so that only the limits hold jobs back. */
const options = { concurrency: 4 }

const workersOf = (stage: Stage) => [
  queues.renders.consume(function* (job, { idempotencyKey }) {
    renders.most = Math.max(renders.most, ++renders.running)
    yield* Effect.gen(function* () {
      yield* trace("renders", `begin ${job} ${idempotencyKey}`, "begin")
      yield* stage === "recorded" ? Effect.never : Effect.sleep("200 millis")
      yield* trace("renders", `end ${job} ${idempotencyKey}`, "end")
    }).pipe(Effect.ensuring(Effect.sync(() => renders.running--)))
  }, options),
  queues.hooks.consume(function* (job) {
    if (stage === "recorded")
      return yield* new RetryAfterError({ message: "busy", delay: "1 day", holdBack: "queue" })
    yield* trace("hooks", job)
  }, options),
  ...(["mails", "imports", "reports", "tags"] as const).map((name) =>
    queues[name].consume((job) => trace(name, job), options)
  )
]

const cluster = "record"

/** Where the node keeps its database. */
export type Place = Pick<CloudNodeOptions<unknown>, "data" | "engine" | "log">

/** Runs a program as the operator of a node. */
export const onNode = <A, E, R>(place: Place, stage: Stage, program: Effect.Effect<A, E, R>) => {
  const app = App.make({
    name: cluster,
    api: [Offer, SetPaused, Nearest],
    collections: [Notes, Articles, Traces],
    handlers,
    workers: workersOf(stage),
    work: { keepFinished: Duration.days(365) }
  })
  return CloudNode.use(({ address }) =>
    Effect.provide(program, Client.layer({ seeds: [address], cluster, operator: true }))
  ).pipe(Effect.provide(app.node({ name: "a", listen, ...place })))
}
