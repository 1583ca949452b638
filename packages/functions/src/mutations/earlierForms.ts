/**
 * Finds the forms that an earlier release may have given the same payload (FN3).
 *
 * A key is bound to the decoded payload. If a release adds a field with a default, an unchanged retry therefore looks
 * like another call, until that field is left out again.
 */
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import { jsonText } from "@distri/rpc/codec/json/jsonText"

/** These bound the work for a key that is really reused. The last fields of a payload are the likeliest to be new. */
const [charactersMax, fieldsMax] = [2 ** 22, 4]

/** The JSON of the payload, without each combination of the fields that only have their defaults. */
export const earlierFormsOf = (schema: Schema.Top, payload: unknown): ReadonlyArray<string> => {
  const { decode, encode } = jsonText(schema)
  const json = Result.getOrElse(encode(payload), () => "null").trimEnd()
  const names = new Set<string>()
  const value: unknown = JSON.parse(json, function (this: unknown, name, member) {
    if (!Array.isArray(this)) names.add(name)
    return member
  })
  names.delete("")
  const without = (omitted: ReadonlyArray<string>) =>
    JSON.stringify(value, (name, member) => (omitted.includes(name) ? undefined : member))
  const hasDefault = (name: string) =>
    Result.merge(Result.flatMap(decode(without([name])), encode)).trimEnd() === json
  const triedMax = Math.floor(Math.min(100, charactersMax / json.length))
  return [...names]
    .toReversed()
    .slice(0, triedMax)
    .filter(hasDefault)
    .slice(0, fieldsMax)
    .reduce<Array<Array<string>>>((all, name) => all.flatMap((it) => [it, [...it, name]]), [[]])
    .slice(1)
    .map(without)
}
