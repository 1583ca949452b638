/** Decides in which form the outcome of a call is stored (SE20-SE22). */
import * as Effect from "effect/Effect"
import { identity, memoize } from "effect/Function"
import type { AST } from "effect/SchemaAST"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { languageOfNode } from "../../database/node/DatabaseServicesV2.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { NodeTable, type NodeView } from "../../nodes/NodeTable.ts"
import * as Service from "../../rpc/Service.ts"
import type { CallId, Outcome } from "./outcomes.ts"
import { builtInName, mapChildren } from "../../effectInternals.ts"

/** Release 0.1.0 reads only `plain`. `keyedOutcomes.ts` has the others. */
export type Form = "plain" | "keyed" | "sealed"

export const make = Effect.fnUntraced(function* (host: FunctionHost) {
  const { nodes } = yield* NodeTable
  return (service: Service.Any, { place }: CallId, outcome?: Outcome): Form => {
    const { secret } = Service.optionsOf(service)
    if (secret === true) return "sealed"
    const mayRollBack = host.current().language < 4
    if (mayRollBack && hasLanguage3(SubscriptionRef.getUnsafe(nodes))) return "plain"
    if (secret ?? (seemsSecret(service) || hasJwt(outcome))) return "sealed"
    // Unlike that of a slot, a key that a program gives may come again much later, and so after a rollback.
    return mayRollBack && place.seq === 0 ? "plain" : "keyed"
  }
})

/** Whether a node runs 0.1.0, or keeps the way back to it. Earlier releases have no mutations. */
const hasLanguage3 = memoize((nodes: ReadonlyMap<string, NodeView>) =>
  Array.from(nodes.values()).some(
    ({ info, status }) => status !== "down" && languageOfNode(info) === 3
  )
)

/** The claims of a JWT follow a dot, and begin with `{"` in Base64. */
const hasJwt = (outcome: Outcome | undefined) => outcome?.json.includes(".eyJ") === true

const secretNames = [
  /pass_?(word|wd|phrase|code)|secret|credential|mnemonic|(api|private)_?key|tokens?$/i,
  /(^|_)(pass|pwd?|pin|t?otp|jwt|sid|bearer|cookie|authorization|session(_?id)?)s?$/i,
  /(access|activation|auth|authorization|backup|confirm|confirmation|encryption|invitation|invite|license|login|magic|[2m]_?fa|otp|pin|recovery|reset|security|seed|session|signed|signing|verification|verify)_?(code|key|link|phrase|ur[il])s?$/i
]

export const isSecretName = (name: PropertyKey) =>
  secretNames.some((each) => each.test(String(name).replaceAll(/-|(?<=[a-z])(?=[A-Z])/g, "_")))

const seemsSecret = memoize(({ errorSchema, payloadSchema, successSchema }: Service.Any) => {
  // A recursive schema may make a new one at each level.
  let suspendsLeft = 100
  const seen = new Set<AST>()
  let found = false
  const visit = (ast: AST): AST => {
    if (found || seen.has(ast)) return ast
    seen.add(ast)
    found =
      builtInName(ast) === "Redacted" ||
      (ast._tag === "Objects" && ast.propertySignatures.some(({ name }) => isSecretName(name)))
    if (ast._tag !== "Suspend") mapChildren(ast, visit, identity)
    else if (suspendsLeft-- > 0) visit(ast.thunk())
    return ast
  }
  for (const { ast } of [payloadSchema, successSchema, errorSchema]) visit(ast)
  return found
})
