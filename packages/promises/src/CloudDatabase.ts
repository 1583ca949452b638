/**
 * The database, for code without Effect. The methods are those of `CollectionClient`, `Documents` and
 * `Transaction`, which describe them. An `Option` is its value or `undefined` here.
 */
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import type * as Stream from "effect/Stream"
import type { FullClient } from "@distri/core/client/protocol/ClientMembers"
import type { Collection, DocumentSchema } from "@distri/database/collection/schema/Definition"
import type {
  CollectionClient,
  DecodedPage,
  QueryOf
} from "@distri/database/collection/CollectionClient"
import type { DocumentDecodeError } from "@distri/database/collection/schema/CollectionError"
import type { Aggregated, ReadOptions, WindowOptions } from "@distri/database/protocol/Documents"
import type { Transaction, TransactionCollection } from "@distri/database/collection/Transaction"
import type * as Typed from "@distri/database/collection/TypedQueries"
import type { Returned, Returning } from "@distri/database/collection/TypedUpdate"
import type { Written } from "@distri/store/command/Result"
import type { FilterOf, PathOf } from "@distri/store/filter/TypedFilter"
import type { CollectionMethods, DocumentsMethods } from "./methods.ts"

/** @category models */
export interface Abortable {
  /** Cancels the call, which then rejects with the signal's reason. A write may still take effect. */
  readonly signal?: AbortSignal | undefined
}

/** @category models */
export type CloudCollection<S extends DocumentSchema> = Omit<Methods<S>, keyof Generic<S>> &
  Generic<S>

/** @category models */
export type CloudDocuments = Promised<Required<FullClient["documents"]>, DocumentsMethods>

/** @category models */
export interface CloudTransaction extends WithoutOptions<Omit<Transaction, "collection">> {
  readonly collection: <S extends DocumentSchema>(
    collection: Collection<string, S>
  ) => WithoutOptions<TransactionCollection<S>>
}

type Methods<S extends DocumentSchema> = Promised<CollectionClient<S>, CollectionMethods>

/** The methods whose result depends on their arguments, which a mapped type would forget. */
interface Generic<S extends DocumentSchema, Stored = S["Encoded"]> {
  readonly read: <Total extends boolean = false>(
    query?: QueryOf<Stored>,
    options?: Parameters<Methods<S>["read"]>[1] & { readonly total?: Total }
  ) => Promise<DecodedPage<S["Type"]> & (Total extends true ? { readonly total: number } : unknown)>
  readonly update: Write<S, "update">
  readonly updateOne: Write<S, "updateOne">
  readonly updateAll: Write<S, "updateAll">
  readonly replace: Write<S, "replace">
  readonly delete: Write<S, "delete", "before">
  readonly deleteOne: Write<S, "deleteOne", "before">
  readonly deleteAll: Write<S, "deleteAll", "before">
  readonly aggregate: <
    const Computed extends Readonly<Record<string, Typed.AccumulatorOf<Stored>>> = {},
    const By extends Typed.GroupByOf<Stored> | undefined = undefined
  >(
    aggregation: Typed.AggregationOf<Stored, By, Computed>,
    options?: ReadOptions & Abortable
  ) => Promise<Aggregated<Typed.GroupOf<Stored, By, Computed>>>
  readonly distinct: <Path extends PathOf<Stored>>(
    path: Path,
    filter?: FilterOf<Stored>,
    options?: WindowOptions & Abortable
  ) => Promise<ReadonlyArray<Typed.DistinctValue<Stored, Path>>>
}

type Write<
  S extends DocumentSchema,
  Name extends keyof Methods<S>,
  Allowed = "before" | "after"
> = Methods<S>[Name] extends (...args: infer Args) => unknown
  ? Required<Args> extends [...infer Leading, infer Options]
    ? <When extends Allowed | undefined = undefined>(
        ...args: [...Leading, options?: Omit<NonNullable<Options>, "returning"> & Returning<When>]
      ) => Promise<[When] extends [undefined] ? Written : Returned<S["Type"]>>
    : never
  : never

/** `OptionsAt` has the position of each method's options. A member that is no function becomes one. */
type Promised<Members, OptionsAt extends Record<string, number>> = {
  readonly [Name in keyof OptionsAt & keyof Members]: Members[Name] extends (
    ...args: infer Args
  ) => infer Result
    ? (...args: WithOptions<Args, `${OptionsAt[Name]}`>) => Plain<Result>
    : (options?: Abortable) => Plain<Members[Name]>
}

type WithoutOptions<Members> = {
  readonly [Name in keyof Members]: Members[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Plain<Result>
    : never
}

type WithOptions<Args extends Array<unknown>, At> = {
  [Each in keyof Args]: Each extends At ? PlainOptions<Args[Each]> : Args[Each]
}

type PlainOptions<Options> = Options extends undefined
  ? undefined
  : Abortable & {
      [Name in keyof Options]: Name extends "onUndecodable"
        ? "skip" | "fail" | ((error: DocumentDecodeError) => unknown) | undefined
        : Options[Name]
    }

type Plain<Result> =
  Result extends Effect.Effect<infer A, unknown>
    ? Promise<[A] extends [Option.Option<infer Value>] ? Value | undefined : A>
    : Result extends Stream.Stream<infer Item, unknown>
      ? AsyncIterable<Item>
      : never
