/** Finds the results of a service's guard, middleware or handler that must not count as a success (SE15 to SE17). */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as Verdict from "../base/Verdict.ts"
import * as Parts from "../codec/values/Parts.ts"
import { deny } from "../request/denial.ts"
import type * as Service from "../service/Service.ts"

type Run = Effect.Effect<unknown, unknown>

const failedResult = {
  what: "a failed Result",
  cure: "write yield* Effect.fromResult(...) around it"
}

/**
 * The slip in a handler's result. The schema would miss it: `Void` takes any value, and a struct takes an error
 * that has its fields. Only a schema that names the class of the value makes it a result.
 */
export const slipOf = (service: Service.Any, value: unknown): Verdict.No | undefined => {
  if (value === undefined) return undefined
  const hasFailed = Result.isResult(value) && Result.isFailure(value)
  const slip = hasFailed ? failedResult : Verdict.slipOf(value)
  if (slip !== undefined) return declares(Parts.of(service).success.ast, value) ? undefined : slip
  return service.successSchema.ast._tag === "Void" ? plainErrorOf(service, value) : undefined
}

/** Ends `run` with a defect if its result is a slip. `role`: "the handler". */
export const withoutSlip = (service: Service.Any, role: string, run: Run): Run =>
  Effect.flatMapEager(run, (value) => orDie(service, role, value, slipOf(service, value)))

/** Ends `guard` unless its result is a yes: a no with a denial, and a mistake with a defect. */
export const withYes = (service: Service.Any, guard: Run): Run =>
  Effect.flatMapEager(guard, (value) => {
    const no = Verdict.refusalOf(value) ?? plainErrorOf(service, value) ?? reasonOf(value)
    if (no === undefined && !Verdict.isYes(value))
      return deny(
        "a guard does not admit this call, since it has returned neither true nor a document; to admit, return true"
      )
    return Verdict.isPlainNo(no)
      ? deny("a guard does not admit this call")
      : orDie(service, "the guard", value, no)
  })

/** `callers` refuses with a text. A role or an id has no space. */
const reasonOf = (value: unknown) =>
  typeof value === "string" && value.includes(" ")
    ? {
        what: "a text like a reason to refuse",
        cure: "to say no, fail with an error; to say yes, return true"
      }
    : undefined

const orDie = ({ _tag }: Service.Any, role: string, value: unknown, no: Verdict.No | undefined) =>
  no === undefined ? Effect.succeed(value) : Effect.die(Verdict.errorOf(`${role} of ${_tag}`, no))

/** A declared error need not be an `Error`: it may be a text, or a tagged struct. */
const plainErrorOf = ({ errorSchema }: Service.Any, value: unknown) => {
  const name: unknown = typeof value === "string" ? "that it declares" : Object(value)._tag
  const takesAll = errorSchema.ast._tag === "Unknown" || errorSchema.ast._tag === "Any"
  return typeof name === "string" && !takesAll && Schema.is(errorSchema)(value)
    ? Verdict.returnedError(name)
    : undefined
}

const declares = (ast: SchemaAST.AST, value: unknown): boolean => {
  if (ast._tag === "Union") return ast.types.some((each) => declares(each, value))
  if (ast._tag === "Suspend") return declares(ast.thunk(), value)
  // `Schema.Defect` is an `Unknown` with an encoding.
  const isClass = ast._tag === "Declaration" || ast.encoding !== undefined
  return isClass && Schema.is(Schema.make(ast))(value)
}
