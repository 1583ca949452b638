/**
 * Checks an options object before it takes effect, so that no option is accepted and then ignored. The
 * compiler cannot: not in JavaScript, not in a spread object, and not where types are only stripped.
 *
 * ```ts
 * const checkOptions = Options.checker<CacheOptions>("Cache.layer", {
 *   folder: true,
 *   compress: Options.boolean,
 *   limits: { maxBytes: Options.positive }
 * })
 * ```
 *
 * An unknown name is an error, which suggests the option that it resembles (OP1). `undefined` is the same as an absent
 * name (OP2).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Fiber from "effect/Fiber"
import { parseDuration } from "./millisOf.ts"
import { similarName } from "./similarName.ts"

/** Returns `true` for a valid value, or else what a valid value is: "true or false". */
export type Rule = (value: unknown) => true | string

/**
 * Every option of `T`, so the compiler fails if one is added and not listed. Each has a rule, a table of
 * nested options, or `true` if its value is checked elsewhere.
 */
export type Table<T> = {
  readonly [Name in keyof Required<T>]: true | Rule | Table<NonNullable<T[Name]>>
}

/** A `Table` without nested tables, for a type whose fields are too intricate to expand, such as a filter. */
export type FlatTable<T> = { readonly [Name in keyof Required<T>]: true | Rule }

export interface Settings {
  /** Names that users try, each with the option that they mean, or with a sentence of advice. */
  readonly synonyms?: Readonly<Record<string, string>>
  /**
   * The names of another argument of the same function, and where that is: "the second argument". One of them
   * is refused here, unless that argument has the same value, as when a program passes one object for both.
   */
  readonly sibling?: { readonly table: object; readonly position: string }
  /** What the messages call a name. Default "option". */
  readonly noun?: string
}

type AnyTable = { readonly [name: string]: true | Rule | AnyTable }
type Values = Readonly<Record<string, unknown>>

/** Returns what is wrong with `options`, if anything. `sibling` is the argument of `Settings.sibling`. */
export type FindIssue = (options: unknown, sibling?: unknown) => string | undefined

/** Bounds the memory and the log lines of one place, whose callers may generate names. */
const warningsMax = 64

/**
 * Makes the check for the options of `place`, which names the function as a user writes it. The check throws
 * a `TypeError`.
 */
export const checker = <T>(place: string, table: Table<T>, settings?: Settings) => {
  const findIssue = issueFinder(place, table, settings)
  return (options: unknown): void => throwIfIssue(findIssue(options))
}

export const throwIfIssue = (issue: string | undefined): void => {
  if (issue !== undefined) throw new TypeError(issue)
}

/** Like `checker`, for a function that has a typed error for the issue. Valid options allocate nothing. */
export const issueFinder = <T>(
  place: string,
  table: Table<T>,
  settings: Settings = {}
): FindIssue => {
  const { noun = "option", sibling } = settings
  const finders = new Map(
    Object.entries(table as AnyTable).map(([name, entry]) => [
      name,
      finderOf(`the ${noun} ${name} of ${place}`, entry)
    ])
  )
  const listed = `it has ${[...finders.keys()].join(", ") || "none"}`
  const warnOnce = makeWarnOnce()

  const findNameIssue = (name: string, options: Values, other: unknown) => {
    if (sibling !== undefined && Object.hasOwn(sibling.table, name))
      return Equal.equals((other as Values | undefined)?.[name], options[name])
        ? undefined
        : `${place} has no ${noun} "${name}" here; it belongs in ${sibling.position}`
    return `${place} has no ${noun} "${name}"; ${adviceFor(name, table as AnyTable, settings) ?? listed}`
  }

  return (options, other) => {
    if (options === undefined || options === null) return undefined
    if (typeof options !== "object" || Array.isArray(options)) {
      const expected = `${place} takes its ${noun}s as an object`
      // A number may be meant as the limit.
      if (typeof options !== "number" || finders.has("limit"))
        return `${expected}, and not as ${show(options)}; ${listed}`
      // `Effect.forEach(ids, users.get)` passes an index.
      return finders.size === 0
        ? undefined
        : warnOnce(`${expected}, and ignores a number; ${listed}`)
    }
    for (const name in options) {
      const value = (options as Values)[name]
      if (value === undefined) continue
      const findIssue = finders.get(name)
      const issue = findIssue ? findIssue(value) : findNameIssue(name, options as Values, other)
      if (issue !== undefined) return issue
    }
    return undefined
  }
}

/** What the user probably meant by an unknown name. */
const adviceFor = (name: string, table: AnyTable, { synonyms = {} }: Settings) => {
  const names = Object.keys(table)
  const synonym = synonyms[similarName(name, Object.keys(synonyms), { typos: false }) ?? ""]
  if (synonym !== undefined && !names.includes(synonym)) return synonym
  const meant = similarName(name, names) ?? synonym
  if (meant) return `did you mean "${meant}"?`
  const parent = names.find(
    (each) => typeof table[each] === "object" && Object.hasOwn(table[each], name)
  )
  return parent && `did you mean "${parent}: { ${name} }"?`
}

const finderOf = (option: string, entry: AnyTable[string]): FindIssue => {
  if (entry === true) return () => undefined
  const invalid = (value: unknown, valid: string) =>
    `${option} must be ${valid}, and not ${show(value)}`
  if (typeof entry === "function")
    return (value) => {
      // Parsed JSON has `null` for what is not set.
      const verdict = value === null || entry(value)
      return verdict === true ? undefined : invalid(value, verdict)
    }
  const findNested = issueFinder<Values>(option, entry as Table<Values>)
  return (value) =>
    typeof value === "object" && !ArrayBuffer.isView(value)
      ? findNested(value)
      : invalid(value, "an object")
}

/** Returns a `warn` that logs each message once. */
export const makeWarnOnce = () => {
  const logged = new Set<string>()
  return (message: string): undefined => {
    if (logged.has(message) || logged.size >= warningsMax) return
    logged.add(message)
    warn(message)
  }
}

/** Describes a value. A long text is not repeated, since it may be a secret. */
const show = (value: unknown) => {
  if (typeof value === "string") return value.length <= 20 ? `"${value}"` : "a text"
  if (typeof value === "function") return "a function"
  if (ArrayBuffer.isView(value)) return "bytes"
  if (typeof value === "object") return Array.isArray(value) ? "a list" : "an object"
  return String(value)
}

/** Logs with the logger of the running fiber. A definition at the top of a module has only the default one. */
export const warn = (message: string): void => {
  Effect.runForkWith(Fiber.getCurrent()?.context ?? Context.empty())(Effect.logWarning(message))
}

/** A table that gives each field of `defaults` the same rule. */
export const each = <T extends object>(defaults: T, rule: true | Rule): FlatTable<T> =>
  Object.fromEntries(Object.keys(defaults).map((name) => [name, rule])) as FlatTable<T>

export const boolean: Rule = (value) => typeof value === "boolean" || "true or false"

export const text: Rule = (value) => typeof value === "string" || "a string"

export const list: Rule = (value) => Array.isArray(value) || "a list"

export const callback: Rule = (value) => typeof value === "function" || "a function"

export const number: Rule = (value) => typeof value === "number" || "a number"

export const positive: Rule = (value) =>
  (typeof value === "number" && value > 0) || "a number above 0"

export const nonNegative: Rule = (value) =>
  (typeof value === "number" && value >= 0) || "a number from 0"

export const duration: Rule = (value) =>
  Number.isFinite(value) ||
  parseDuration(value) !== undefined ||
  `a duration such as "3 seconds", or a number of milliseconds`

export const oneOf = (...values: ReadonlyArray<string>): Rule => {
  const valid = `one of ${values.map((value) => `"${value}"`).join(", ")}`
  return (value) => values.includes(value as string) || valid
}

const keyAdvice = "set DISTRI_KEY, or provide DistriNode.layerKey(key) in place of DistriNode.layer"

/** The synonyms for a node or client, whose key belongs to the transport. */
export const keySynonyms = {
  key: keyAdvice,
  cloudKey: keyAdvice,
  clientKey: keyAdvice,
  keyFile: keyAdvice
}
