/** Defines a collection by the history of its schema. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Collection from "@distri/database/collection/Collection"

const { String: Text, Struct } = Schema

export const doc = <F extends Schema.Struct.Fields>(fields: F) => Struct({ _id: Text, ...fields })
export type Parts = ReadonlyArray<Schema.Top | ((old: any) => unknown)>
/** Takes schemas in the order of their releases, with an upgrade between each two. */
export const define = (...parts: Parts) =>
  Collection.make("items", {
    document: parts.at(-1) as Schema.Codec<any, any>,
    upgrades: parts.flatMap((part, at) =>
      at % 2 === 1 ? [Collection.upgrade(parts[at - 1] as never, part as never)] : []
    )
  })
export const adding = (fields: object) => (old: object) => ({ ...old, ...fields })
export const orFree = Text.pipe(Schema.withDecodingDefaultKey(Effect.succeed("free")))
export const toCents = ({ price }: { price: number }) => ({ price: Math.round(price * 100) })
export const [name, role, locale] = [Text, Schema.Literals(["admin", "member"]), Text]
