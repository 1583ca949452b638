/** Answers an operator who names work that does not exist, or asks for an action that its state does not allow. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { ActionRefused, WorkNotFound } from "@distri/features/node/OperatorError"
import { nearNames } from "@distri/rpc/base/nearNames"

export const defaultLimit = 50

export const refuse = (message: string) => Effect.fail(new ActionRefused({ message }))

/** `known`: the names that exist. */
export const notFound = (what: string, known: ReadonlyArray<string> = []) => {
  const others = known.length > 0 ? `; there are ${known.toSorted().slice(0, 20).join(", ")}` : ""
  return Effect.fail(new WorkNotFound({ message: `there is no ${what}${others}` }))
}

/** Keeps each lookup short, so that other work runs in between. */
const namesPerLookupMax = 80

/** Finds an existing name near `name`, at a cost that does not grow with the number of names (WF108). */
export const findSimilar = Effect.fnUntraced(function* <E, R>(
  name: string,
  firstExisting: (names: ReadonlyArray<string>) => Effect.Effect<string | undefined, E, R>
) {
  for (const names of Arr.chunksOf(nearNames(name), namesPerLookupMax)) {
    const found = yield* firstExisting(names)
    if (found !== undefined) return found
    yield* Effect.yieldNow
  }
  return undefined
})

/** The end of an error message. */
export const didYouMean = (similar: string | undefined) =>
  similar === undefined ? "" : `; did you mean ${JSON.stringify(similar)}?`
