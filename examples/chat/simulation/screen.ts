/** The live queries of one person. Whenever one has a new result, all are compared with their models. */
import { Client, type Query, type Service } from "distri"
import type { State } from "distri/store"
import { Effect, Result } from "effect"
import assert from "node:assert/strict"
import type { Model } from "./model.ts"
import type { Observations } from "./Observations.ts"

interface View extends Query.Subscription<unknown, { readonly _tag: string }> {
  readonly model: Model
}

/** Any other error is a fault of the cloud, which a subscription reports if it gets no first result. */
const errorsOfQueries = ["NotInRoom", "NoModerator", "ServiceFailed", "NotAuthorized"]

export const makeScreen = Effect.fnUntraced(function* (name: string, seen: Observations) {
  const client = yield* Client
  const views = new Set<View>()
  let lastVersion = 0

  const differenceAt = (state: State.State) => {
    for (const { current, model } of views) {
      const result = current()
      if (result === undefined) continue
      if (Result.isFailure(result) && !errorsOfQueries.includes(result.failure._tag)) continue
      seen.comparisons += 1
      const held = Result.isSuccess(result) ? result.success.value : result.failure._tag
      const [is, should] = [JSON.stringify(held), JSON.stringify(model(state))]
      if (is !== should) return `${name} holds ${is} at ${state.index}, and not ${should}`
    }
    return undefined
  }

  const onChange = (result: Result.Result<{ readonly version: number }, unknown>) => {
    if (Result.isFailure(result)) return
    const { version } = result.success
    if (version < lastVersion) seen.problems.push(`${name} went back to ${version}`)
    lastVersion = version
    const difference = differenceAt(seen.states.get(version)!)
    if (difference !== undefined) seen.problems.push(difference)
  }

  return {
    show: Effect.fnUntraced(function* <Q extends Query.Any>(
      query: Q,
      payload: Service.Payload<Q>,
      model: Model
    ) {
      const view = { model, ...(yield* client.subscribe(query, payload, onChange)) } as View
      views.add(view)
      yield* Effect.addFinalizer(() => Effect.sync(() => views.delete(view)))
    }),
    /** No change is missed for good: once the cloud is quiet, each result is that of the last state. */
    assertCurrent: () => {
      for (const { current } of views) assert.ok(current() !== undefined, "a result is missing")
      assert.equal(differenceAt(seen.latest!), undefined)
    }
  }
})
