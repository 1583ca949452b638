/** Checks the fields of a history against the schema of its collection (TG12). */
import { identity } from "effect/Function"
import type * as SchemaAST from "effect/SchemaAST"
import type { Any } from "@distri/database/collection/schema/Definition"
import {
  declaredFieldsOf,
  lowestAt,
  schemaAt
} from "@distri/database/collection/schema/schemaFields"
import { isStoredFile } from "@distri/database/protocol/StoredFile"
import { builtInName, mapChildren } from "@distri/rpc/base/effectInternals"

/** Throws a `TypeError` for a history that cannot work, or that would keep a secret. */
export const checkHistory = (history: Any, { collection, document: { ast } }: Any): void => {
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
