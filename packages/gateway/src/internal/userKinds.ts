/**
 * Finds the kinds of user that no login tells apart (GW79). A gateway offers its login to the user of each service,
 * and only that user's schema can reject it. A kind that requires more fields than another is taken as deliberate.
 */
import * as Service from "@distri/core/rpc/Service"
import * as SchemaAST from "effect/SchemaAST"

export const warningsOfSameShape = (
  services: ReadonlyArray<Service.Any>
): ReadonlyArray<string> => {
  const byName = new Map<string, { name: string; ast: SchemaAST.AST; service: string }>()
  for (const service of services) {
    const { user } = Service.optionsOf(service)
    if (user === undefined || byName.has(user.key)) continue
    const name = user.key.slice("User/".length)
    byName.set(user.key, { name, ast: user.schema.ast, service: service._tag })
  }
  const kinds = [...byName.values()]
  return kinds.flatMap((kind, at) => {
    const twin = kinds.slice(0, at).find(({ ast }) => isSameShape(ast, kind.ast))
    return twin === undefined
      ? []
      : `the users ${twin.name} and ${kind.name} require the same fields, so this gateway accepts one login as both, for example for ${twin.service} and ${kind.service}. Give each schema a field that the login sets, such as kind: Schema.Literal("${kind.name.toLowerCase()}"), or use one user and check its role in a guard`
  })
}

/** Ignores order, brands and optional fields, since they exclude no login. */
const isSameShape = (one: SchemaAST.AST, other: SchemaAST.AST): boolean => {
  if (one === other) return true
  if (!isSameSet(one.checks ?? [], other.checks ?? [], isSameCheck)) return false
  if (one._tag === "Objects" && other._tag === "Objects")
    return isSameSet(
      required(one),
      required(other),
      (a, b) => a.name === b.name && isSameShape(a.type, b.type)
    )
  if (one._tag === "Union" && other._tag === "Union")
    return isSameSet(one.types, other.types, isSameShape)
  if (one._tag === "Arrays" && other._tag === "Arrays")
    return isSameSet(
      [...one.elements, ...one.rest],
      [...other.elements, ...other.rest],
      isSameShape
    )
  if (one._tag === "Literal" && other._tag === "Literal") return one.literal === other.literal
  return one._tag === other._tag && ["String", "Number", "Boolean"].includes(one._tag)
}

const required = ({ propertySignatures }: SchemaAST.Objects) =>
  propertySignatures.filter(({ type }) => !SchemaAST.isOptional(type))

const isSameCheck = (one: SchemaAST.Check<any>, other: SchemaAST.Check<any>) => {
  const expected = one.annotations?.["expected"]
  return one === other || (expected !== undefined && expected === other.annotations?.["expected"])
}

const isSameSet = <A>(
  some: ReadonlyArray<A>,
  others: ReadonlyArray<A>,
  isSame: (one: A, other: A) => boolean
) =>
  some.length === others.length && some.every((one) => others.some((other) => isSame(one, other)))
