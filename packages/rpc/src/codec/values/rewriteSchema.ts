/** Changes the parts of a schema, on both sides of its transformations. */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { mapChildren, withEncoding } from "../../base/effectInternals.ts"

type Transform = (ast: SchemaAST.AST) => SchemaAST.AST

/** Returns a function that applies `change` to each part, inner ones first. Unchanged parts are kept. */
export const rewriteSchema = (change: Transform): ((schema: Schema.Top) => Schema.Top) => {
  const visit: Transform = memoize((ast: SchemaAST.AST) => {
    const rebuilt = mapChildren(ast, visit)
    // `mapChildren` leaves out the encoded side.
    const links = ast.encoding?.map((link) => {
      const to = visit(link.to)
      return to === link.to ? link : new SchemaAST.Link(to, link.transformation)
    })
    const isSame = rebuilt === ast && links?.every((link, at) => link === ast.encoding![at])
    return change(links === undefined || isSame ? rebuilt : withEncoding(rebuilt, links))
  })
  return (schema) => Schema.make(visit(schema.ast))
}
