/**
 * Tells all nodes that the deletes of a bound are far behind, so that each delays its inserts (KP8).
 *
 * Only the leader knows that. It stores a marker beside the bound, which is a stored format. A new leader removes the
 * marker unless it is behind too.
 */
import * as Effect from "effect/Effect"
import type { Any } from "@distri/database/collection/schema/Definition"
import { Bounds, inForce, recordIn } from "@distri/database/node/bounds/bounds"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import type { Host } from "@distri/functions/Host"
import { leaderTask } from "@distri/log/leaderTask"

export type Backpressure = ReturnType<typeof make>

export const make = (host: Host, definition: Any) => {
  const marker = { collection: Bounds.collection, id: `${definition.collection} is behind` }
  const isMarked = () => recordIn(host.current(), marker.id) !== undefined
  let [isBehind, wake] = [false, () => {}]
  const update = () => {
    const isSignaled =
      isMarked() && inForce(host.current(), definition) !== undefined && !WriteHold.isHeld(host)
    host.throttle?.set(definition.collection, isBehind || isSignaled)
    wake()
  }
  return {
    /** Call it when the stored bounds change, or a hold begins or ends. */
    update,
    set: (value: boolean) => {
      if (isBehind === value) return
      isBehind = value
      update()
    },
    /** Never ends. */
    publish: leaderTask({
      name: `the bound of "${definition.collection}"`,
      onChange: (given) => void (wake = given),
      hasWork: () => isBehind !== isMarked() && !WriteHold.isHeld(host),
      step: () =>
        host
          .write(
            isBehind
              ? { _tag: "UpdateDocument", ...marker, replace: { _id: marker.id }, upsert: true }
              : { _tag: "DeleteDocument", ...marker }
          )
          .pipe(
            // An earlier leader has removed it.
            Effect.catchTag("BatchRefused", () => Effect.void),
            Effect.as({ weight: 0 })
          )
    })
  }
}
