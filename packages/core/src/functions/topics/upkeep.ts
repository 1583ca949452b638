/**
 * Watches all topics, whether or not this node has their consumers. Every node has the metrics of their lag. The leader
 * also deletes old events, warns of a consumer that no node runs, and at last forgets it (EV6, EV7).
 */
import * as Effect from "effect/Effect"
import * as Base from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { ReplicatedLog, type Unavailable } from "../../log/ReplicatedLog.ts"
import * as Instruments from "../../rpc/Instruments.ts"
import type { Overloaded } from "../../rpc/RpcError.ts"
import * as Rules from "../pure/Consumer.ts"
import type { Host } from "../Host.ts"
import * as Storage from "./storage.ts"

const checkEvery = "10 seconds"
const warnEveryMs = 60 * 60_000
/** The events of one log entry, so that other writes do not wait long. */
const deletesMax = 1000

export interface Status extends Rules.Progress {
  readonly consumer: Storage.StoredConsumer
  readonly next: Storage.Event | undefined
  readonly backlog: number
}

export const statusesOf = (
  host: Host,
  state: State
): Effect.Effect<ReadonlyArray<Status>, Unavailable | Overloaded> =>
  Effect.forEach(
    Storage.allConsumers(state),
    Effect.fnUntraced(function* (consumer) {
      const [next] = yield* host.run(() => Storage.nextEvents(state, consumer, 1))
      return { consumer, next, backlog: yield* host.run(() => Storage.backlogOf(state, consumer)) }
    })
  )

export const forget = (host: Host, { _id: id, rev }: Storage.StoredConsumer) =>
  host.write(
    Storage.updateConsumer(id, { ifRev: rev }, { isForgotten: true, holder: null, failure: null })
  )

/** Never ends. */
export const run = Effect.fnUntraced(function* (host: Host) {
  const { leads } = yield* ReplicatedLog
  const report = yield* makeMetrics(host)
  const reportAbsent = makeAbsenceReport(host)
  const check = Effect.gen(function* () {
    const state = host.current()
    const statuses = yield* statusesOf(host, state)
    report(statuses)
    const isLeader = yield* leads
    yield* reportAbsent(isLeader ? statuses : [])
    if (isLeader) yield* deleteOldEvents(host, state, statuses)
  })
  // After a failure, the next check finds the same work.
  return yield* Effect.forever(Effect.andThen(Effect.ignore(check), Effect.sleep(checkEvery)))
})

const deleteOldEvents = Effect.fnUntraced(function* (
  host: Host,
  state: State,
  statuses: ReadonlyArray<Status>
) {
  const events = Tree.get(state.collections, Storage.Events.collection)
  const stored = { events: events ? Base.size(events) : 0, bytes: events?.bytes ?? 0 }
  const time = { nowMs: host.nowMs(), logMs: state.time }
  for (const [topic, oldestMs] of yield* host.run(() => Storage.oldestEvents(state))) {
    const ofTopic = statuses.filter(({ consumer }) => consumer.topic === topic)
    const beforeMs = Rules.deletableBeforeMs(ofTopic, stored, time)
    if (oldestMs < beforeMs)
      yield* Effect.repeat(host.write(Storage.deleteEvents(topic, beforeMs, deletesMax)), {
        while: ({ matched }) => matched === deletesMax
      })
  }
})

const makeAbsenceReport = (host: Host) => {
  let absences = new Map<string, { readonly sinceMs: number; warnAtMs: number }>()
  return Effect.fnUntraced(function* (statuses: ReadonlyArray<Status>) {
    const [nowMs, elapsedMs] = [host.nowMs(), host.elapsedMs()]
    const absent = statuses.filter((status) => Rules.isAbsent(status, nowMs))
    // The first warning waits for a check or two, because the nodes of a cloud do not start at once.
    const noticed = () => ({ sinceMs: elapsedMs, warnAtMs: elapsedMs + 15_000 })
    absences = new Map(absent.map(({ consumer: { _id } }) => [_id, absences.get(_id) ?? noticed()]))
    for (const status of absent) {
      const { backlog, consumer } = status
      const { _id: id } = consumer
      const absence = absences.get(id)!
      if (Rules.shouldForget(status, nowMs, elapsedMs - absence.sinceMs)) {
        yield* forget(host, consumer)
        yield* Effect.logError(
          `no node has run the consumer ${id} for ${Rules.forgetAfterDays} days, so it is forgotten, and misses ${backlog} events`
        )
      } else if (elapsedMs >= absence.warnAtMs) {
        absence.warnAtMs = elapsedMs + warnEveryMs
        yield* Effect.logWarning(
          `no node runs the consumer ${id}, and ${backlog} events are kept for it, for up to ${Rules.forgetAfterDays} days; start a node that has it or, if the program no longer does, run: distri consumers forget ${id}`
        )
      }
    }
  })
}

/** Returns the function that takes the latest statuses. Exporters read synchronously. */
const makeMetrics = Effect.fnUntraced(function* (host: Host) {
  const { gauge } = yield* Instruments.make(host.node)
  const latest = new Map<string, { readonly backlog: number; readonly lagS: number }>()
  const register = ({ _id: id, name, topic }: Rules.Consumer) => {
    const labels = { "distri.topic": topic, "distri.consumer": name }
    const backlog = () => latest.get(id)!.backlog
    const lag = () => latest.get(id)!.lagS
    gauge("distri.consumer.backlog", "Events that wait for a consumer.", backlog, labels)
    gauge("distri.consumer.lag", "Age of a consumer's next event.", lag, { ...labels, unit: "s" })
  }
  return (statuses: ReadonlyArray<Status>) => {
    for (const { backlog, consumer, next } of statuses) {
      if (!latest.has(consumer._id)) register(consumer)
      const isBehind = next !== undefined && !consumer.isForgotten
      const lagS = isBehind ? Math.max(0, host.nowMs() - next.atMs) / 1000 : 0
      latest.set(consumer._id, { backlog: isBehind ? backlog : 0, lagS })
    }
  }
})
