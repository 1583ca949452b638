/**
 * Refuses to leave a number to the triggers if it does not agree with the documents that it counts (BK40).
 *
 * Triggers only add to what is there. An interrupted restore leaves a post with the count of replies that are not yet
 * back, and a manual edit has the same effect. A number agrees if the changes since the backup explain all of its change.
 */
import { batchMax } from "@distri/store/command/Limits"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { failCommand } from "../terminal/Program.ts"
import * as Plan from "../loading/plan.ts"
import { changesIn, replay } from "./probes.ts"
import type { Upgrade } from "../loading/upgrading.ts"

interface Request {
  /** Compares each collection that has triggers. */
  readonly firing: ReadonlyArray<Plan.Plan>
  /** The triggers about which the operator has not decided. */
  readonly unnamed: ReadonlyArray<string>
  readonly wanted: ReadonlyArray<Plan.Changes>
  /** `wanted` without the documents that are left to the triggers. */
  readonly part: ReadonlyArray<Plan.Changes>
  readonly upgrade: Upgrade
}

interface Sum {
  /** What the changes since the backup have added. */
  expected: number
  /** Whether the restore undoes one of them. */
  isUndone: boolean
}

export const refuse = Effect.fnUntraced(function* (request: Request) {
  const { firing, part, unnamed, upgrade, wanted } = request
  const left = new Map<string, Map<string, Map<string, Sum>>>()
  for (const { below, changed, source } of part) {
    const ids = [...changed, ...below].filter((id) => !Plan.restores(part, source.name, id))
    if (ids.length > 0) left.set(source.name, new Map(ids.map((id) => [id, new Map()])))
  }
  if (left.size === 0 || unnamed.length === 0) return

  for (const plan of firing)
    for (const isUndone of [true, false]) {
      const { name } = plan.source
      const changes = Stream.filter(
        changesIn(plan),
        ({ id }) => Plan.restores(part, name, id) === isUndone
      )
      yield* Stream.runForEach(
        Stream.grouped(changes, batchMax),
        Effect.fnUntraced(function* (batch) {
          for (const { collection, id, steps } of (yield* replay(name, batch)).written) {
            const sums = left.get(collection)?.get(id)
            for (const [field, step] of Object.entries(sums ? steps : {})) {
              const sum = sums!.get(field) ?? { expected: 0, isUndone }
              sums!.set(field, { ...sum, expected: sum.expected + step })
            }
          }
        })
      )
    }

  for (const { source } of part) {
    const { name } = source
    const byId = left.get(name)
    if (byId === undefined) continue
    const wrong: Array<string> = []
    const documents = Stream.filter(source.documents, ({ _id }) => !!byId.get(_id)?.size)
    yield* Plan.forEachWithCurrent({ upgrade }, name, documents, (document, current) => {
      for (const [field, { expected, isUndone }] of byId.get(document._id)!) {
        const [was, is] = [Number(document[field] ?? 0), Number(current?.[field] ?? 0)]
        const matters = isUndone || Plan.restores(wanted, name, document._id)
        if (matters && !isClose(is, was + expected)) wrong.push(`${field} of "${document._id}"`)
      }
    })
    if (wrong.length > 0)
      return yield* failCommand(
        `triggers keep numbers in ${name} that are wrong now, as after an interrupted restore, so nothing was restored: ${describe(wrong)}\nrecompute them from the documents that exist, and repeat the command; or undo all later changes with --filter and --drop; to leave them as they are, as when the application also writes them, add --run-trigger ${unnamed}`
      )
  }
})

/** A sum of fractions depends on the order of its terms. */
export const isClose = (a: number, b: number) =>
  Math.abs(a - b) <= 1e-12 * Math.max(1000, Math.abs(a), Math.abs(b))

const describe = (wrong: ReadonlyArray<string>) =>
  wrong.slice(0, 5).join(", ") + (wrong.length > 5 ? ` and ${wrong.length - 5} more` : "")
