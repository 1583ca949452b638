/**
 * The aggregations, distinct values and live queries of a typed collection. `Documents.ts` describes them.
 *
 * Aggregations and `distinct` work on documents as they are stored (the encoded side of the schema), as
 * filters do. Their results are not decoded or validated.
 */
import type * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import type { FilterOf, PathOf, ValueAt } from "@distri/store/filter/TypedFilter"
import type { DocumentSchema } from "./schema/Definition.ts"
import type { DecodedPage, DecodeOptions, QueryOf } from "./CollectionClient.ts"
import type { DocumentDecodeError } from "./schema/CollectionError.ts"
import type { ReadError } from "../protocol/DatabaseError.ts"
import type {
  Aggregated,
  LiveError,
  LiveOptions,
  ReadOptions,
  WindowOptions
} from "../protocol/Documents.ts"
import type { FieldPath, FieldValue, PathTo } from "./schema/TypedPath.ts"

/** An implementation adds the errors `E`, such as a client's `CallError`. */
export interface TypedQueries<S extends DocumentSchema, E = never> {
  /**
   * Groups the matching documents and computes fields for each group, all at one version.
   *
   * ```ts
   * orders.aggregate({ groupBy: "user", fields: { orders: { $count: {} }, spent: { $sum: "total" } } })
   * ```
   */
  readonly aggregate: <
    const Computed extends Readonly<Record<string, AccumulatorOf<S["Encoded"]>>> = {},
    const By extends GroupByOf<S["Encoded"]> | undefined = undefined
  >(
    aggregation: AggregationOf<S["Encoded"], By, Computed>,
    options?: ReadOptions
  ) => Effect.Effect<Aggregated<GroupOf<S["Encoded"], By, Computed>>, ReadError | E>

  /** The distinct values at `path`, in ascending order. Each element of an array counts as a value. */
  readonly distinct: <Path extends PathOf<S["Encoded"]>>(
    path: Path,
    filter?: FilterOf<S["Encoded"]>,
    options?: WindowOptions
  ) => Effect.Effect<ReadonlyArray<DistinctValue<S["Encoded"], Path>>, ReadError | E>

  /**
   * Emits the result of a query, and again whenever it has changed. A result never shows a partly applied
   * write. The stream ends only by failing, for example with `InvalidQuery` if the result, with the skipped
   * documents, exceeds 10,000 documents.
   */
  readonly live: (
    query?: QueryOf<S["Encoded"]>,
    options?: LiveOptions & DecodeOptions
  ) => Stream.Stream<Omit<DecodedPage<S["Type"]>, "next">, LiveError | DocumentDecodeError | E>
}

export interface AggregationOf<Encoded, By, Computed> {
  /** Default: all documents. */
  readonly filter?: FilterOf<Encoded>
  /**
   * A path, or a list of up to four paths. A group's `_id` is the value there, or the list of values.
   * Default: one group.
   */
  readonly groupBy?: By
  /** What to compute for each group, by name. */
  readonly fields?: Computed
  /** The order of the groups. Default: by `_id`. */
  readonly sort?: ReadonlyArray<
    readonly [field: NoInfer<keyof Computed> | "_id" | `_id.${string}`, direction: 1 | -1]
  >
  /** How many groups to leave out at the start. Default 0. */
  readonly skip?: number
  /** The most groups to return. Default: all. */
  readonly limit?: number
}

export type GroupByOf<Encoded> = FieldPath<Encoded> | ReadonlyArray<FieldPath<Encoded>>

/** All but `$count` ignore documents in which the field is null or missing. */
export type AccumulatorOf<Encoded> =
  | { readonly $count: Readonly<Record<string, never>> }
  | { readonly $sum: PathTo<Encoded, number | null> }
  | { readonly $avg: PathTo<Encoded, number | null> }
  | { readonly $min: FieldPath<Encoded> }
  | { readonly $max: FieldPath<Encoded> }

export type GroupOf<Encoded, By, Computed> = {
  readonly [Name in keyof Computed | "_id"]: Name extends keyof Computed
    ? ResultOf<Encoded, Computed[Name]>
    : IdOf<Encoded, By>
}

type IdOf<Encoded, By> =
  By extends ReadonlyArray<string>
    ? { readonly [At in keyof By]: ValueOrNull<Encoded, By[At]> }
    : ValueOrNull<Encoded, By>

/** For a group without values, `$avg`, `$min` and `$max` are null, but `$sum` is 0. */
type ResultOf<Encoded, Accumulator> = Accumulator extends { readonly $avg: infer Path }
  ? number | Extract<ValueOrNull<Encoded, Path>, null>
  : Accumulator extends { readonly $min: infer Path } | { readonly $max: infer Path }
    ? ValueOrNull<Encoded, Path>
    : number

/** The type at a path, with null if a document can lack the field. */
type ValueOrNull<Encoded, Path> = Path extends string
  ? | Exclude<FieldValue<Encoded, Path>, undefined>
    | ([Encoded] extends [WithRequiredPath<Path>] ? never : null)
  : null

/** An object whose value at `Path` is neither missing nor null. */
type WithRequiredPath<Path extends string> = Path extends `${infer Name}.${infer Rest}`
  ? Readonly<Record<Name, WithRequiredPath<Rest>>>
  : Readonly<Record<Path, {}>>

export type DistinctValue<Encoded, Path extends string> = ElementOrSelf<ValueAt<Encoded, Path>>

type ElementOrSelf<V> = V extends ReadonlyArray<infer Item> ? Item : V
