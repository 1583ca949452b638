/**
 * Reports a document that has reused an id before the cascade of that id, and so has inherited documents (RF9).
 * A node that lacks the reference does not check, and `gate.ts` protects only a parent that already has children.
 */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import type { Change } from "@distri/store/watch/Change"
import type { Host } from "../Host.ts"
import { sourceOf } from "../stored/scan.ts"
import { edgesTo, findReferrers } from "./edges.ts"
import { type Notice, Notices } from "./notices.ts"
import { nameOf, names, recordsIn, valuesMax } from "./storage.ts"

/** A write that races a delete follows it closely in the log, so only the latest deletes matter. */
const deletesMax = 10_000

type Deletion = Pick<Change, "collection" | "id" | "index" | "kind">

/** Never ends. */
export const reportInherited = Effect.fnUntraced(function* (host: Host) {
  const reused = yield* Queue.dropping<Deletion>(deletesMax)
  let [recent, earlier] = [new Map<string, Deletion>(), new Map<string, Deletion>()]
  const note = ({ collection, id, index, kind }: Change) => {
    if (kind === "updated" || host.references.to(collection).length === 0) return
    const name = `${collection} ${id}`
    if (kind !== "added") {
      if (recent.size === deletesMax) [recent, earlier] = [new Map(), recent]
      recent.set(name, { collection, id, index, kind })
      return
    }
    const deletion = recent.get(name) ?? earlier.get(name)
    // Only a bulk load deletes and adds a referenced document in one entry, and means to keep its children.
    const isSwap = deletion?.kind === "deleted" && deletion.index === index
    if (deletion !== undefined && !isSwap) Queue.offerUnsafe(reused, deletion)
  }
  host.onChanges({
    push: (_, changes) => {
      for (const change of changes) if (change.kind !== "dropped") note(change)
    },
    reset: () => {}
  })
  for (;;) {
    const deletion = yield* Queue.take(reused)
    // The state of an entry is published after its changes.
    yield* Effect.exit(Effect.andThen(host.latest, warnIfInherited(host, deletion)))
  }
})

const warnIfInherited = Effect.fnUntraced(function* (host: Host, deletion: Deletion) {
  const { collection, id, index } = deletion
  const source = sourceOf(host)
  const gone = { collection, key: "_id", values: [id] }
  const notices = (yield* recordsIn(source, Notices.collection)) as ReadonlyArray<Notice>
  if (notices.some((each) => each.kind === "swap" && names(each, gone, id))) return
  for (const edge of edgesTo(host.references, gone)) {
    const referrers = yield* findReferrers(source, edge, gone.values, valuesMax)
    const older = referrers.find(({ stored }) => stored.rev < index)
    if (older === undefined) continue
    host.warn(
      "inherited",
      `${nameOf(edge)} ${id}`,
      () =>
        `"${id}" of "${collection}" was added again before the cascade of its delete or expiry, so documents of "${edge.from.collection}" such as "${older.document._id}" now refer to the new document; delete or change them, and reuse ids only in a mutation`
    )
  }
})
