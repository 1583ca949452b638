/** Lets a node take part in bringing triggers into force, and list its own (TG9). */
import * as Arr from "effect/Array"
import { identity } from "effect/Function"
import type * as SchemaAST from "effect/SchemaAST"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { findStoredExpiry } from "@distri/database/node/triggers/triggerGate"
import { inForce, withRecord } from "@distri/database/node/triggers/triggerRecords"
import type { Triggers } from "@distri/database/node/triggers/triggers"
import { dissentOf, isAlike } from "@distri/database/node/pure/TriggersInForce"
import * as Host from "@distri/functions/Host"
import type { Any } from "@distri/database/collection/schema/Definition"
import {
  declaredFieldsOf,
  lowestAt,
  schemaAt
} from "@distri/database/collection/schema/schemaFields"
import { isStoredFile } from "@distri/database/protocol/StoredFile"
import { builtInName, mapChildren } from "@distri/rpc/base/effectInternals"
import { Database } from "@distri/database/node/Database"
import { ListTriggers } from "./TriggerServices.ts"
import type { NodePart, NodeSetup } from "../node/NodePart.ts"
import { maintain, makeSurvey } from "./records.ts"

export const part = ({ node, triggers }: NodeSetup, isComputeOnly: boolean): NodePart => {
  const beforeReady = () => Database.use(({ host }) => maintain(node, host!, isComputeOnly))
  if (triggers.all.length === 0) return { beforeReady }
  for (const { history, source } of triggers.all) if (history) checkHistory(history, source)
  return { services: [ListTriggers], handlers: Layer.unwrap(start(triggers, node)), beforeReady }
}

const start = Effect.fnUntraced(function* (triggers: Triggers, node: string) {
  const [host, survey] = [yield* Host.make(node), yield* makeSurvey(node, triggers)]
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

/**
 * Checks the fields of a history against the schema of its collection (TG12).
 *
 * Throws a `TypeError` for a history that cannot work, or that would keep a secret.
 */
const checkHistory = (history: Any, { collection, document: { ast } }: Any): void => {
  const { fields, tenant } = history.declaredHistory!
  const reject = (issue: string) => new TypeError(`the history "${history.collection}" ${issue}`)
  const declared = declaredFieldsOf(ast)
  for (const field of fields) {
    if (declared?.has(field) === false)
      throw reject(
        `cannot record "${field}"; choose top-level fields of "${collection}": ${[...declared.keys()].join(", ")}`
      )
    const found = findUnrecordable(schemaAt(ast, field)?.ast ?? ast)
    if (found !== undefined)
      throw reject(`cannot record "${field}", because it has ${found}; remove it from fields`)
  }
  const ofTenant = tenant === undefined ? undefined : schemaAt(ast, tenant)?.ast
  const secret = ofTenant && findUnrecordable(ofTenant)
  if (secret) throw reject(`cannot have the tenant "${tenant}", because it has ${secret}`)
  if (tenant !== undefined && lowestAt(ast, tenant) !== "")
    throw reject(`has the tenant "${tenant}", which must be a string that every document has`)
}

const findUnrecordable = (field: SchemaAST.AST): string | undefined => {
  // A recursive schema may make a new one at each level.
  let suspendsLeft = 100
  const seen = new Set<SchemaAST.AST>()
  let found: string | undefined
  const visit = (ast: SchemaAST.AST): SchemaAST.AST => {
    if (seen.has(ast)) return ast
    seen.add(ast)
    if (builtInName(ast) === "Redacted") found = "a Redacted value, which must not be copied"
    if (isStoredFile(ast)) found = "a file, which the entries would keep from being deleted"
    if (ast._tag !== "Suspend") mapChildren(ast, visit, identity)
    else if (suspendsLeft-- > 0) visit(ast.thunk())
    return ast
  }
  visit(field)
  return found
}
