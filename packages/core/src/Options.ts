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
 * A name that resembles an option is an error (OP1). Any other unknown name is a warning, since programs
 * spread their own configuration into options. `undefined` is the same as an absent name (OP2).
 */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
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

export interface Settings {
  /** Refuses every unknown name, as a write must. */
  readonly strict?: boolean
  /**
   * Names that users try, each with the option that they mean, or with a sentence of advice. If that option
   * is set too, as in `{ ...config, data: config.dataDir }`, the synonym is only unknown.
   */
  readonly synonyms?: Readonly<Record<string, string>>
}

type AnyTable = { readonly [name: string]: true | Rule | AnyTable }
type Values = Readonly<Record<string, unknown>>

/** Bounds the memory and the log lines of one place, whose callers may generate names. */
const warningsMax = 64

/**
 * Makes the check for the options of `place`, which names the function as a user writes it. The check throws
 * a `TypeError`, and warns once about each name. For valid options it allocates nothing.
 */
export const checker = <T>(
  place: string,
  table: Table<T>,
  { strict = false, synonyms = {} }: Settings = {}
): ((options: unknown) => void) => {
  const entries = Object.entries(table as AnyTable)
  const checks = new Map(
    entries.map(([name, entry]) => [name, checkOf(place, name, entry, strict)])
  )
  const names = [...checks.keys()]
  const warned = new Set<string>()
  const warnOnce = (about: string, message: string) => {
    if (warned.has(about) || warned.size >= warningsMax) return
    warned.add(about)
    warn(message)
  }

  const adviceFor = (name: string, options: Values) => {
    const similar = similarName(name, names)
    if (similar !== undefined) return `did you mean "${similar}"?`
    const meant = synonyms[similarName(name, Object.keys(synonyms), { typos: false }) ?? ""]
    if (meant !== undefined && options[meant] === undefined)
      return checks.has(meant) ? `did you mean "${meant}"?` : meant
    const [parent] =
      entries.find(([, entry]) => typeof entry === "object" && Object.hasOwn(entry, name)) ?? []
    if (parent !== undefined && options[parent] === undefined)
      return `did you mean "${parent}: { ${name} }"?`
    return strict ? `it has ${names.join(", ")}` : undefined
  }

  /** The names that need no second look: whether a synonym is refused depends on the other options. */
  const harmless = new Set<string>()
  const onUnknown = (name: string, options: Values) => {
    const advice = adviceFor(name, options)
    if (advice !== undefined) throw new TypeError(`${place} has no option "${name}"; ${advice}`)
    if (harmless.size < warningsMax && adviceFor(name, {}) === undefined) harmless.add(name)
    warnOnce(name, `${place} has no option "${name}", and ignores it; it has ${names.join(", ")}`)
  }

  return (options) => {
    if (options === undefined || options === null) return
    if (typeof options !== "object" || Array.isArray(options)) {
      const message = `${place} takes its options as an object, and not as ${show(options)}; it has ${names.join(", ")}`
      // `Effect.forEach(ids, users.get)` passes an index.
      if (typeof options === "number") return warnOnce("", message)
      throw new TypeError(message)
    }
    for (const name in options) {
      const value = (options as Values)[name]
      if (value === undefined) continue
      const check = checks.get(name)
      if (check !== undefined) check(value)
      else if (!harmless.has(name)) onUnknown(name, options as Values)
    }
  }
}

const checkOf = (
  place: string,
  name: string,
  entry: AnyTable[string],
  strict: boolean
): ((value: unknown) => void) => {
  if (entry === true) return () => {}
  const option = `the option ${name} of ${place}`
  const refuse = (value: unknown, valid: string) => {
    throw new TypeError(`${option} must be ${valid}, and not ${show(value)}`)
  }
  if (typeof entry === "function")
    return (value) => {
      // Parsed JSON has `null` for what is not set.
      const verdict = value === null || entry(value)
      if (verdict !== true) refuse(value, verdict)
    }
  const checkNested = checker<Values>(option, entry as Table<Values>, { strict })
  return (value) => (typeof value === "object" ? checkNested(value) : refuse(value, "an object"))
}

/** Describes a value. A long text is not repeated, since it may be a secret. */
const show = (value: unknown) => {
  if (typeof value === "string") return value.length <= 20 ? `"${value}"` : "a text"
  if (typeof value === "function") return "a function"
  if (typeof value === "object") return Array.isArray(value) ? "a list" : "an object"
  return String(value)
}

/** Logs with the logger of the running fiber. A definition at the top of a module has only the default one. */
export const warn = (message: string): void => {
  Effect.runForkWith(Fiber.getCurrent()?.context ?? Context.empty())(Effect.logWarning(message))
}

/** `defaults`, overridden by those `options` that are set. A spread would let `undefined` remove a default. */
export const withDefaults = <T extends object>(
  defaults: T,
  options: { readonly [Name in keyof T]?: T[Name] | undefined } | undefined
): T => {
  const merged = { ...defaults }
  for (const name in options) merged[name] = options[name] ?? defaults[name]
  return merged
}

/** A table that gives each field of `defaults` the same rule. */
export const each = <T extends object>(defaults: T, rule: true | Rule): Table<T> =>
  Object.fromEntries(Object.keys(defaults).map((name) => [name, rule])) as Table<T>

export const boolean: Rule = (value) => typeof value === "boolean" || "true or false"

export const text: Rule = (value) => typeof value === "string" || "a string"

export const list: Rule = (value) => Array.isArray(value) || "a list"

export const callback: Rule = (value) => typeof value === "function" || "a function"

export const positive: Rule = (value) =>
  (typeof value === "number" && value > 0) || "a number above 0"

export const nonNegative: Rule = (value) =>
  (typeof value === "number" && value >= 0) || "a number from 0"

export const duration: Rule = (value) =>
  (typeof value === "number"
    ? !Number.isNaN(value)
    : Option.isSome(Duration.fromInput(value as Duration.Input))) ||
  `a duration such as "3 seconds", or a number of milliseconds`

export const oneOf = (...values: ReadonlyArray<string>): Rule => {
  const valid = `one of ${values.map((value) => `"${value}"`).join(", ")}`
  return (value) => values.includes(value as string) || valid
}
