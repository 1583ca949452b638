/**
 * Takes payloads and secrets out of the texts of a failure (DA32).
 *
 * A message is free text, so there are three nets: the values that the call is known to have had, any values in
 * JSON, and whatever looks like a secret. Each pattern takes linear time, since a user may have chosen the text.
 */
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"

export const hidden = "***"

/** Shorter values are too likely to be a part of the sentence around them. */
const valueMinLength = 4
const visitsMax = 2000
/** A value is found by its beginning, so that it is also masked where a message has cut it short. */
const prefixLength = 16
const textMaxLength = 3000

/** `sources` and what they hold, breadth first. */
const partsOf = (sources: ReadonlyArray<unknown>): ReadonlyArray<unknown> => {
  const queue = [...sources]
  for (const value of queue) {
    // One that is wiped throws.
    if (Redacted.isRedacted(value))
      queue.push(Result.getOrUndefined(Result.try(() => Redacted.value(value))))
    else if (typeof value === "object" && value !== null && !ArrayBuffer.isView(value)) {
      const isCollection = Array.isArray(value) || value instanceof Map || value instanceof Set
      for (const child of isCollection ? value.values() : Object.values(value)) {
        if (queue.length >= visitsMax) break
        queue.push(child)
      }
    }
  }
  return queue
}

/** The strings and long numbers in `sources`. */
export const valuesIn = (sources: ReadonlyArray<unknown>): ReadonlyArray<string> => {
  const values = new Set<string>()
  for (const value of partsOf(sources))
    if (typeof value === "string" || typeof value === "number" || typeof value === "bigint") {
      const text = String(value).slice(0, textMaxLength)
      if (text.length >= valueMinLength) values.add(text).add(JSON.stringify(text).slice(1, -1))
    }
  return [...values]
}

/** Those of `valuesIn` that are in a `Redacted`. A getter of the payload may throw. */
export const secretsIn = (payload: unknown): ReadonlyArray<string> =>
  Result.getOrElse(
    Result.try(() => valuesIn(partsOf([payload]).filter(Redacted.isRedacted))),
    () => []
  )

/** Marks first and replaces afterwards, because a value may overlap another, or be the name before a secret. */
const without = (text: string, patterns: ReadonlyArray<RegExp>, values: ReadonlyArray<string>) => {
  const marks = new Uint8Array(text.length + 1)
  for (const pattern of patterns)
    for (const { 0: all, 1: kept = "", index } of text.matchAll(pattern))
      marks.fill(1, index + kept.length, index + all.length)
  for (const value of values) {
    const prefix = value.slice(0, prefixLength)
    for (let at = text.indexOf(prefix), end = 0; at >= 0; at = text.indexOf(prefix, end)) {
      for (end = at; end < text.length && text[end] === value[end - at];) end += 1
      marks.fill(1, at, end)
    }
  }
  let [masked, from] = ["", 0]
  for (let at = marks.indexOf(1); at >= 0; at = marks.indexOf(1, from)) {
    masked += text.slice(from, at) + hidden
    from = marks.indexOf(0, at)
  }
  return masked + text.slice(from)
}

/** The start of an object, or of a list of strings. A path such as `["a"]["b"]` is neither. */
const jsonStart = /\{\s*\\*"|\[\s*"[^"\n]{0,200}"\s*,/g
const jsonToken = /"(?:[^"\\]|\\.)*"?(\s*:)?|[{}[\]]|[^\s"{}[\],:]+/gs

/** Keeps the names of fields. JSON that was cut short is masked to the end of the text. */
const withoutJsonValues = (text: string) => {
  let [masked, from] = ["", 0]
  for (const { index } of text.matchAll(jsonStart)) {
    if (index < from) continue
    masked += text.slice(from, index)
    from = index
    let depth = 0
    for (const { 0: token, 1: colon, index: offset } of text.slice(index).matchAll(jsonToken)) {
      const step = Number(token === "{" || token === "[") - Number(token === "}" || token === "]")
      masked += text.slice(from, index + offset) + (step !== 0 || colon ? token : hidden)
      from = index + offset + token.length
      depth += step
      if (depth === 0) break
    }
  }
  return masked + text.slice(from)
}

const secretName = String.raw`(?:pass(?:word|wd|phrase|code)|pwd|secret|token|signature|credential|(?:api|access|private|secret)[_-]?key|session[_-]?id)s?`
const quoted = String.raw`"(?:[^"\\\n]|\\.)*"?|'[^'\n]*'?`

/** No ordinary sentence matches these. If a pattern has a group, that stays. */
const credentials = [
  /(\bbearer\s)[\w.~+/=-]{16,}/gi,
  /(:\/\/[^\s/:]{0,200}:)[^\s/]{1,500}(?=@)/g,
  /(?<![\w-])eyJ[\w-]{4,}\.[\w-]*(?:\.[\w-]*)?/g,
  /(?<![\w-])(?:[sr]k[_-]|whsec_|gh[pousr]_|xox[abp]-|AKIA)[\w-]{16,}/g,
  /(-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----)[^-]*/g
]

const secrets = [
  /(\b(?:authorization|cookie)["']?\s?[:=]\s?).+/gi,
  /(\bbearer\s)[\w.~+/=-]{6,}/gi,
  /(\bBasic\s)(?=[a-z]{0,64}[A-Z\d])[A-Za-z\d+/]{8,}=*/g,
  /(:\/\/)[^\s/]{1,500}(?=@)/g,
  /([?&][\w.-]{1,64}=)[^\s&"')]+/g,
  new RegExp(String.raw`(${secretName}["']?\s?[:=]\s?)(?:${quoted}|[^\s&,;]+)`, "gi"),
  ...credentials,
  /\b(?:[sr]k[_-]|whsec_|gh[pousr]_|xox[abp]-|AKIA)[\w-]{12,}/g,
  /(-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----).*/gs
]

/** Where Schema, `JSON.parse` and `util.inspect` quote a value. */
const quotations = [
  /(, got |\bInvalid data ).+/g,
  /(Unexpected token ).{0,80} is not valid JSON/gs,
  /(\w: )'[^'\n]*'/g
]

/** For a line that holds no data, such as a frame of a stack. */
export const maskSecrets = (text: string): string =>
  without(text.slice(0, textMaxLength), secrets, [])

export const maskValues = (text: string, values: ReadonlyArray<string>): string =>
  without(text, [], values)

/** For the output of the process, which keeps all other data, and its full length. */
export const maskCredentials = (text: string, values: ReadonlyArray<string>): string =>
  without(text, credentials, values)

/** `values` come from `valuesIn`. */
export const mask = (text: string, values: ReadonlyArray<string>): string =>
  withoutJsonValues(without(text.slice(0, textMaxLength), [...secrets, ...quotations], values))

/**
 * What was expected of a payload, and where. The values of a payload that does not decode are not known, and a
 * check's own message may quote them, so only Schema's standard phrases stay.
 */
export const maskIssue = (issue: string): string => {
  const phrases = /\b(?:Expected (?:(?!, got | at \[).)+|Missing key|at (?:\[[^\]\n]{1,40}\])+)/g
  return (
    issue
      .slice(0, 2000)
      .replaceAll(/, got .*/g, "")
      .match(phrases) ?? []
  ).join(" ")
}
