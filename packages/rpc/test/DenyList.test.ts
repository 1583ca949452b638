import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { DenyList } from "../src/request/DenyList.ts"

const at = (version: number, log = "log") => ({ log, version })

describe("DenyList", () => {
  it("[SE4] a node with a stale list accepts a refused node only if it was allowed since", () => {
    const names = new DenyList()
    names.localVersion = () => at(7)
    names.set(new Map([["node/b", 5]]))
    assert.isTrue(names.has("node/b"))
    assert.isTrue(names.has("node/b", at(4)))
    assert.isTrue(names.has("node/b", at(9, "another log")))
    assert.isFalse(names.has("node/b", at(5)))
    assert.isFalse(names.has("node/c"))
  })

  it("[SE4] a node sends `seen` only while its own list does not refuse it", () => {
    const names = new DenyList()
    assert.isUndefined(names.versionForHello("b"))
    names.localVersion = () => at(0, "")
    assert.isUndefined(names.versionForHello("b"))
    names.localVersion = () => at(7)
    assert.deepStrictEqual(names.versionForHello("b"), at(7))
    names.set(new Map([["node/b", 7]]))
    assert.isUndefined(names.versionForHello("b"))
  })

  it.effect("[SE4] `until` completes only for a refusal that is newer than `seen`", () =>
    Effect.gen(function* () {
      const names = new DenyList()
      names.localVersion = () => at(7)
      const waiting = yield* Effect.forkChild(names.awaitDenied("node/b", at(6)), {
        startImmediately: true
      })
      // An old entry, which a node applies again when it starts.
      names.set(new Map([["node/b", 5]]))
      yield* Effect.yieldNow
      assert.isUndefined(waiting.pollUnsafe())
      names.set(new Map([["node/b", 7]]))
      yield* Effect.yieldNow
      assert.isDefined(waiting.pollUnsafe())
    })
  )
})
