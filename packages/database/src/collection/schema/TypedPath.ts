/**
 * Types for the dotted paths that an update uses to address a field, and for the values at those paths.
 *
 * A filter or index path reaches all elements of an array. An update changes one element, so its path
 * includes the position, as in `lines.0.amount`. Four levels are typed; to change a deeper field, set its
 * parent object. Inside a record of objects any path compiles, because the keys are arbitrary; such values
 * are only validated at run time.
 *
 * In all types here, `E` is the encoded (stored) type of a document, or of a part of it.
 */

type Leaf = null | undefined | boolean | number | string | Date | Uint8Array

/** `Decrement[N]` is `N - 1`. */
type Decrement = [never, 0, 1, 2, 3]

/** The union of all paths in `E` that have up to `Depth` segments. */
export type FieldPath<E, Depth extends number = 4> = Depth extends 0
  ? never
  : E extends Leaf
    ? never
    : E extends ReadonlyArray<infer Item>
      ? `${number}` | `${number}.${FieldPath<Item, Decrement[Depth]>}`
      : string extends keyof E
        ? string
        : {
            [K in keyof E & string]-?: K | `${K}.${FieldPath<E[K], Decrement[Depth]>}`
          }[keyof E & string]

/** The type of the value at path `P`. Includes `undefined` if the field is optional. */
export type FieldValue<E, P extends string> = E extends Leaf
  ? never
  : P extends `${infer Name}.${infer Rest}`
    ? FieldValue<Child<E, Name>, Rest>
    : Child<E, P>

/** The paths of fields of type `T`, whether required or optional. */
export type PathTo<E, T> = {
  [P in FieldPath<E>]: [FieldValue<E, P>] extends [T | undefined] ? P : never
}[FieldPath<E>]

/** The paths of optional fields. */
export type OptionalPath<E> = {
  [P in FieldPath<E>]: undefined extends FieldValue<E, P> ? P : never
}[FieldPath<E>]

/** The argument of the update operator `set`: new values, by path. Every path is optional. */
export type SetOf<E> = ByPath<{
  [P in Exclude<FieldPath<E>, "_id">]: Exclude<FieldValue<E, P>, undefined>
}>

/** The argument of the update operators `inc` and `mul`: numbers, by path. */
export type IncOf<E> = ByPath<{ [P in PathTo<E, number>]: number }>

/** Makes every path of `Values` optional. */
export type ByPath<Values> = {
  readonly [P in keyof Values & string as IsPattern<P> extends true ? never : P]?: Values[P]
} & {
  // An index signature is already optional; adding `?` would make it accept `undefined`.
  readonly [P in keyof Values & string as IsPattern<P> extends true ? P : never]: Values[P]
}

/** Whether `Path` is a template that matches many paths, such as `lines.${number}`. */
type IsPattern<Path extends string> = {} extends Record<Path, 1> ? true : false

/** The type of one segment `Name` below `E`: an array element, a record value or a field. */
type Child<E, Name extends string> =
  E extends ReadonlyArray<infer Item>
    ? Name extends `${number}`
      ? Item
      : never
    : string extends keyof E
      ? RecordValue<E[keyof E]>
      : Name extends keyof E
        ? E[Name]
        : never

/**
 * The value type of a record. If the values are objects or arrays, it is `any`, because a path may end at any
 * depth inside them.
 */
type RecordValue<Item> = [Item] extends [Leaf] ? Item | undefined : any
