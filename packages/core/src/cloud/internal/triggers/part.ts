/** Adds to a node with triggers the service that lists them, and the watch for nodes that skip them (TG9). */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { Any } from "../../../database/collection/Collection.ts"
import { quote } from "../../../database/node/internal/triggerRecords.ts"
import type { Triggers } from "../../../database/node/internal/triggers.ts"
import { NodeTable } from "../../../nodes/NodeTable.ts"
import type { NodePart } from "../../NodePart.ts"
import { ListTriggers } from "../../TriggerServices.ts"
import * as Agreement from "../data/agreement.ts"
import { checkHistory } from "./historyFields.ts"

export const partsFor = (triggers: Triggers, node: string): Array<NodePart> => {
  if (triggers.all.length === 0) return []
  for (const { history, source } of triggers.all) if (history) checkHistory(history, source)
  const handlers = Layer.unwrap(start(triggers, node)) as never
  return [{ services: [ListTriggers], collections: [], isPrivate: false, handlers }]
}

const noun = "set of triggers"

const start = Effect.fnUntraced(function* (triggers: Triggers, node: string) {
  const namesOf = ({ collection }: Any) => triggers.of(collection)!.map(({ name }) => name)
  const findDissent = yield* Agreement.make(node, {
    noun,
    agrees: (call, source) =>
      Effect.map(call(ListTriggers, { asksOthers: false }), (all) =>
        namesOf(source).every((name) =>
          all.some((each) => each.collection === source.collection && each.name === name)
        )
      )
  })
  const sources = [...new Set(triggers.all.map(({ source }) => source))]
  const survey = Effect.map(
    Effect.forEach(sources, findDissent, { concurrency: "unbounded" }),
    (all) => new Map(sources.map((source, at) => [source, all[at]!]))
  )
  yield* Effect.forkScoped(watch(survey, namesOf))
  return ListTriggers.toLayer(({ asksOthers }) =>
    Effect.map(asksOthers ? survey : Effect.undefined, (dissent) =>
      triggers.all.map(({ history, name, on, source }) => ({
        collection: source.collection,
        name,
        isHistory: history !== undefined,
        on,
        dissent: dissent?.get(source) ?? []
      }))
    )
  )
})

/** Asks the nodes whenever one becomes ready or leaves. A node of release 0.5.0 cannot say by itself that it skips. */
const watch = Effect.fnUntraced(function* (
  survey: Effect.Effect<ReadonlyMap<Any, ReadonlyArray<string>>>,
  namesOf: (source: Any) => ReadonlyArray<string>
) {
  const hasChanged = Latch.makeUnsafe()
  yield* SubscriptionRef.changes((yield* NodeTable).nodes).pipe(
    Stream.map((views) =>
      [...views.values()]
        .filter(({ info, status }) => info.state === "ready" && status !== "down")
        .map(({ info }) => `${info.node} ${info.incarnation}`)
        .join()
    ),
    Stream.changes,
    Stream.runForEach(() => hasChanged.open),
    Effect.forkScoped
  )
  const warned = new Map<Any, Set<string>>()
  for (let isSettled = true; ;) {
    yield* isSettled ? hasChanged.await : Effect.timeoutOption(hasChanged.await, "5 seconds")
    hasChanged.closeUnsafe()
    const found = yield* survey
    isSettled = [...found.values()].every(({ length }) => length === 0)
    for (const [source, dissent] of found) {
      const subject = `the triggers of "${source.collection}" (${quote(namesOf(source))})`
      const known = warned.get(source) ?? new Set()
      for (const reason of dissent.filter((each) => each.endsWith(noun) && !known.has(each))) {
        warned.set(source, known.add(reason))
        yield* Effect.logWarning(
          `${reason}, so its writes may skip ${subject}; finish the deploy, and then backfill what they maintain`
        )
      }
      if (dissent.length === 0 && warned.delete(source))
        yield* Effect.logInfo(`all nodes now run ${subject}`)
    }
  }
})
