/** Checks the fields of a bound against the collection's schema (KP1). */
import * as SchemaAST from "effect/SchemaAST"
import type { Any } from "@distri/database/collection/schema/Definition"
import { pathsOf, wrongBound } from "@distri/database/collection/schema/keep"
import { isNumberAsText } from "@distri/database/collection/schema/textOrder"
import { lowestAt } from "@distri/database/collection/schema/schemaFields"

/** Throws a `TypeError` for a bound that cannot work. */
export const checkBound = ({ collection, declaredBound, document, documentsMax }: Any): void => {
  const bound = declaredBound!
  const { by, newest } = bound
  const reject = (issue: string) => wrongBound(collection, issue)
  const names = fieldNamesOf(SchemaAST.toEncoded(document.ast))
  for (const path of pathsOf(bound))
    if (names?.includes(path.split(".")[0]!) === false)
      throw reject(`the schema has no field "${path}"; it has ${names.join(", ")}`)
    else if (lowestAt(document.ast, path) === undefined)
      throw reject(
        `"${path}" must be a field that every document has, outside a list, and stored as a number, a date or a string. Give an optional field a default`
      )
  if (isNumberAsText(document.ast, by))
    throw reject(`"${by}" is stored as text, so "10" would be older than "9"; use Schema.Int`)
  if (newest >= (documentsMax ?? Infinity))
    throw reject(`documentsMax would refuse writes before it deletes; raise or remove documentsMax`)
}

const fieldNamesOf = (ast: SchemaAST.AST) =>
  ast._tag === "Objects" ? ast.propertySignatures.map(({ name }) => String(name)) : undefined
