/** Counts, lists and steers the jobs of queues (WF18). A queue whose name no one knows is shown as `#hash`. */
import type * as Work from "@distri/features/admin/services/Work"
import type {
  FindGroup,
  ListJobs,
  ListSchedules,
  SteerJobs,
  SteerQueue,
  SteerSchedule
} from "@distri/features/admin/services/WorkflowServices"
import { Database } from "@distri/database/node/Database"
import { Masker } from "@distri/features/monitoring/failures/Masker"
import type { Operators, SingleOperation } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import type * as Rpc from "effect/rpc/Rpc"
import type * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import {
  fromLocalReplica,
  idsPerFilterMax,
  type Job,
  Jobs,
  open,
  valuesOf
} from "../storage/collections.ts"
import { asText, hashOf } from "../storage/envelopes.ts"
import type { Controller } from "../jobs/controlsView.ts"
import { cancellationOf, dueIn, earliestFirst, itemOf } from "../jobs/stored.ts"
import { noRoom } from "../jobs/fullDatabase.ts"
import * as Tally from "../storage/tally.ts"
import * as Flow from "./flow.ts"
import { defaultLimit, didYouMean, findSimilar, notFound, refuse } from "../storage/lookups.ts"
import type { Parts } from "./parts.ts"
import * as Schedules from "./schedules.ts"

const { collection } = Jobs
const storedStates = ["pending", "queued", "completed", "failed"] as const
/** An operator sees a job that waits behind another of its key as pending. */
const queued = { state: "queued" } as const
/** Begins the cursor of a page of those, which come after the others. */
const queuedMark = "queued:"

const filters: Record<Work.JobState, Fields> = {
  pending: { state: "pending", waits: { $exists: false } },
  waiting: { state: "pending", waits: { $exists: true } },
  completed: { state: "completed" },
  failed: { state: "failed" }
}

/** A pending job whose last attempt has failed, and that no worker has. */
const retrying = { ...filters.pending, cause: { $exists: true }, claim: { $exists: false } }

const stateOf = ({ state, waits }: Job): Work.JobState => {
  if (state === "queued") return "pending"
  return state === "pending" && waits !== undefined ? "waiting" : state
}

const jobOf = (queue: string, job: Job, schema: Schema.Top | undefined): Work.Job => {
  // An earlier release kept nothing of a completed job.
  const { element, id } = job.item === "" ? { id: "", element: undefined } : itemOf(job)
  const { at, attempts, cause } = job
  const masker = new Masker()
  const payload = element === undefined ? "" : asText(element, masker, schema)
  return {
    queue,
    id,
    state: stateOf(job),
    payload,
    attempts,
    at,
    // An earlier release has stored it unmasked.
    ...(cause !== undefined && { cause: masker.text(cause) })
  }
}

const firstOf = ({ documents }: Controller, filter: Fields) =>
  Effect.map(
    documents.read({ collection, filter, sort: earliestFirst }, { ...fromLocalReplica, limit: 1 }),
    ({ found }) => found[0]?.document as Job | undefined
  )

/** The names of all queues, by hash. */
const allQueues = Effect.fnUntraced(function* (
  { controller, queueNames }: Parts,
  scheduled: ReadonlyArray<string>
) {
  const { awaitVersion, documents } = controller
  yield* awaitVersion(0)
  const names = new Map(queueNames)
  for (const name of [...Flow.stoppedQueues(controller), ...scheduled])
    names.set(hashOf(name), name)
  for (const state of storedStates)
    for (const queue of yield* valuesOf(documents, Jobs, { state }, "queue", "at", "position"))
      if (!names.has(queue) || names.get(queue) === `#${queue}`) {
        const named = yield* firstOf(controller, { state, queue, name: { $exists: true } })
        names.set(queue, named?.name ?? `#${queue}`)
      }
  return names
})

const makeSummarize = Effect.fnUntraced(function* (controller: Controller) {
  const countsOf = yield* makeCounts()
  const countsWithCauseOf = yield* makeCounts("cause")
  const lacksRoom = Effect.fnUntraced(function* (queue: string) {
    if ((yield* countsOf(queue)).waiting === 0) return false
    return (yield* firstOf(controller, { ...filters.waiting, queue, cause: noRoom })) !== undefined
  })
  const summarize = Effect.fnUntraced(function* (
    queue: string,
    name: string,
    hasSchedules: boolean
  ) {
    const counts = yield* countsOf(queue)
    const retrying = counts.pending === 0 ? 0 : (yield* countsWithCauseOf(queue)).pending
    const next = yield* firstOf(controller, { ...filters.pending, queue })
    const isDue = next !== undefined && next.at.getTime() <= (yield* Clock.currentTimeMillis)
    const { waitsFor } = isDue ? (yield* Flow.makeDescribe(controller, queue))(next) : {}
    return {
      name,
      jobs: counts,
      ...(retrying > 0 && { retrying }),
      ...(isDue && { oldestAt: next.at }),
      ...(waitsFor !== undefined && { waitsFor }),
      ...((yield* lacksRoom(queue)) && { waitsForRoom: true }),
      ...(hasSchedules && { hasSchedules }),
      ...Flow.summarize(controller, queue, name)
    }
  })
  return { lacksRoom, summarize }
})

export const make = Effect.fnUntraced(function* (parts: Parts) {
  const { controller, queueNames, queueSchemas } = parts
  const schedules = yield* Schedules.make(parts)
  const findQueue = Effect.fnUntraced(function* (name: string) {
    const names = yield* allQueues(parts, yield* schedules.queues)
    const queue = [hashOf(name), name.slice(1)].find((each) => names.has(each))
    return queue ?? (yield* notFound(`queue ${JSON.stringify(name)}`, [...names.values()]))
  })

  const { lacksRoom, summarize } = yield* makeSummarize(controller)
  const { readPage, readPending } = yield* makePages
  return {
    summaries: Effect.gen(function* () {
      const scheduled: ReadonlyArray<string> = yield* schedules.queues
      const names = yield* allQueues(parts, scheduled)
      return yield* Effect.forEach(names, ([queue, name]) =>
        summarize(queue, name, scheduled.includes(name))
      )
    }),
    listSchedules: (query: Rpc.Payload<typeof ListSchedules>) =>
      Effect.andThen(findQueue(query.queue), schedules.list(query)),
    steerSchedule: (order: Rpc.Payload<typeof SteerSchedule>) =>
      Effect.andThen(findQueue(order.queue), schedules.steer(order)),
    list: Effect.fnUntraced(function* (query: Rpc.Payload<typeof ListJobs>) {
      const { cursor, limit = defaultLimit, queue: name, state = "failed" } = query
      const queue = yield* findQueue(name)
      const { found, next } = yield* state === "pending"
        ? readPending(queue, limit, cursor)
        : readPage({ ...filters[state], queue }, limit, cursor)
      const describe = yield* Flow.makeDescribe(controller, queue)
      const schema = queueSchemas.get(queueNames.get(queue) ?? name)
      const isBlocked = yield* lacksRoom(queue)
      return {
        jobs: found.map(({ document }) => {
          const job = { ...jobOf(name, document, schema), ...describe(document) }
          const waits = job.state === "waiting" ? job.cause === noRoom : job.waitsFor === "worker"
          return isBlocked && waits ? { ...job, waitsForRoom: true } : job
        }),
        ...(next !== undefined && { next })
      }
    }),
    steer: yield* makeSteer(findQueue),
    steerQueue: (order: Rpc.Payload<typeof SteerQueue>) =>
      Effect.andThen(findQueue(order.queue), Flow.steer(controller, order)),
    findGroup: (query: Rpc.Payload<typeof FindGroup>) =>
      Effect.andThen(findQueue(query.queue), Flow.findGroup(controller, query))
  }
})

/** Builds a function that counts the jobs of a queue without a scan (WF54). */
const makeCounts = (required?: string) =>
  Effect.map(
    Tally.make(collection, ["state", "queue", "waits"], required),
    (tally) => (wanted: string) =>
      Effect.map(tally, (groups) => {
        const counts = Record.map(filters, () => 0)
        for (const { count, values } of groups) {
          const [state, queue, waits] = values
          if (queue === wanted)
            counts[stateOf({ state, waits: waits ?? undefined } as Job)] += count
        }
        return counts
      })
  )

const makePages = Effect.map(open(Jobs), (jobs) => {
  const readPage = (filter: Fields, limit: number, cursor?: string) =>
    Effect.catchTag(
      jobs.read({ filter: filter as never, sort: earliestFirst }, { limit, cursor }),
      ["CursorInvalid", "CursorExpired"],
      () => notFound("page at this cursor; list from the start")
    )
  const readPending = Effect.fnUntraced(function* (queue: string, limit: number, cursor?: string) {
    const isPastHeads = cursor?.startsWith(queuedMark) === true
    const heads = isPastHeads
      ? undefined
      : yield* readPage({ ...filters.pending, queue }, limit, cursor)
    if (heads?.next !== undefined) return heads
    const found = heads?.found ?? []
    const from = isPastHeads ? cursor.slice(queuedMark.length) || undefined : undefined
    const rest = yield* readPage({ ...queued, queue }, Math.max(1, limit - found.length), from)
    if (found.length === limit)
      return { found, next: rest.found.length > 0 ? queuedMark : undefined }
    return { found: [...found, ...rest.found], next: rest.next && queuedMark + rest.next }
  })
  return { readPage, readPending }
})

/** The states from which each action starts. */
const startStates = {
  cancel: ["pending", "waiting"],
  retry: ["failed", "waiting"],
  delete: ["failed", "waiting", "completed"]
} as const

const retry = (state: Job["state"]) => ({
  set: { state, attempts: 0 },
  unset: ["claim", "waits", "deliveries", "strikes"],
  ...dueIn(0)
})

/** The writes of an action on the jobs that match all of `conditions`. */
const operationsOf = (
  action: keyof typeof startStates,
  conditions: ReadonlyArray<Fields>
): ReadonlyArray<SingleOperation> => {
  const update = (changes: Operators, ...more: Array<Fields>): SingleOperation => ({
    _tag: "UpdateDocuments",
    collection,
    filter: { $and: [...conditions, ...more] },
    ...changes
  })
  if (action === "delete")
    return [{ _tag: "DeleteDocuments", collection, filter: { $and: conditions } }]
  if (action === "cancel") return [update(cancellationOf("an operator has cancelled it"))]
  return [
    update(retry("pending"), { formerKey: { $exists: false } }),
    // Another job of its key may run by now, so it joins the line again.
    update({ ...retry("queued"), rename: { formerKey: "key" } }, { formerKey: { $exists: true } })
  ]
}

const noSuchJob = Effect.fnUntraced(function* (
  { getAll }: Database["Service"],
  name: string,
  id: string
) {
  const similar = yield* findSimilar(id, (ids) => {
    const hashes = ids.map((each) => hashOf(name, each))
    return Effect.map(getAll(collection, hashes, fromLocalReplica), (found) =>
      ids.find((_, at) => found[at] !== null)
    )
  })
  return yield* notFound(`job ${JSON.stringify(id)} in the queue ${name}${didYouMean(similar)}`)
})

const makeSteer = <E>(findQueue: (name: string) => Effect.Effect<string, E>) =>
  Effect.map(Effect.all([Database, open(Jobs)]), ([database, jobs]) => {
    const { documents } = database
    const find = (filter: Fields) =>
      jobs.stream({ filter: filter as never, sort: earliestFirst }, { limit: 1000 }).pipe(
        Stream.map(({ document }) => ({
          _id: document._id,
          state: stateOf(document)
        })),
        Stream.runCollect
      )
    return Effect.fnUntraced(function* ({
      action,
      id,
      queue: name
    }: Rpc.Payload<typeof SteerJobs>) {
      const queue = yield* findQueue(name)
      if (id === undefined && action === "cancel") return yield* refuse("name the job to cancel")
      // Without the name of its queue, the id of a job is only in its item.
      const byItem = {
        state: { $in: storedStates },
        queue,
        item: { $prefix: `{"id":${JSON.stringify(id)}` }
      }
      const byId = queue === hashOf(name) ? { _id: hashOf(name, id ?? "") } : byItem
      const targets = yield* find(id === undefined ? { ...filters.failed, queue } : byId)
      if (id !== undefined && targets.length === 0) return yield* noSuchJob(database, name, id)
      const state = targets[0]?.state ?? "failed"
      if (action === "retry" && state === "pending") {
        const filter = { ...retrying, _id: targets[0]!._id }
        const runNow = { _tag: "UpdateDocuments", collection, filter, ...dueIn(0) } as const
        if ((yield* documents.execute(runNow)).matched > 0) return 1
        return yield* refuse(`the job ${JSON.stringify(id)} is pending, but waits for no retry`)
      }
      const allowed: ReadonlyArray<string> = startStates[action]
      if (!allowed.includes(state))
        return yield* refuse(
          `the job ${JSON.stringify(id)} is ${state}; ${action} is for one that is ${allowed.join(" or ")}`
        )
      let count = 0
      for (const page of Arr.chunksOf(targets, idsPerFilterMax)) {
        const ids = { _id: { $in: page.map(({ _id }) => _id) } }
        const isInState = state === "pending" ? { $or: [filters.pending, queued] } : filters[state]
        for (const operation of operationsOf(action, [ids, isInState]))
          count += (yield* documents.execute(operation)).matched
      }
      return count
    })
  })
