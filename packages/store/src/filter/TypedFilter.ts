/**
 * Types a filter by its document type: paths must exist, and operators must fit the field's type.
 *
 * A path has up to four segments. It may index an array, as in `lines.0.price`, or pass through an array to
 * the fields of its elements, as in `lines.price`. Every path accepts null, which matches a missing field.
 *
 * **Gotchas**
 *
 * `Doc` is the type of the stored document. For a schema, that is its `Encoded` type.
 */
import type { TypeName } from "./Expression.ts"

/**
 * A filter on documents of type `Doc`.
 *
 * @category models
 */
export type FilterOf<Doc> = {
  readonly [Path in PathOf<Doc> as IsPattern<Path> extends true ? never : Path]?: ConditionOf<
    ValueAt<Doc, Path>
  >
} & {
  // Pattern paths become index signatures. They get no `?`, which would make them accept undefined.
  readonly [Path in PathOf<Doc> as IsPattern<Path> extends true ? Path : never]: ConditionOf<
    ValueAt<Doc, Path>
  >
} & {
  readonly $and?: ReadonlyArray<FilterOf<Doc>>
  readonly $or?: ReadonlyArray<FilterOf<Doc>>
  readonly $nor?: ReadonlyArray<FilterOf<Doc>>
  /** Matches if each word of `text`, the last as a prefix, is in one of the `fields`. Without words, matches nothing. */
  readonly $search?: { readonly text: string; readonly fields: ReadonlyArray<TextPathOf<Doc>> }
  /** Matches the documents that have a vector in `field`. Without a sort, the most similar come first. */
  readonly $near?: {
    readonly field: VectorPathOf<Doc>
    /** The result of `Vector.from`, or a stored vector. */
    readonly vector: Uint8Array | { readonly "convert numbers with Vector.from": never }
    /** The lowest cosine that matches, from -1 to 1. */
    readonly minScore?: number
  }
}

/** The paths that may have a vector. @category models */
export type VectorPathOf<Doc, Path = PathOf<Doc>> = Path extends string
  ? [Extract<ValueAt<Doc, Path>, Uint8Array>] extends [never]
    ? never
    : Path
  : never

/**
 * What a query sorts by: a path, its text without case and accents, or how well a document matches `$search` or `$near`.
 *
 * @category models
 */
export type SortPathOf<Doc> = PathOf<Doc> | `${TextPathOf<Doc>}.$folded` | "$score"

type TextPathOf<Doc, Path = PathOf<Doc>> = Path extends string
  ? [TextOperand<ValueAt<Doc, Path>>] extends [never]
    ? never
    : Path
  : never

/**
 * A condition on a field of type `V`: an object of operators, or a value that the field must equal. An
 * array field also matches if it contains the value.
 *
 * @category models
 */
export type ConditionOf<V> = Operand<V> | OperatorsOf<V>

/**
 * The operators on a field of type `V`. Operators that do not apply to `V` have the type `never`.
 *
 * @category models
 */
export type OperatorsOf<V> = {
  readonly $eq?: Operand<V>
  readonly $ne?: Operand<V>
  readonly $in?: ReadonlyArray<Operand<V>>
  readonly $nin?: ReadonlyArray<Operand<V>>
  readonly $gt?: RangeOperand<V | ElementOf<V>>
  readonly $gte?: RangeOperand<V | ElementOf<V>>
  readonly $lt?: RangeOperand<V | ElementOf<V>>
  readonly $lte?: RangeOperand<V | ElementOf<V>>
  /** Matches a string that begins with the operand. */
  readonly $prefix?: TextOperand<V>
  /** Like `$prefix`, but ignores case and accents. */
  readonly $startsWith?: TextOperand<V>
  /** Matches a substring. Ignores case and accents. */
  readonly $contains?: TextOperand<V>
  /** Like `$eq`, but ignores case and accents. */
  readonly $folded?: TextOperand<V>
  readonly $all?: ReadonlyArray<Operand<V>>
  readonly $size?: [Extract<V, List>] extends [never] ? never : number
  readonly $elemMatch?: ElemMatchOperand<ElementOf<V>>
  readonly $exists?: boolean
  readonly $type?: TypeName | ReadonlyArray<TypeName>
  readonly $not?: OperatorsOf<V>
}

/**
 * The dotted paths of documents of type `Doc`.
 *
 * @category models
 */
export type PathOf<Doc> = PathIn<Doc, FourSegments>

/**
 * The type at a path. If the path passes through an array, it is resolved in the element type.
 *
 * @category models
 */
export type ValueAt<Doc, Path extends string> = Doc extends Leaf
  ? never
  : Doc extends ReadonlyArray<infer Item>
    ? // Test this pattern first, because "0.1" also matches `${number}`.
      Path extends `${number}.${infer Rest}`
      ? ValueAt<Item, Rest>
      : Path extends `${number}`
        ? Item
        : ValueAt<Exclude<Item, List>, Path>
    : Path extends keyof Doc
      ? Exclude<Doc[Path], undefined>
      : Path extends `${infer Name}.${infer Rest}`
        ? Name extends keyof Doc
          ? ValueAt<Doc[Name], Rest>
          : never
        : never

type Leaf = null | undefined | boolean | number | string | Date | Uint8Array
type List = ReadonlyArray<unknown>

type ElementOf<V> = V extends ReadonlyArray<infer Item> ? Item : never

type Operand<V> = V | ElementOf<V> | null

type TextOperand<V> = [Extract<V | ElementOf<V>, string>] extends [never] ? never : string

/** Widens literal types: a range over `"a" | "b"` may be bounded by any string. */
type RangeOperand<V> = V extends number
  ? number
  : V extends string
    ? string
    : V extends boolean
      ? boolean
      : Extract<V, Date | Uint8Array>

type ElemMatchOperand<Item> = [Item] extends [never]
  ? never
  : | OperatorsOf<Item>
    | ([Exclude<Item, Leaf | List>] extends [never] ? never : FilterOf<Exclude<Item, Leaf | List>>)

/** Whether `Path` is a template for many paths, such as `lines.${number}`. */
type IsPattern<Path extends string> = {} extends Record<Path, 1> ? true : false

type FourSegments = [1, 1, 1, 1]

/** The length of the tuple `Remaining` is the number of segments still allowed. */
type PathIn<Doc, Remaining> = Remaining extends [1, ...infer Next]
  ? Doc extends Leaf | List
    ? never
    : { [Name in keyof Doc & string]-?: Name | PathsBelow<Name, Doc[Name], Next> }[keyof Doc &
        string]
  : never

type PathsBelow<Path extends string, V, Remaining> = V extends Leaf
  ? never
  : V extends ReadonlyArray<infer Item>
    ? `${Path}.${PathIn<Item, Remaining>}` | IndexedPaths<Path, Item, Remaining>
    : `${Path}.${PathIn<V, Remaining>}`

type IndexedPaths<Path extends string, Item, Remaining> = Remaining extends [1, ...infer Next]
  ? `${Path}.${number}` | PathsBelow<`${Path}.${number}`, Item, Next>
  : never
