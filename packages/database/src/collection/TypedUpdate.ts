/**
 * The types of a typed collection's update operators, conditions and results. In all of them, `Encoded` is
 * the stored form of a document, and `D` its decoded form.
 */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type { Written } from "@distri/store/command/Result"
import type { FilterOf, OperatorsOf, PathOf, SortPathOf } from "@distri/store/filter/TypedFilter"
import type { DocumentDecodeError } from "./schema/CollectionError.ts"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { Found } from "../protocol/Documents.ts"
import type {
  ByPath,
  FieldPath,
  FieldValue,
  IncOf,
  OptionalPath,
  PathTo,
  SetOf
} from "./schema/TypedPath.ts"

/**
 * Changes the fields at the given dotted paths, as MongoDB's operators of the same names do. All other fields
 * are kept, including those that the schema does not declare. Values are in their encoded form.
 *
 * @category models
 */
export interface Changes<Encoded> {
  /** Creates missing parent objects. Array elements are addressed by position: `lines.0.amount`. */
  readonly set?: SetOf<Encoded>
  /** Like `set`, but only if an upsert adds the document. */
  readonly setOnInsert?: SetOf<Encoded>
  /** Removes optional fields. A field with a decoding default gets that value instead. */
  readonly unset?: ReadonlyArray<OptionalPath<Encoded>>
  /** Adds to a number. A missing number counts as its default, or 0. */
  readonly inc?: IncOf<Encoded>
  /** Multiplies a number. A missing number counts as its default, or 0. */
  readonly mul?: IncOf<Encoded>
  /** Sets the field if it is missing or greater than the given value. */
  readonly min?: SetOf<Encoded>
  /** Sets the field if it is missing or less than the given value. */
  readonly max?: SetOf<Encoded>
  /** Moves a field to another path. The schema need not declare the old path. */
  readonly rename?: { readonly [from: string]: FieldPath<Encoded> }
  /** Sets a date to the log's time (`true`), or to that plus a duration. The caller's clock is not used. */
  readonly currentDate?: ByPath<{ [P in PathTo<Encoded, Date | null>]: true | Duration.Input }>
  /** Appends an element, or several with `$each`. */
  readonly push?: ForArrays<Encoded, "push">
  /** Like `push`, but skips elements that the array already has. */
  readonly addToSet?: ForArrays<Encoded, "addToSet">
  /** Removes the elements that equal a value or match a condition. */
  readonly pull?: ForArrays<Encoded, "pull">
  /** Removes the last element (1) or the first (-1). */
  readonly pop?: ForArrays<Encoded, "pop">
}

type ForArrays<Encoded, Operator extends keyof ArrayOperands<unknown>> = ByPath<{
  [P in PathTo<Encoded, ReadonlyArray<unknown>>]: ArrayOperands<
    ElementOf<FieldValue<Encoded, P>>
  >[Operator]
}>

type ElementOf<A> = A extends ReadonlyArray<infer Element> ? Element : never

interface ArrayOperands<Element> {
  readonly push:
    | Element
    | {
        readonly $each: ReadonlyArray<Element>
        /** Where to insert. A negative position counts from the end. */
        readonly $position?: number
        /** Sorts the whole array afterwards: by its elements, or by paths in them. */
        readonly $sort?: 1 | -1 | SortOf<Element> | { readonly [P in PathOf<Element>]?: 1 | -1 }
        /** Then keeps the first n elements, or the last if negative. */
        readonly $slice?: number
      }
  readonly addToSet: Element | { readonly $each: ReadonlyArray<Element> }
  readonly pull: Element | NonNullable<OperatorsOf<ReadonlyArray<Element>>["$elemMatch"]>
  readonly pop: 1 | -1
}

type SortOf<Encoded> = ReadonlyArray<readonly [path: PathOf<Encoded>, direction: 1 | -1]>

/** The precondition of a conditional write. */
export interface Guard<Encoded> {
  /**
   * The write fails with `ConditionFailed` unless the document matches this filter when the write is applied.
   * Ignored if an upsert adds the document.
   */
  readonly if?: FilterOf<Encoded> | undefined
}

export interface Upsert {
  /** Adds a document if none is found. */
  readonly upsert?: boolean | undefined
}

/** Selects and orders the matches of a write by filter. */
export interface SelectOptions<Encoded> {
  /** Default: by `_id`. */
  readonly sort?: ReadonlyArray<readonly [path: SortPathOf<Encoded>, direction: 1 | -1]> | undefined
  /** The path of a date. Selects only documents in which that date is at or before the log's time. */
  readonly due?: PathTo<Encoded, Date | null> | undefined
}

export interface UpdateAllOptions<Encoded> extends SelectOptions<Encoded>, Upsert {
  /**
   * Stops after this many documents (at most 10,000) or 4 MiB, with `next` in the result. Without `limit`, an
   * update that exceeds either maximum is refused as a whole.
   */
  readonly limit?: number | undefined
  /** The `next` of the previous result. */
  readonly cursor?: string | undefined
}

/** A document as it was before the write, or as it is after. */
export type ReturnDocument = "before" | "after"

export interface Returning<When = ReturnDocument> {
  /** Puts the documents into the result. If they exceed 768 KiB, the write is refused with `LimitReached`. */
  readonly returning?: When
}

/** The result of a write with `returning`. @category models */
export interface Returned<D> extends Omit<Written, "found"> {
  readonly found: ReadonlyArray<Found<D>>
  /** The document of the first element of `found`. Undefined if `found` is empty. */
  readonly document: D | undefined
}

/**
 * The return type of a write, where `When` is the type of its option `returning`. A write that fails with
 * `DocumentDecodeError` has still taken effect.
 */
export type Write<D, When, E> = [When] extends [undefined]
  ? Effect.Effect<Written, WriteError | E>
  : Effect.Effect<Returned<D>, WriteError | DocumentDecodeError | E>
