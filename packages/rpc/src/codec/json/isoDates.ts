/**
 * Reads dates in JSON as ISO 8601, and nothing else (GW17). `new Date` guesses: to it, February 30 is a day
 * in March, `room 7` is July 2001, and a time without a zone depends on the machine.
 */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { rewriteSchema } from "../values/rewriteSchema.ts"
import { withEncoding } from "../../base/effectInternals.ts"

export const expectedDate = "a date like 2030-12-31T23:59:00Z"

const isoPattern =
  /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,12})?)?)(?:Z|([+-]\d\d)(?::?(\d\d))?)?)?$/i

const instantOf = (text: string) => Option.getOrUndefined(DateTime.make(text))

const parseUtc = (text: string): DateTime.Utc | undefined => {
  const [, day, time = "00:00", hours = "+00", minutes = "00"] = isoPattern.exec(text) ?? []
  const midnight = day && instantOf(`${day}T00:00Z`)
  return midnight && DateTime.formatIso(midnight).startsWith(day)
    ? instantOf(`${day}T${time}${hours}:${minutes}`)
    : undefined
}

/** A day, or a day and a time. Without an offset it is UTC. */
export const parseDate = (text: string): Date | undefined => {
  const instant = parseUtc(text)
  return instant && DateTime.toDateUtc(instant)
}

const twoDigits = Array.from({ length: 100 }, (_, n) => String(n).padStart(2, "0"))

/** Equals `toISOString`, which takes longer than all else in the JSON of a typical document. */
export const formatDate = (date: Date): string => {
  const year = date.getUTCFullYear()
  if (!(year >= 1000 && year <= 9999)) return date.toISOString()
  const ms = date.getUTCMilliseconds()
  const day = `${year}-${twoDigits[date.getUTCMonth() + 1]}-${twoDigits[date.getUTCDate()]}`
  const minute = `${twoDigits[date.getUTCHours()]}:${twoDigits[date.getUTCMinutes()]}`
  return `${day}T${minute}:${twoDigits[date.getUTCSeconds()]}.${twoDigits[Math.floor(ms / 10)]}${ms % 10}Z`
}

/** The name of a zone may follow, as in `2030-12-31T23:59:00+01:00[Europe/Berlin]`. */
const parseZoned = (text: string) =>
  parseUtc(text.split("[", 1)[0]!) && Option.getOrUndefined(DateTime.makeZonedFromString(text))

const transformationOf = (schema: Schema.Top) =>
  Schema.toCodecJson(schema).ast.encoding![0].transformation

/** Only Effect's own readers are replaced, so a schema that defines another format keeps it. */
const parsers = new Map<unknown, (text: string) => unknown>([
  [transformationOf(Schema.Date), parseDate],
  [transformationOf(Schema.DateTimeUtc), parseUtc],
  [transformationOf(Schema.DateTimeZoned), parseZoned]
])

const strictLink = (link: SchemaAST.Link): SchemaAST.Link => {
  const parse = parsers.get(link.transformation)
  if (parse === undefined) return link
  const { decode } = SchemaTransformation.transformEffect<unknown, string>({
    decode: (text, options) => {
      const date = parse(text)
      return date === undefined
        ? Effect.fail(new SchemaIssue.InvalidValue({ expected: expectedDate }, text, options))
        : Effect.succeed(date)
    },
    encode: Effect.die
  })
  const own = link.transformation as SchemaTransformation.Transformation<unknown, string>
  const encode = parse === parseDate ? (SchemaGetter.transform(formatDate) as never) : own.encode
  const text = Schema.make<Schema.Top>(link.to)
  return new SchemaAST.Link(
    parse === parseZoned ? link.to : text.annotate({ format: "date-time" }).ast,
    new SchemaTransformation.Transformation(decode, encode)
  )
}

/** The same schema, but each date that it reads from a string has to be ISO 8601. */
export const withIsoDates = rewriteSchema((ast) =>
  ast.encoding?.some(({ transformation }) => parsers.has(transformation))
    ? withEncoding(ast, ast.encoding.map(strictLink))
    : ast
)
