/** Stores the names of a starting node's triggers, and logs how they differ from those of the node before it (TG9). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Base from "@distri/store/state/Base"
import * as Tree from "@distri/store/tree/Tree"
import type { FunctionHost } from "../../../database/node/FunctionHost.ts"
import { triggersCollection as collection } from "../../../database/node/internal/systemCollections.ts"
import { quote, recordedFor, recordsIn } from "../../../database/node/internal/triggerRecords.ts"
import * as WriteHold from "../../../database/node/writeHold.ts"
import * as Host from "../../../functions/Host.ts"

export const areDue = (host: FunctionHost | undefined): boolean =>
  host !== undefined && (host.triggers.all.length > 0 || recordsIn(host.current()) !== undefined)

/** Goes on in the background if the database is unavailable. */
export const store = Effect.fnUntraced(function* (node: string, isComputeOnly: boolean) {
  const host = yield* Host.make(node)
  const storing = Effect.gen(function* () {
    const records = recordsIn(yield* host.latest)
    if (records === undefined) yield* host.write({ _tag: "CreateCollection", collection })
    const recorded = records ? Array.from(Tree.entries(records), ([name]) => name) : []
    const own = host.triggers.all.map(({ source }) => source.collection)
    // A compute-only node may run a smaller program.
    for (const name of new Set([...own, ...recorded]))
      if (!isComputeOnly || host.triggers.lists(name)) yield* update(host, name)
  })
  const fiber = yield* Effect.forkScoped(Effect.retry(storing, Schedule.spaced("200 millis")))
  if (!WriteHold.isHeld(host)) yield* Effect.timeoutOption(Fiber.await(fiber), "2 seconds")
})

const update = Effect.fnUntraced(function* (host: Host.Host, id: string) {
  const state = host.current()
  const names = host.triggers.of(id)?.map(({ name }) => name) ?? []
  const before = recordedFor(state, id) ?? []
  const added = names.filter((name) => !before.includes(name))
  const removed = before.filter((name) => !names.includes(name))
  if (added.length + removed.length === 0) return
  // Before the write, whose outcome may remain unknown.
  if (removed.length > 0)
    yield* Effect.logWarning(
      `this node lacks the triggers ${quote(removed)} of "${id}", so its writes skip them; if you add them again, backfill what they maintain`
    )
  const stored = Tree.get(state.collections, id)
  if (added.length > 0 && stored !== undefined && Base.size(stored) > 0)
    yield* Effect.logWarning(
      `the triggers ${quote(added)} of "${id}" are new, and have not seen its earlier writes; once "distri db triggers" shows them on all nodes, backfill what they maintain`
    )
  yield* host.write(
    names.length === 0
      ? { _tag: "DeleteDocument", collection, id }
      : { _tag: "UpdateDocument", collection, id, replace: { _id: id, names }, upsert: true }
  )
})
