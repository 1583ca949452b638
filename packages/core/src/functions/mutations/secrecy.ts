/** Decides in which form the outcome of a call is stored (SE20, SE21). */
import { identity, memoize } from "effect/Function"
import type { AST } from "effect/SchemaAST"
import * as Service from "../../rpc/Service.ts"
import type { Outcome } from "./outcomes.ts"
import { builtInName, mapChildren } from "../../effectInternals.ts"

/** `keyedOutcomes.ts` writes both. */
export type Form = "keyed" | "sealed"

export const formOf = (service: Service.Any, outcome: Outcome): Form =>
  (Service.optionsOf(service).secret ?? (seemsSecret(service) || hasJwt(outcome)))
    ? "sealed"
    : "keyed"

/** The claims of a JWT follow a dot, and begin with `{"` in Base64. */
const hasJwt = (outcome: Outcome) => outcome.json.includes(".eyJ")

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
