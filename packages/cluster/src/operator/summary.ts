/** Sums up all work of the cloud, from this node's replica. */
import * as Clock from "effect/Clock"
import * as ClusterCron from "effect/cluster/ClusterCron"
import * as Context from "effect/Context"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Num from "effect/Number"
import type * as Work from "@distri/features/admin/services/Work"
import { Masker } from "@distri/features/monitoring/failures/Masker"
import type { WorkSummary } from "@distri/features/admin/services/Work"
import { Database } from "@distri/database/node/Database"
import * as Forecast from "@distri/database/node/pure/Forecast"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import {
  fromLocalReplica,
  Jobs,
  open,
  type Request,
  Requests,
  Runs,
  Steps
} from "../storage/collections.ts"
import { cronPrefix } from "../storage/effectInternals.ts"
import { asText, compareIds, dateOf, envelopeOf, timeOf } from "../storage/envelopes.ts"
import { isScheduled } from "../entities/cron.ts"
import { isCronRun, wasSkipped } from "../entities/cronOrder.ts"
import { makeMeasure } from "../storage/quota.ts"
import type { Operator } from "../workflows/operator.ts"
import type { Parts } from "./parts.ts"

const heldMax = 100
const recentCronRuns = 20

const byName = <A extends { readonly name: string }>(all: ReadonlyArray<A>) =>
  all.toSorted((one, other) => (one.name < other.name ? -1 : 1))

const earliest = (times: ReadonlyArray<number>) =>
  times.length === 0 ? undefined : dateOf(times.reduce((one, other) => Math.min(one, other)))

/** Leaves out the fields that are undefined. */
const present = <A extends object>(fields: A) =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as {
    [Key in keyof A]?: Exclude<A[Key], undefined>
  }

const describeSchedule = (cron: Cron.Cron): string =>
  [Cron.format(cron), ...Option.toArray(cron.tz).map(DateTime.zoneToString)].join(" ")

const heldMessageOf = ({ entities }: Parts, request: Request): Work.HeldMessage => {
  const { address, payload, tag } = envelopeOf(request)
  const { _id: id, entityType, held } = request
  const sentAt = dateOf(timeOf(id))
  const { cause, isFailed, state } = held!
  const masker = new Masker()
  return {
    id,
    entityType,
    entityId: address.entityId,
    tag,
    state,
    ...(isFailed && { isFailed }),
    payload: asText(payload, masker, entities.payloadSchemaOf(entityType, tag)),
    sentAt,
    cause: masker.text(cause)
  }
}

const oldestOf = (parts: Parts, held: ReadonlyArray<Request>) =>
  held
    .toSorted((one, other) => compareIds(one._id, other._id))
    .slice(0, heldMax)
    .map((request) => heldMessageOf(parts, request))

export const make = Effect.fnUntraced(function* <E>(
  parts: Parts,
  queues: Effect.Effect<Work.WorkSummary["queues"], E>,
  runs: Operator
) {
  const measure = yield* makeMeasure(parts.bytesMax)
  const requests = yield* open(Requests)
  const withForecast = yield* makeForecast

  const summarizeCron = Effect.fnUntraced(function* (
    type: string,
    pending: ReadonlyArray<Request>
  ) {
    const annotations = parts.entities.get(type)?.protocol.annotations
    const cron = annotations && Context.getOrUndefined(annotations, ClusterCron.CronSchedule)?.cron
    const { found } = yield* requests.read(
      { filter: { isPending: false, entityType: type }, sort: [["finishedAt", -1]] },
      { ...fromLocalReplica, limit: recentCronRuns }
    )
    const isOnSchedule = ({ deliverAt }: Request) =>
      deliverAt > 0 && (cron === undefined || isScheduled(cron, dateOf(deliverAt)))
    const ended = found.map(({ document }) => document)
    const failed = pending.filter((each) => each.entityType === type && each.held?.isFailed)
    const lastEnded = ended.find((each) => isCronRun(each) && !wasSkipped(each))
    const lastMs = failed.reduce(
      (ms, each) => Math.max(ms, each.deliverAt),
      lastEnded?.deliverAt ?? 0
    )
    const next = pending.filter(
      (each) => each.entityType === type && !each.held && isOnSchedule(each)
    )
    return {
      name: type.slice(cronPrefix.length),
      ...present({
        schedule: cron && describeSchedule(cron),
        nextAt: earliest(next.map(({ deliverAt }) => deliverAt)),
        lastAt: lastMs === 0 ? undefined : dateOf(lastMs),
        failed: failed.length || undefined,
        skipped: ended.find(({ skipped }) => skipped !== undefined)?.skipped
      })
    }
  })

  return Effect.gen(function* () {
    const { bytesMax, entities, keepMs, messages } = parts
    const pending = Array.from(yield* messages.pending, ({ request }) => request)
    const nowMs = yield* Clock.currentTimeMillis
    const due = pending.filter((each) => each.deliverAt <= nowMs && !each.held)
    const oldestAt = earliest(due.map(({ _id, deliverAt }) => Math.max(deliverAt, timeOf(_id))))
    const held = pending.filter((each) => each.held)
    const pendingCron = pending.filter(({ entityType }) => entityType.startsWith(cronPrefix))
    const cronTypes = new Set([
      ...entities.types().filter((type) => type.startsWith(cronPrefix)),
      ...pendingCron.map(({ entityType }) => entityType)
    ])
    const { bytes } = yield* measure
    const signals = yield* runs.orphans.list(heldMax)
    const summary: Work.WorkSummary = {
      workflows: byName(yield* runs.summarize),
      queues: byName(yield* queues),
      crons: byName(yield* Effect.forEach(cronTypes, (type) => summarizeCron(type, pendingCron))),
      backlog: { messages: due.length, ...present({ oldestAt }) },
      held: [...oldestOf(parts, held), ...signals.held].slice(0, heldMax),
      heldCount: held.length + signals.count,
      space: { bytes, bytesMax, ...(keepMs < Infinity && { keepFinishedMs: keepMs }) }
    }
    return yield* withForecast(summary, signals.count)
  })
})

const amountsOf = (bytes: number) => ({ maxBytes: bytes, maxDocuments: 0, memory: 0 })

/**
 * Estimates when failed work, which nothing deletes, will have filled `bytesMax`, and warns of that (WF119).
 *
 * Returns a function that takes a summary as a sample, and adds the forecast to it. `signals` lack a run.
 */
const makeForecast = Effect.map(Database, ({ collections, host }) => {
  let history = Forecast.empty
  return Effect.fnUntraced(function* (summary: WorkSummary, signals: number) {
    const { crons, queues, space, workflows } = summary
    const sizes = new Map((yield* collections).map((each) => [each.name, each]))
    /** Takes each failed item for an average one. The first collection has one document for each item. */
    const sizeOf = (failed: ReadonlyArray<number>, ...all: Array<{ collection: string }>) => {
      const stored = all.map(({ collection }) => sizes.get(collection))
      const bytes = Num.sumAll(stored.map((each) => each?.bytes ?? 0))
      return amountsOf((Num.sumAll(failed) * bytes) / (stored[0]?.documents || 1))
    }
    const measure = () =>
      new Map([
        [
          "jobs",
          sizeOf(
            queues.map(({ jobs }) => jobs.failed),
            Jobs
          )
        ],
        [
          "runs",
          sizeOf(
            workflows.map(({ runs }) => runs.failed),
            Runs,
            Steps
          )
        ],
        ["signals", sizeOf([signals], Runs, Steps)],
        [
          "cron runs",
          sizeOf(
            crons.map(({ failed = 0 }) => failed),
            Requests
          )
        ]
      ])
    history = Forecast.record(history, yield* monotonicMs, measure)
    const [used, max] = [amountsOf(space.bytes), amountsOf(space.bytesMax)]
    const forecast = Forecast.estimate(history, used, max, () => false)
    if (forecast === undefined) return summary
    const { collection: kind, fullInMs, isSoon } = forecast
    if (isSoon)
      host!.warn(
        "failed work",
        kind,
        () =>
          `at the current rate, failed ${kind} will fill bytesMax within ${Math.ceil(fullInMs / 3_600_000)} h, and new work is then refused; retry or delete them with distri ${kind === "jobs" ? "queues" : "workflows"}, or raise bytesMax`
      )
    return { ...summary, space: { ...space, fullInMs } }
  })
})
