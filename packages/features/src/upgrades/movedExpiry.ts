/**
 * Deletes the expired documents of the current schema while the stored expiry still names the earlier field (DB79). The
 * store has one expiry for a collection, which the outdated documents and a rollback need until the migration ends.
 */
import * as Effect from "effect/Effect"
import { expiryOf } from "@distri/store/state/Collections"
import * as Tree from "@distri/store/tree/Tree"
import { date } from "@distri/store/value/Compare"
import type { Any } from "@distri/database/collection/schema/Definition"
import { movesExpiry } from "@distri/database/node/upgrades/transitions"
import { asUpkeep } from "@distri/database/node/triggers/triggerGate"
import type { Host } from "@distri/functions/Host"
import { noCorrection, scan, sourceOf } from "@distri/functions/stored/scan"
import { leaderTask } from "@distri/log/leaderTask"

const earliest = date(-8.64e15)
const limit = 200
/** If the log's time is behind this node's clock. */
const retryMs = 500
const waitMaxMs = 60_000

/** Never ends. Its one item is the time at which the next document expires. */
export const expireMoved = (host: Host, definition: Any, path: string) => {
  const { collection } = definition
  const dated = { collection, filter: { [path]: { $gte: earliest } }, sort: [[path, 1]] } as const
  return leaderTask({
    name: `the expiry of "${collection}"`,
    onChange: host.onState,
    hasWork: () =>
      movesExpiry(definition, Tree.get(host.current().collections, collection)?.options.expires),
    items: Effect.fnUntraced(function* () {
      const times: Array<string> = []
      yield* scan(sourceOf(host), noCorrection, { ...dated, limit: 1 }, ({ document }) =>
        times.push(String(expiryOf(path, document)))
      )
      return times
    }),
    step: Effect.fnUntraced(function* (time) {
      const leftMs = Number(time) - Math.max(host.nowMs(), host.current().time)
      if (leftMs > 0) return { afterMs: Math.min(leftMs, waitMaxMs), weight: 0 }
      const deletion = { _tag: "DeleteDocuments", ...dated, due: path, limit } as const
      const { matched } = yield* asUpkeep(host.documents.execute(deletion))
      return { afterMs: matched === 0 ? retryMs : 0, weight: 0 }
    })
  })
}
