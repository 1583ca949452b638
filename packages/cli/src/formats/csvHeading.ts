/**
 * Reads and writes the heading of a CSV column.
 *
 * A heading may declare a type in the notation of mongoimport: `zip.string()`, `born.date(2006-01-02)`. An
 * export adds two forms, so that it loses nothing (CM4): `note.string(null)` and `note.string(empty)` say what
 * an empty cell stands for, and `"No. ".string()` has a name as a JSON string, which is read verbatim.
 */
import * as Result from "effect/Result"
import { type Locale, type Type, types } from "./csvTypes.ts"
import { dateOrders } from "../values/dates.ts"
import { stringify } from "../values/extendedJson.ts"

export interface Heading {
  /** As written, without the type. */
  readonly name: string
  readonly path: ReadonlyArray<string>
  readonly type?: Type | undefined
  /** What the declared type says about the notation. It overrides the flags. */
  readonly locale?: Locale
  /** The value of an empty cell. By default the field is missing. */
  readonly blank?: null | "" | undefined
}

type Declaration = Omit<Heading, "name" | "path">

const point = { decimal: "point" } as const

/** `int64` and `decimal` may not fit a double. They are inferred, so that they stay text then. */
const declarations = new Map<string, Declaration>([
  ...types.flatMap((type): Array<[string, Declaration]> => [
    [`${type}()`, { type }],
    [`${type}(null)`, { type, blank: null }]
  ]),
  ["string(empty)", { type: "string", blank: "" }],
  ["auto()", {}],
  ["int32()", { type: "number", locale: point }],
  ["double()", { type: "number", locale: point }],
  ["int64()", { locale: point }],
  ["decimal()", { locale: point }],
  ["binary(base64)", { type: "base64" }],
  ["binary(hex)", { type: "hex" }]
])

/** `Mon` is a weekday only to Go, whose layouts have digits. To Oracle it is a month. */
const leadingWeekday = /^(?:Mon(?:day)?(?=.*06)|d{3,4}|da?y)\b/i

/** Takes the order of the fields from a layout of Go (`02/01/2006`), .NET or Oracle (`DD/MM/YYYY`). */
const dateDeclaration = (call: string): Declaration | undefined => {
  const [, layout = ""] = /^date(?:_go|_ms|_oracle)?\((.*)\)$/s.exec(call) ?? []
  const letters = layout
    .replace(leadingWeekday, "")
    .replace(/2006|06/, "y")
    .replace(/Jan\w*|0?1/, "m")
    .replace(/0?2/, "d")
  const order = [...new Set(letters.toLowerCase().match(/[dmy]/g))].join("")
  const dateOrder = dateOrders.find((known) => known === order)
  return dateOrder && { type: "date", locale: { dateOrder } }
}

/** Any word with empty parentheses is meant as a type, unlike the end of `Price incl.VAT(EUR)`. */
const typedHeading = /^(.*)\.(\w+\(\)|(?:date\w*|binary)\(.*\)|\w+\((?:null|empty)\))$/s

/** Fails with a message if the heading is not understood. */
export const parseHeading = (text: string): Result.Result<Heading, string> => {
  if (text.includes("\0"))
    return Result.fail("a column's name has a NUL; remove it, or name the right --encoding")
  const [, name = text, call] = typedHeading.exec(text) ?? []
  const declaration = call === undefined ? {} : (declarations.get(call) ?? dateDeclaration(call))
  if (declaration === undefined)
    return Result.fail(
      `the heading "${text}" declares an unknown type or layout; write ${name}.TYPE() with one of ${types.join(", ")}`
    )
  const verbatim = call === undefined ? undefined : unquote(name)
  return Result.succeed({
    name: verbatim ?? name,
    // `address.city` is a nested field. A dot that ends a word, as in `No.`, is dropped: names have no dots.
    path: (verbatim ?? name.replaceAll(/(?<!\.)\.+(?=[\s)]|$)/g, "")).split("."),
    ...declaration
  })
}

const unquote = (name: string): string | undefined =>
  name.startsWith('"') ? Result.getOrUndefined(Result.try(() => JSON.parse(name))) : undefined

/** The shortest heading that reads back as `path`, `type` and `blank`. `isInferred`: the cells show the type. */
export const formatHeading = (
  path: string,
  { blank, isInferred, type }: { blank: Heading["blank"]; isInferred: boolean; type: Type }
): string => {
  const call = `${type}(${blank === null ? "null" : blank === "" ? "empty" : ""})`
  const short = isInferred && blank === undefined ? path : `${path}.${call}`
  const readBack = Result.getOrUndefined(parseHeading(short.trim()))
  return readBack?.path.join(".") === path ? short : `${stringify(path)}.${call}`
}
