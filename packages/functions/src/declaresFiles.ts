/** Finds `StoredFile` in schemas. */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import type { Any } from "@distri/database/collection/schema/Definition"
import { isStoredFile } from "@distri/database/protocol/StoredFile"
import { mapChildren } from "@distri/rpc/base/effectInternals"

/** `onEncoded` is called for a part that has a file, but whose encoded form has none. */
const findFile = (root: SchemaAST.AST, onEncoded?: () => void): boolean => {
  const known = new Map<SchemaAST.AST, boolean>()
  // A recursive schema may make new parts without end.
  let suspensionsLeft = 100
  const visit = (ast: SchemaAST.AST): boolean => {
    if (known.has(ast)) return known.get(ast)!
    known.set(ast, false)
    let has = isStoredFile(ast)
    if (ast._tag === "Suspend") has = suspensionsLeft-- > 0 && visit(ast.thunk())
    else mapChildren(ast, (child) => ((has = visit(child) || has), child))
    const stored = ast.encoding?.at(-1)?.to
    if (has && stored !== undefined && !visit(stored)) onEncoded?.()
    known.set(ast, has)
    return has
  }
  return visit(root)
}

export const hasFile = memoize(({ ast }: Schema.Top) => findFile(ast))

/** Whether a collection has a `StoredFile`. Throws if it stores one in a form that a write would miss (FI3). */
export const declaresFiles = ({ collection, document }: Any): boolean =>
  Schema.isSchema(document) &&
  findFile(document.ast, () => {
    throw new TypeError(
      `the schema of ${collection} encodes a StoredFile as something else, so no write could check it; store it as it is`
    )
  })
