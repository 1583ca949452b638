/** Lets a tool say who makes its edits, which triggers and histories then get (TG10). */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { operatorHeader } from "@distri/features/triggers/TriggerServices"
import { CurrentHeaders } from "@distri/rpc/request/Claims"

export const OperatorName = Context.Reference<string | undefined>("@distri/core/OperatorName", {
  defaultValue: () => undefined
})

export const withOperator = <A, E>(call: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.flatMap(OperatorName, (name) =>
    name === undefined
      ? call
      : Effect.provideService(call, CurrentHeaders, { [operatorHeader]: name.slice(0, 100) })
  )
