/**
 * Finds an upgrade whose result depends on more than its document (DB76). Each read would show another value, and the
 * migration would store yet another.
 *
 * Two runs within one millisecond show a random value or a counter. The clock shows under another `Date`, which is
 * only used on generated documents. Those runs are synchronous, so no other code sees that `Date`.
 */
/* oxlint-disable eslint/no-restricted-globals, eslint/no-restricted-properties -- the clock that an upgrade would read */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import type { AST } from "effect/SchemaAST"
import * as Canonical from "@distri/store/value/Canonical"
import { equals } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import { decodeCopy } from "../schema/decodeCopy.ts"
import { convert } from "./conversion.ts"
import { attempt } from "./samples.ts"
import type { Any, Step } from "../schema/Step.ts"
import { fieldsOf, hasDefault } from "./supplied.ts"

/** Decades apart, and different in every part of a date. */
const [earlyMs, lateMs] = [1_700_000_000_000, 3_001_234_567_891]
const pairsMax = 20

const run = (step: Step, stored: Fields) => attempt(() => convert(step, stored))?.document

const at = (nowMs: number, step: Step): Step => ({
  ...step,
  convert: (document) => withDate(nowMs, () => step.convert(document))
})

/** The top-level field of `result` that differs between runs on a real document, and not because time passes. */
export const findRandomField = (step: Step, stored: Fields, result: Fields): string | undefined => {
  if (differingField(result, run(step, stored)) === undefined) return undefined
  const { field, isCertain } = comparePairs(step, stored)
  return isCertain ? field : undefined
}

/** The top-level field of a generated document's result that is random or shows the time. */
export const findUnstableField = (step: Step, sample: Fields): string | undefined =>
  differingField(run(at(earlyMs, step), sample), run(at(lateMs, step), sample))

/** The top-level fields whose default for decoding is random or reads the clock. */
export const findUnstableDefaults = ({ document }: Any): Array<string> =>
  fieldsOf(document.ast).flatMap(({ name, type }) =>
    name !== "_id" && hasUnstableDefault(type) ? String(name) : []
  )

export const hasUnstableDefault = memoize((field: AST): boolean => {
  if (!hasDefault(field)) return false
  const alone = Schema.Struct({ field: Schema.make<Schema.Codec<unknown>>(field) })
  const show = () =>
    Effect.flatMap(decodeCopy(alone, {}), (value) => Schema.encodeUnknownEffect(alone)(value))
  const [early, late] = [earlyMs, lateMs].map((nowMs) => withDate(nowMs, () => attempt(show)))
  return differingField(early as Fields, late as Fields) !== undefined
})

const comparePairs = (step: Step, stored: Fields) => {
  for (let pairs = 1; ; pairs += 1) {
    const startMs = Date.now()
    const field = differingField(run(step, stored), run(step, stored))
    const isCertain = field === undefined || Date.now() === startMs
    if (isCertain || pairs === pairsMax) return { field, isCertain }
  }
}

/** A value that cannot be stored, such as NaN, may differ from itself. */
const differingField = (one: Fields | undefined, other: Fields | undefined) =>
  one &&
  other &&
  Object.keys({ ...one, ...other }).find(
    (name) =>
      !equals(one[name], other[name]) && Canonical.of(one[name] ?? null)._tag === "Canonical"
  )

const withDate = <A>(nowMs: number, body: () => A): A => {
  const Actual = Date
  let isRunning = true
  // A library may keep this function.
  const now = () => (isRunning ? nowMs : Actual.now())
  const Stopped = new Proxy(Actual, {
    apply: () => String(new Actual(now())),
    construct: (_, args, target) =>
      Reflect.construct(Actual, args.length > 0 ? args : [now()], target),
    get: (_, name) => (name === "now" ? now : Reflect.get(Actual, name))
  })
  Reflect.set(globalThis, "Date", Stopped)
  try {
    return body()
  } finally {
    isRunning = false
    Reflect.set(globalThis, "Date", Actual)
  }
}
