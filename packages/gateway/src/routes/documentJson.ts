/** Converts between the JSON of a collection's routes and stored values. `rules.ts` checks those. */
import { jsonOf, decodeUtf8 } from "@distri/rpc/codec/json/JsonCodec"
import { operatorNames, UpdateDocument } from "@distri/store/command/Command"
import { isObject } from "@distri/store/value/Compare"
import * as Json from "@distri/store/value/Json"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { Rules } from "../collections/rules.ts"
import { badRequest, Problem } from "../http/problem.ts"
import { revive } from "../storedTypes.ts"
import { strictDecoder } from "../typedWrites.ts"

/** The body of a PATCH: an update without the members that the URL, the headers or the schema supply. */
const Update = Schema.Struct(
  Struct.omit(UpdateDocument.fields, [
    "_tag",
    "collection",
    "id",
    "ifRev",
    "replace",
    "constraints",
    "previewed"
  ])
)

const validateUpdate = strictDecoder<typeof Update.Type>(Update)
const updateHint = `an update looks like {"set": {"done": true}}, and may have ${Object.keys(Update.fields).join(", ")}`

const parseObject = Effect.fnUntraced(function* (text: string) {
  const parsed = Json.fromJson(yield* jsonOf(text))
  if (parsed._tag === "Issue") return yield* Effect.fail(`${parsed.issue} at "${parsed.path}"`)
  return isObject(parsed.value) ? parsed.value : yield* Effect.fail("it must be a JSON object")
})

const parseBody = (body: Uint8Array) =>
  Effect.mapError(Effect.flatMap(decodeUtf8(body), parseObject), (issue) =>
    badRequest(`the body: ${issue}`)
  )

export type DocumentJson = ReturnType<typeof make>

export const make = ({ decodeNew, definition, types }: Rules) => {
  const encode = Schema.encodeEffect(definition.document)
  /**
   * Converts JSON values to the schema's stored types, such as dates. Fails on a malformed value, which in a
   * filter would silently match nothing.
   */
  const reviveOrFail = (json: Fields) => {
    let issue: string | undefined
    const fields = revive(json, types, (found) => (issue ??= found)) as Fields
    return issue === undefined ? Effect.succeed(fields) : Effect.fail(issue)
  }
  return {
    /** Returns the document's stored form, which the caller serializes as JSON. */
    encode: (document: { readonly _id: string }) => Effect.orDie(encode(document)),
    /** Decodes a whole document. `id` is the id in the URL, if there is one. */
    decodeDocument: Effect.fnUntraced(function* (body: Uint8Array, id?: string) {
      const fields = yield* Effect.mapError(reviveOrFail(yield* parseBody(body)), badRequest)
      if (id === undefined) return yield* decodeNew(fields)
      if ((fields["_id"] ?? id) !== id)
        return yield* Effect.fail(badRequest("the _id in the body differs from the one in the URL"))
      return yield* decodeNew({ ...fields, _id: id })
    }),
    /** Decodes the body of a PATCH. */
    decodeUpdate: Effect.fnUntraced(function* (body: Uint8Array) {
      // The operands of `rename` are paths, not values.
      const revived = Record.map(yield* parseBody(body), (operand, member) =>
        member === "rename" ? operand : revive(operand, types)
      )
      const update = yield* Effect.mapError(validateUpdate(revived), ({ issue }) =>
        badRequest(`${updateHint}: ${issue}`)
      )
      if (!operatorNames.some((name) => name in update))
        return yield* Effect.fail(badRequest(`the body has no operator; ${updateHint}`))
      return update
    }),
    /** Parses a list such as `-due,title` into pairs of path and direction. */
    decodeSort: (text: string) =>
      text
        .split(",")
        .map((key) => [key.trim().replace(/^[+-]/, ""), key.trim().startsWith("-") ? -1 : 1]),
    decodeFilter: (text = "{}") =>
      Effect.mapError(
        Effect.flatMap(parseObject(text), reviveOrFail),
        (issue) =>
          new Problem(400, `a filter looks like {"done":false}: ${issue}`, { code: "FilterError" })
      )
  }
}
