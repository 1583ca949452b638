/**
 * Watches all topics, whether or not this node has their consumers. Every node has the metrics of their lag. The leader
 * also deletes old events, and warns of a consumer that no node runs (EV6, EV7).
 */
import * as Effect from "effect/Effect"
import * as Base from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { leaderTask } from "@distri/log/leaderTask"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Instruments from "@distri/rpc/wire/Instruments"
import type { Overloaded } from "@distri/rpc/request/RpcError"
import * as Rules from "./pure/Consumer.ts"
import type { Host } from "@distri/functions/Host"
import * as Storage from "./storage.ts"

const sampleEveryMs = 10_000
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

type OnSample = (listener: (statuses: ReadonlyArray<Status>) => void) => void

/** Never ends. The samples for the metrics also wake the leader's tasks, so a write costs them nothing. */
export const run = Effect.fnUntraced(function* (host: Host) {
  const listeners = [yield* makeMetrics(host)]
  const onSample: OnSample = (listener) => void listeners.push(listener)
  const sample = Effect.suspend(() => statusesOf(host, host.current())).pipe(
    Effect.map((statuses) => listeners.forEach((listener) => listener(statuses))),
    Effect.ignore,
    Effect.andThen(Effect.sleep(sampleEveryMs))
  )
  return yield* Effect.raceAllFirst([
    deleteOldEvents(host, onSample),
    reportAbsent(host, onSample),
    Effect.forever(sample)
  ])
})

const deleteOldEvents = (host: Host, onSample: OnSample) => {
  let isStale = false
  let deletable = new Map<string, number>()
  return leaderTask({
    name: "the deletion of old events",
    onChange: (wake) =>
      onSample(() => {
        isStale = true
        wake()
      }),
    hasWork: () => isStale || deletable.size > 0,
    items: Effect.fnUntraced(function* () {
      if (isStale) deletable = yield* findDeletable(host, host.current())
      isStale = false
      return deletable.keys()
    }),
    step: Effect.fnUntraced(function* (topic: string) {
      const beforeMs = deletable.get(topic)!
      // After a failure, the next search decides anew: a consumer may have been added by then.
      deletable.delete(topic)
      const { matched } = yield* host.write(Storage.deleteEvents(topic, beforeMs, deletesMax))
      if (matched === deletesMax) deletable.set(topic, beforeMs)
      // No rest, because the deletion has to keep up with the publishers.
      return { weight: 0 }
    }),
    reset: () => deletable.clear()
  })
}

/** For each topic that has old events, the log time before which they are deleted. */
const findDeletable = Effect.fnUntraced(function* (host: Host, state: State) {
  const events = Tree.get(state.collections, Storage.Events.collection)
  const stored = { events: events ? Base.size(events) : 0, bytes: events?.bytes ?? 0 }
  const time = { nowMs: host.nowMs(), logMs: state.time }
  const consumers = Storage.allConsumers(state)
  const deletable = new Map<string, number>()
  for (const [topic, oldestMs] of yield* host.run(() => Storage.oldestEvents(state))) {
    // Consumers can only keep events for longer.
    if (oldestMs >= Rules.deletableBeforeMs([], stored, time)) continue
    const progress = yield* Effect.forEach(
      consumers.filter((consumer) => consumer.topic === topic),
      (consumer) =>
        Effect.map(
          host.run(() => Storage.nextEvents(state, consumer, 1)),
          ([next]) => ({ consumer, next })
        )
    )
    const beforeMs = Rules.deletableBeforeMs(progress, stored, time)
    if (oldestMs < beforeMs) deletable.set(topic, beforeMs)
  }
  return deletable
})

const reportAbsent = (host: Host, onSample: OnSample) => {
  let absent = new Map<string, Status>()
  /** Those that have had no step since the last sample. */
  let unseen = new Set<string>()
  const warnAtMs = new Map<string, number>()
  const step = Effect.fnUntraced(function* (id: string) {
    if (!unseen.delete(id)) return
    const elapsedMs = host.elapsedMs()
    // The first warning waits for a sample or two, because the nodes of a cloud do not start at once.
    if (!warnAtMs.has(id)) warnAtMs.set(id, elapsedMs + 15_000)
    if (elapsedMs < warnAtMs.get(id)!) return
    warnAtMs.set(id, elapsedMs + warnEveryMs)
    yield* Effect.logWarning(
      `no node runs the consumer ${id}, and ${absent.get(id)!.backlog} events are kept for it; start a node that has it or, if the program no longer does, run: distri consumers forget ${id}`
    )
  })
  return leaderTask({
    name: "the report of an absent consumer",
    onChange: (wake) =>
      onSample((statuses) => {
        const found = statuses.filter((status) => Rules.isAbsent(status, host.nowMs()))
        absent = new Map(found.map((status) => [status.consumer._id, status]))
        unseen = new Set(absent.keys())
        for (const id of warnAtMs.keys()) if (!absent.has(id)) warnAtMs.delete(id)
        wake()
      }),
    hasWork: () => absent.size > 0,
    items: () => Effect.succeed(unseen),
    step,
    reset: () => warnAtMs.clear()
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
