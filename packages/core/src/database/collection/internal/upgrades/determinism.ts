/**
 * Finds an upgrade whose result depends on more than its document (DB76). Each read would show another value, and the
 * migration would store yet another.
 *
 * A second run shows a random value or a counter. It would rarely show the clock, so it runs with a `Date` that is
 * decades ahead. An upgrade is synchronous, so no other code sees that `Date`.
 */
import * as Effect from "effect/Effect"
import * as Canonical from "@distri/store/value/Canonical"
import { equals } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import { convert } from "./conversion.ts"
import type { Step } from "./Step.ts"

/** About 41 years, by which every part of a date changes. */
const aheadMs = 1_301_234_567_891

/** The top-level field in which another run on `stored` differs from `result`, if any. */
export const findUnstableField = Effect.fnUntraced(function* (
  step: Step,
  stored: Fields,
  result: Fields
) {
  const compare = (run: Step["convert"]) =>
    Effect.matchCause(convert({ ...step, convert: run }, stored), {
      onSuccess: (again) => again && differingField(result, again.document),
      onFailure: () => undefined
    })
  let readsClock = false
  const field = yield* compare((document) =>
    inFuture(
      () => step.convert(document),
      () => (readsClock = true)
    )
  )
  // A test such as `value.constructor === Date` fails under the other `Date`.
  return field === undefined || readsClock ? field : yield* compare(step.convert)
})

/** A value that cannot be stored, such as NaN, may differ from itself. */
const differingField = (one: Fields, other: Fields) =>
  Object.keys({ ...one, ...other }).find(
    (name) =>
      !equals(one[name], other[name]) && Canonical.of(one[name] ?? null)._tag === "Canonical"
  )

const inFuture = <A>(run: () => A, onRead: () => void): A => {
  // oxlint-disable-next-line eslint/no-restricted-globals -- the clock that an upgrade would read
  const Actual = Date
  let isRunning = true
  // A library may keep this function.
  const now = () => {
    onRead()
    return Actual.now() + (isRunning ? aheadMs : 0)
  }
  const Ahead = new Proxy(Actual, {
    apply: () => String(new Actual(now())),
    construct: (_, args, target) =>
      Reflect.construct(Actual, args.length > 0 ? args : [now()], target),
    get: (_, name) => (name === "now" ? now : Reflect.get(Actual, name))
  })
  Reflect.set(globalThis, "Date", Ahead)
  try {
    return run()
  } finally {
    isRunning = false
    Reflect.set(globalThis, "Date", Actual)
  }
}
