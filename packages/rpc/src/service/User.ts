/**
 * The end user on whose behalf a call is made.
 *
 * ```ts
 * class Member extends User.make("Member", Schema.Struct({ id: Schema.String, org: Schema.String })) {}
 * class Pay extends Service.make("Pay", { payload: Order, user: Member }) {}
 *
 * client.call(Pay, order).pipe(Member.as({ id: "ada", org: "acme" }))
 * ```
 *
 * A user is an Effect service. A call of a service with the option `user` takes the value from the caller's
 * context, and the node provides it to the handler. So the calls that the handler makes carry it on.
 *
 * The node does not authenticate the user. It checks that the caller may vouch for one (FN11).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { actAs } from "../request/Actor.ts"
import * as Policy from "./Policy.ts"
import type { NotAuthorized } from "../request/RpcError.ts"

/** `id`, with the name of the `User`, scopes the idempotency keys of mutations. @category models */
export type UserSchema = Schema.Codec<{ readonly id: string }, unknown>

/** @category models */
export interface Definition {
  readonly schema: UserSchema
  /** The names of the client keys that may vouch for this user. Holders of the cloud key always may. */
  readonly trust: ReadonlyArray<string>
}

/** @category models */
export interface User<Name extends string, A>
  extends
    Context.ServiceClass<Context.ServiceClass.Shape<`User/${Name}`, A>, `User/${Name}`, A>,
    Definition {
  /**
   * Runs an effect as `user`: the calls that it makes, and its reads and writes, which get the rules of that user. The
   * innermost `as` or `asSystem` counts. In background work it is like `tryAs`, which has the refusal in its type.
   */
  readonly as: (
    user: A
  ) => <B, E, R>(
    effect: Effect.Effect<B, E, R>
  ) => Effect.Effect<B, E, Exclude<R, Context.ServiceClass.Shape<`User/${Name}`, A>>>
  /** Like `as`, but the no of a rule, a guard or a lookup is an error. A write that is refused has changed nothing. */
  readonly tryAs: (
    user: A
  ) => <B, E, R>(
    effect: Effect.Effect<B, E, R>
  ) => Effect.Effect<
    B,
    E | NotAuthorized,
    Exclude<R, Context.ServiceClass.Shape<`User/${Name}`, A>>
  >
  /**
   * As the option `user`, it also admits calls without a user. In a handler, it gives the user if the call has
   * one: `yield* Me.optional`.
   */
  readonly optional: Optional<Name, A>
  /**
   * A lookup, which runs before each guard and handler that has this user, and is live. It reads with `db`, without
   * rules. Unless it returns `true` or a document that it has found, the caller gets `NotAuthorized`. Provide it to the node.
   */
  readonly toLayer: <Y extends Effect.Effect<any, any, any> = never, Result = unknown>(
    lookup: Policy.Body<A, Y, Result> & NoInfer<Policy.NotVoid<Result>>
  ) => Policy.LayerOf<Y, Context.ServiceClass.Shape<`User/${Name}`, A>>
}

/**
 * Its identifier is a subtype of the user's. So whatever provides the user satisfies it, but not the reverse.
 *
 * @category models
 */
export interface Optional<Name extends string, A>
  extends
    Context.Key<
      Context.ServiceClass.Shape<`User/${Name}`, A> & { readonly isOptional: true },
      Option.Option<A>
    >,
    Definition {}

/** @category models */
export interface Any extends Context.Key<any, any>, Definition {}

/** What a handler requires by `yield* Member`. @category models */
export type Identifier<U> = U extends { readonly Identifier: infer I } ? I : never

/**
 * Makes a user. `schema` has a string `id`, and any other fields. Two users with one name are the same Effect
 * service.
 *
 * @category constructors
 */
export const make = <const Name extends string, S extends UserSchema>(
  name: Name,
  schema: S,
  options: { readonly trust?: ReadonlyArray<string> } = {}
): User<Name, S["Type"]> => {
  const issue = issueOf(name, schema, options)
  if (issue !== undefined) throw new TypeError(issue)
  const key = Context.Service<never, unknown>()(`User/${name}`)
  const as = (user: unknown) => actAs(key, user, false)
  const tryAs = (user: unknown) => actAs(key, user, true)
  const read = Effect.withFiber(({ context }) =>
    Effect.succeed(Option.fromUndefinedOr(Context.getOrUndefined(context, key)))
  )
  const optional = Object.assign(read, { [requiredKey]: key })
  const toLayer = (body: unknown) => Policy.declare(key, { user: key, body })
  return Object.assign(key, {
    schema,
    trust: [...(options.trust ?? [])],
    as,
    tryAs,
    optional,
    toLayer
  }) as never
}

const requiredKey = Symbol.for("@distri/core/rpc/User/required")

/** The `Me` of `Me.optional`. Undefined for any other value. @category getters */
export const requiredOf = (value: unknown): Any | undefined => Object(value)[requiredKey]

/** Whether `value` was made by `make`. @category predicates */
export const isUser = (value: unknown): value is Any =>
  Context.isKey(value) && "trust" in value && "schema" in value

const issueOf = (name: unknown, schema: unknown, options: object): string | undefined => {
  if (typeof name !== "string" || name === "")
    return `a user has a name: User.make("Me", Schema.Struct({ id: Schema.String }))`
  if (!Schema.isSchema(schema) || !mayHaveId(SchemaAST.toType(schema.ast)))
    return `the user ${name} needs a schema with an id that is a string: Schema.Struct({ id: Schema.String })`
  const { trust = [], ...others } = { ...options } as { readonly trust?: unknown }
  if (Object.keys(others).length > 0)
    return `the only option of the user ${name} is trust, as in { trust: ["gateway"] }`
  // With a string, `includes` would trust every part of it.
  return Array.isArray(trust) && trust.every((each) => typeof each === "string")
    ? undefined
    : `the option trust of the user ${name} lists names of client keys: { trust: ["gateway"] }`
}

/** The fields of a class or a recursive schema are not examined here. The node checks each value. */
const mayHaveId = (ast: SchemaAST.AST): boolean => {
  if (ast._tag === "Union") return ast.types.every(mayHaveId)
  if (ast._tag !== "Objects") return ast._tag === "Declaration" || ast._tag === "Suspend"
  const id = ast.propertySignatures.find(({ name }) => name === "id")?.type
  return id !== undefined && !SchemaAST.isOptional(id) && mayBeString(id)
}

const mayBeString = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Union"
    ? ast.types.every(mayBeString)
    : ["String", "TemplateLiteral", "Literal", "Enum", "Suspend"].includes(ast._tag)
