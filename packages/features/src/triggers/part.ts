/** Adds to a node with triggers the service that lists them (TG9). */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { findStoredExpiry } from "@distri/database/node/triggers/triggerGate"
import { inForce, withRecord } from "@distri/database/node/triggers/triggerRecords"
import type { Triggers } from "@distri/database/node/triggers/triggers"
import { dissentOf, isAlike } from "@distri/database/node/pure/TriggersInForce"
import * as Host from "@distri/functions/Host"
import type { NodePart } from "../node/NodePart.ts"
import { ListTriggers } from "./TriggerServices.ts"
import { checkHistory } from "./historyFields.ts"
import * as Survey from "./survey.ts"

export const partsFor = (triggers: Triggers, node: string): Array<NodePart> => {
  if (triggers.all.length === 0) return []
  for (const { history, source } of triggers.all) if (history) checkHistory(history, source)
  const handlers = Layer.unwrap(start(triggers, node)) as never
  return [{ services: [ListTriggers], collections: [], handlers }]
}

const start = Effect.fnUntraced(function* (triggers: Triggers, node: string) {
  const [host, survey] = [yield* Host.make(node), yield* Survey.make(node, triggers)]
  return ListTriggers.toLayer(
    Effect.fnUntraced(function* ({ asksOthers }) {
      if (asksOthers) yield* Effect.ignore(host.latest)
      // Before the survey: a node that it misses has started later, and so knows these records.
      const state = host.current()
      const found = asksOthers ? yield* survey : undefined
      const names = [...triggers.sources, ...withRecord(state), ...(found?.collections ?? [])]
      return Arr.dedupe(names).flatMap((collection) => {
        const [own, stored] = [triggers.declaredFor(collection), inForce(state, collection) ?? []]
        const voices = found?.voicesOn(collection)
        const declared = voices?.flatMap((voice) => voice.declared ?? []) ?? own
        const all = voices ? [...stored, ...declared] : [...declared, ...stored]
        return Arr.dedupeWith(all, (a, b) => a.name === b.name).map((trigger) => {
          const dissent = voices ? dissentOf(trigger, voices) : []
          const expiry = findStoredExpiry(state, collection, [trigger])
          if (expiry !== undefined) dissent.push(expiry)
          if (voices && dissent.length === 0 && !stored.some((each) => isAlike(each, trigger)))
            dissent.push("not yet in force")
          const [isHistory, isDeclared] = [
            "fields" in trigger,
            own.some((it) => isAlike(it, trigger))
          ]
          return { ...trigger, collection, isHistory, isDeclared, dissent }
        })
      })
    })
  )
})
