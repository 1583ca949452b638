/** Whether a collection has a `StoredFile`. Throws if it stores one in a form that a write would miss (FI3). */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import type { Any } from "../database/collection/Collection.ts"
import { isStoredFile } from "../database/protocol/StoredFile.ts"
import { mapChildren } from "../rpc/codec/Parts.ts"

export const declaresFiles = ({ collection, document }: Any): boolean => {
  const known = new Map<SchemaAST.AST, boolean>()
  // A recursive schema may make new parts without end.
  let suspensionsLeft = 100
  const hasFile = (ast: SchemaAST.AST): boolean => {
    if (known.has(ast)) return known.get(ast)!
    known.set(ast, false)
    let has = isStoredFile(ast)
    if (ast._tag === "Suspend") has = suspensionsLeft-- > 0 && hasFile(ast.thunk())
    else mapChildren(ast, (child) => ((has = hasFile(child) || has), child))
    const stored = ast.encoding?.at(-1)?.to
    if (has && stored !== undefined && !hasFile(stored))
      throw new TypeError(
        `the schema of ${collection} encodes a StoredFile as something else, so no write could check it; store it as it is`
      )
    known.set(ast, has)
    return has
  }
  return Schema.isSchema(document) && hasFile(document.ast)
}
