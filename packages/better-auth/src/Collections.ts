/** The types of the collections that `models.ts` makes for the options `O`. */
import type { Account, BetterAuthOptions, Session, User, Verification } from "better-auth"
import type * as Schema from "effect/Schema"
import type { Simplify, UnionToIntersection } from "effect/Types"
import type { Collection } from "@distri/database/collection/schema/Definition"
import type { WithRules } from "@distri/database/collection/Collection"

/** By the name of the model. A document has `_id` for `id`, and a field of the type `json` as text. */
export type Collections<O extends BetterAuthOptions> = {
  readonly [Name in (keyof Core | keyof OfPlugins<O>) & string]: Made<
    `auth-${Name}`,
    Simplify<Readonly<{ _id: string } & DocumentOf<O, Name>>>
  >
}

type SchemaOf<D> = Schema.Codec<D> & { readonly "~type.make.in": D }

type Made<Name extends string, D> = D extends {
  readonly _id: string
  readonly [field: string]: any
}
  ? Collection<Name, SchemaOf<D>> & WithRules<SchemaOf<D>>
  : never

interface Core {
  user: User
  session: Session
  account: Account
  verification: Verification
}

type At<T, Key extends string> = T extends { readonly [K in Key]: infer A } ? A : {}

type OfPlugins<O extends BetterAuthOptions> = UnionToIntersection<At<PluginOf<O>, "schema">>

type FieldsOf<O extends BetterAuthOptions, Name extends string> = At<
  At<OfPlugins<O>, Name>,
  "fields"
>

type DocumentOf<O extends BetterAuthOptions, Name extends string> = Name extends keyof Core
  ? Omit<Core[Name], "id"> & Optional<FieldsOf<O, Name> & At<At<O, Name>, "additionalFields">>
  : AsDeclared<Omit<FieldsOf<O, Name> & AddedTo<O, Name>, Unfilled<AddedTo<O, Name>>>> &
      Optional<Pick<AddedTo<O, Name>, Unfilled<AddedTo<O, Name>>>>

type PluginOf<O> = At<O, "plugins"> extends ReadonlyArray<infer Plugin> ? Plugin : {}

type AddedTo<O, Name extends string> = UnionToIntersection<
  At<At<At<At<PluginOf<O>, "options">, "schema">, Name>, "additionalFields">
>

/** The fields that an older document lacks, because no constant is their default. */
type Unfilled<F> = {
  [K in keyof F]: F[K] extends { type: "json" } | { defaultValue: Function | null }
    ? K
    : F[K] extends { defaultValue: {} }
      ? never
      : K
}[keyof F]

type AsDeclared<F> = Optional<Pick<F, NotRequired<F>>> & {
  [K in Exclude<keyof F, NotRequired<F>>]: ValueOf<F[K]>
}
type NotRequired<F> = { [K in keyof F]: F[K] extends { required: false } ? K : never }[keyof F]
type Optional<F> = { [K in keyof F]?: ValueOf<F[K]> | null }

type ValueOf<Field> = Field extends { type: infer Type extends keyof Values }
  ? Values[Type]
  : string

interface Values {
  number: number
  boolean: boolean
  date: Date
  "string[]": ReadonlyArray<string>
  "number[]": ReadonlyArray<number>
}
