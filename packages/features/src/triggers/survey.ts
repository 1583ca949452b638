/** Asks the running nodes which triggers they declare (TG9). */
import * as Effect from "effect/Effect"
import type { Triggers } from "@distri/database/node/triggers/triggers"
import type { Voice } from "@distri/database/node/pure/TriggersInForce"
import { ListTriggers } from "./TriggerServices.ts"
import { ComputeOnly, isComputeOnly } from "../node/ComputeOnly.ts"
import { ifNotOffered, makeSurvey } from "../node/runningNodes.ts"

export const make = Effect.fnUntraced(function* (self: string, triggers: Triggers) {
  const survey = yield* makeSurvey(self, (call, info) =>
    Effect.all({
      all: ifNotOffered(call(ListTriggers, { asksOthers: false }), []),
      listed: isComputeOnly(info) ? call(ComputeOnly, undefined) : Effect.undefined
    })
  )
  return Effect.map(survey, ({ isComplete, voices }) => ({
    isComplete,
    collections: voices.flatMap(
      ({ reply }) => reply?.all.map(({ collection }) => collection) ?? []
    ),
    /** A compute-only node has a say only in the collections that it lists (LM32). */
    voicesOn: (collection: string): Array<Voice> => [
      { node: self, declared: triggers.declaredFor(collection) },
      ...voices
        .filter(({ reply }) => reply?.listed?.includes(collection) !== false)
        .map(({ isLeaving, node, reply }) => ({
          node,
          isLeaving,
          declared: reply?.all.filter((each) => each.collection === collection && each.isDeclared)
        }))
    ]
  }))
})
