/** The stage that enforces references: it checks a write, and cascades its deletes (RF2 to RF4). No rule limits a cascade. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import { pageMax } from "@distri/store/command/Limits"
import type { DbOperation } from "../DbWrite.ts"
import * as Cascade from "../references/cascade.ts"
import * as Checks from "../references/checks.ts"
import type { Stage, Writer } from "./Stage.ts"

export const references: Stage = {
  appliesTo: ({ references: all }, { collection }) =>
    all.from(collection).length + all.to(collection).length > 0,

  check: (applied, { writer }) =>
    checkAll(applied, {
      get: writer.get,
      followCascades: writer.followCascades,
      dependOnIds: dependOnIdsFor(writer),
      visibleIn: applied.visibleIn ?? (() => Effect.undefined)
    }),

  follow: ({ changes, definition }, { writer }) => {
    const deleted = Checks.deletedIn(changes)
    return deleted.length === 0
      ? undefined
      : Cascade.cascade(cascadeStepsOf(writer), definition.collection, deleted)
  }
}

const checkAll = Effect.fnUntraced(function* (applied: Checks.Applied, steps: Checks.Steps) {
  yield* Checks.checkReuse(applied, steps)
  yield* Checks.checkTargets(applied, steps)
  yield* Checks.checkRefusals(applied, steps)
})

/** Records a count, so that a change of such a document is no conflict. */
const dependOnIdsFor = memoize(({ select }: Writer): Checks.Steps["dependOnIds"] => {
  const required = new Set<string>()
  return (definition, ids) => {
    const { collection } = definition
    const fresh = ids.filter((id) => !required.has(`${collection}/${id}`))
    for (const id of fresh) required.add(`${collection}/${id}`)
    return Effect.forEach(Arr.chunksOf(fresh, pageMax), ($in) =>
      select(definition, { collection, filter: { _id: { $in } }, count: true })
    )
  }
})

/** The cascades of one mutation share a budget. */
const cascadeStepsOf = memoize(
  ({ abort, apply, newId, open, select, source }: Writer): Cascade.Steps => ({
    used: { documents: 0, searches: 0 },
    dependOn: select,
    newId,
    source,
    write: (definition, operations) => {
      const operation = { _tag: "Batch", operations } as DbOperation
      // The delete has been published, so the handler must not go on without its cascade.
      return open(definition) ?? apply({ definition, operation }).pipe(Effect.catch(abort))
    }
  })
)
