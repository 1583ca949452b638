/** The service from which an import learns the names and types of a collection's fields. */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"

/** The forms that a stored value may have: the members of a union, or a single one. */
export type StoredType = ReadonlyArray<Form>

export interface Form {
  /**
   * `string`, `number`, `boolean`, `date`, `bytes`, `null`, `list`, `object` or `any`. Encoded values are `dateAsText`,
   * `dateAsMillis`, `numberAsText`, or `otherAsText`.
   */
  readonly kind: string
  /** The only value. */
  readonly literal?: string | number | boolean
  /** Of `bytes` that are a vector. */
  readonly dimensions?: number
  /** Of an object, or by position of a tuple. */
  readonly fields?: ReadonlyArray<{
    readonly name: string
    readonly isOptional: boolean
    readonly type: StoredType
  }>
  /** The items of a list, or the values of a record. */
  readonly rest?: StoredType
}

const StoredType: Schema.Codec<StoredType> = Schema.Array(Schema.suspend(() => Form))

const Form: Schema.Codec<Form> = Schema.Struct({
  kind: Schema.String,
  literal: Schema.optionalKey(Schema.Union([Schema.String, Schema.Finite, Schema.Boolean])),
  dimensions: Schema.optionalKey(Schema.Natural),
  fields: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({ name: Schema.String, isOptional: Schema.Boolean, type: StoredType })
    )
  ),
  rest: Schema.optionalKey(StoredType)
})

export const StoredTypes = Schema.Struct({
  current: StoredType,
  /** What the collection's upgrades take. */
  earlier: StoredType,
  /** The top-level fields of `current` whose values an upgrade may change. */
  converted: Schema.optionalKey(Schema.Array(Schema.String))
})
export type StoredTypes = typeof StoredTypes.Type

/** Returns null if the node has no schema of the collection. */
export class DescribeDocuments extends Service.make("distri/DescribeDocuments", {
  callers: requireCloudKey,
  repeat: "read",
  payload: Schema.Struct({ collection: Schema.String }),
  success: Schema.NullOr(StoredTypes)
}) {}
