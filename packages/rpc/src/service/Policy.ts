/**
 * What a program says about access to its data: the lookups of users, and the rules of collections. Browsers load
 * definitions, so this only records them, and `functions/access` enforces them.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Refused, Seen } from "./misfit.ts"

/** The arguments of `Me.toLayer`, `Tickets.rules` or `Tickets.trigger`, unchecked. */
export interface Declaration {
  /** Absent for a lookup. */
  readonly collection?: { readonly collection: string }
  readonly user?: unknown
  /** The name of the trigger whose handler is `body`. */
  readonly trigger?: string
  readonly body: unknown
}

export type Provided = Declaration & { readonly context: Context.Context<never> }

const prefix = "@distri/core/Policy/"
const declaredKey = Symbol.for(prefix)
let count = 0

/** Marks `owner`, the user or collection, so that a node notices if it was not given the Layer (AC9). */
export const declare = (owner: object, declaration: Declaration): Layer.Layer<never> => {
  Object.defineProperty(owner, declaredKey, { value: true })
  return Layer.effect(
    Context.Service<never, Provided>(prefix + ++count),
    Effect.map(Effect.context<never>(), (context) => ({ ...declaration, context }))
  )
}

/** Whether this process has made a lookup for the user, or rules for the collection. */
export const isDeclared = (owner: object): boolean => declaredKey in owner

const allIn = ({ mapUnsafe }: Context.Context<never>): ReadonlyArray<Provided> =>
  [...mapUnsafe].flatMap(([key, value]) => (key.startsWith(prefix) ? [value] : []))

/** The lookups and the rules. */
export const providedIn = (context: Context.Context<never>): ReadonlyArray<Provided> =>
  allIn(context).filter((each) => !("trigger" in each))

export const triggersIn = (context: Context.Context<never>): ReadonlyArray<Provided> =>
  allIn(context).filter((each) => "trigger" in each)

/** The names of the collections that have rules. */
export const ruledIn = (context: Context.Context<never>): ReadonlySet<string> =>
  new Set(providedIn(context).flatMap(({ collection }) => collection?.collection ?? []))

/** A lookup or a rule: a generator function, or one that returns an Effect. */
export type Body<User, Yielded, A, Got = never, Fit = never> = (
  user: User
) => Steps<Yielded, A> & Seen<Got, Fit>

/** What a generator function returns, or an Effect. */
export interface Steps<Yielded, A> {
  [Symbol.iterator](): Iterator<Yielded, A, never>
}

/** For the result of a guard or a lookup. One that never returns anything could only refuse. */
export type NotVoid<A> = [A] extends [never]
  ? unknown
  : 0 extends 1 & A
    ? unknown
    : [A] extends [void]
      ? "it returns nothing, which admits nobody; end it with return true"
      : unknown

interface Named<Name extends string> {
  readonly key: `@distri/core/${Name},${string}`
}

/** The Layer of a lookup or of rules, or else a message. */
export type LayerOf<Yielded, User> = [
  Extract<Effect.Services<Yielded>, Named<"DbWrite" | "database/Database" | "client/Client">>
] extends [never]
  ? Layer.Layer<never, never, Exclude<Effect.Services<Yielded>, Named<"DbRead"> | User>>
  : Refused<"a lookup or a rule only reads, and only by db">

/** The Layer of a trigger's handler, or else a message. */
export type TriggerLayerOf<Yielded> = [
  Extract<Effect.Services<Yielded>, Named<"database/Database" | "client/Client">>
] extends [never]
  ? Layer.Layer<never, never, Exclude<Effect.Services<Yielded>, Named<"DbRead" | "DbWrite">>>
  : Refused<"a trigger has no effect except through db">
