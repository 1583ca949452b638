/** Makes the results, activities and signals of Effect's engine carry a value as a call does (FN30). */
import { exactJson } from "@distri/core/rpc/codec/exactJson"
import * as JsonMarks from "@distri/core/rpc/codec/jsonMarks"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import type * as Activity from "effect/workflow/Activity"
import type * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as Workflow from "effect/workflow/Workflow"
import { IsInActivity } from "../storage/currentWork.ts"
import { copy } from "../entities/exactValues.ts"

/** The schema of the stored reply of a run. */
export const exitOfRun = memoize(({ errorSchema: error, successSchema: success }: Workflow.Any) =>
  Schema.toCodecJson(
    Schema.Exit(exactJson(Workflow.Result({ success, error })), Schema.Never, Schema.Defect())
  )
)

/** Through text, so that a run goes on with what its replay will read: `Schema.Any` would keep a date a date. */
const asStored = (codec: Schema.Codec<unknown, unknown>, value: unknown) =>
  Effect.map(Effect.orDie(Schema.encodeEffect(codec)(value)), (json) =>
    JsonMarks.parse(JsonMarks.stringify(json ?? null))
  )

export const activity = <A extends Activity.Any>(given: A): A => {
  const { errorSchema, execute, successSchema } = given as unknown as Activity.AnyWithProps & {
    readonly execute: Effect.Effect<unknown, unknown>
  }
  const [success, error] = [exactJson(successSchema), exactJson(errorSchema)]
  return copy(given, {
    exitSchema: Schema.Exit(success, error, Schema.Defect()),
    exitSchemaPartial: Schema.Exit(success, error, Schema.Unknown),
    executeEncoded: Effect.matchEffect(Effect.provideService(execute, IsInActivity, true), {
      onSuccess: (value) => asStored(success, value),
      onFailure: (value) => Effect.flatMap(asStored(error, value), Effect.fail)
    })
  })
}

export const deferred = <D extends DurableDeferred.Any>(given: D): D => {
  const { errorSchema, successSchema } = given as unknown as DurableDeferred.AnyWithProps
  const defect = Schema.toCodecJson(Schema.Defect())
  return copy(given, {
    exitSchema: Schema.Exit(exactJson(successSchema), exactJson(errorSchema), defect)
  })
}
