import { assert, describe, it } from "@effect/vitest"
import type { NodeId } from "../../src/wire/UpdateInfo.ts"
import * as RetryPolicy from "../../src/calls/pure/RetryPolicy.ts"

const node = (name: string) => name as NodeId
const context = (overrides: Partial<Parameters<typeof RetryPolicy.step>[3]> = {}) => ({
  remainingMs: 1000,
  random: 0.5,
  tryWithdraw: () => false,
  ...overrides
})
const begun: RetryPolicy.Outcome = { _tag: "Failed", reason: "Aborted" }
const lost: RetryPolicy.Outcome = { _tag: "Failed", reason: "NodeLost" }
const noNodes: RetryPolicy.Outcome = { _tag: "NoNodeAvailable", permanent: false }

describe("RetryPolicy", () => {
  it.each<RetryPolicy.Outcome>([
    { _tag: "Failed", reason: "NotSent" },
    { _tag: "Refused", permanent: false },
    { _tag: "Overloaded", retryAfterMs: 100 }
  ])(
    "[CL14] retries a request that did not start on another node, without using the budget: $_tag",
    (outcome) => {
      let state = RetryPolicy.initial("once")
      for (const name of ["a", "b", "c", "d"]) {
        const [next, decision] = RetryPolicy.step(state, node(name), outcome, context())
        assert.strictEqual(decision._tag, "TryAnotherNode")
        state = next
      }
      assert.strictEqual(state.exclude.size, 4)
    }
  )

  it.each(["read", "pure", "keyed"] as const)(
    "[CL14] [CL15] retries a %s call with an unknown outcome once for free, then from the budget",
    (repeat) => {
      let spent = 0
      const spend = () => ++spent === 1
      const first = RetryPolicy.step(
        RetryPolicy.initial(repeat),
        node("a"),
        begun,
        context({ tryWithdraw: spend })
      )
      assert.strictEqual(first[1]._tag, "TryAnotherNode")
      assert.strictEqual(spent, 0)
      const second = RetryPolicy.step(first[0], node("b"), begun, context({ tryWithdraw: spend }))
      assert.strictEqual(second[1]._tag, "TryAnotherNode")
      const third = RetryPolicy.step(second[0], node("c"), begun, context({ tryWithdraw: spend }))
      assert.strictEqual(third[1]._tag, "Ambiguous")
    }
  )

  it("[CL15] does not try a third node after two were lost during a call", () => {
    const rich = context({ tryWithdraw: () => true })
    const [first, again] = RetryPolicy.step(RetryPolicy.initial("pure"), node("a"), lost, rich)
    assert.strictEqual(again._tag, "TryAnotherNode")
    const [handedBack] = RetryPolicy.step(first, node("b"), begun, rich)
    const [, end] = RetryPolicy.step(handedBack, node("c"), lost, rich)
    assert.strictEqual(end._tag, "Ambiguous")
    const database = RetryPolicy.initial("keyed", { isDatabase: true })
    const [one] = RetryPolicy.step(database, node("a"), lost, rich)
    const [, goesOn] = RetryPolicy.step(one, node("b"), lost, rich)
    assert.strictEqual(goesOn._tag, "TryAnotherNode")
  })

  it.each(["read", "pure", "keyed"] as const)(
    "[CL26] a %s call abandons the first silent node, but waits for the second",
    (repeat) => {
      const state = RetryPolicy.initial(repeat)
      assert.isTrue(RetryPolicy.abandonsSilentNode(state))
      const full: RetryPolicy.Outcome = { _tag: "Overloaded", retryAfterMs: 100 }
      const [refused] = RetryPolicy.step(state, node("a"), full, context())
      assert.isTrue(RetryPolicy.abandonsSilentNode(refused))
      const [left] = RetryPolicy.step(refused, node("b"), lost, context())
      assert.isFalse(RetryPolicy.abandonsSilentNode(left))
      assert.isFalse(RetryPolicy.abandonsSilentNode(RetryPolicy.initial("once")))
    }
  )

  it("[CL15] an unknown outcome of a call that must not be repeated is reported", () => {
    const [, decision] = RetryPolicy.step(RetryPolicy.initial("once"), node("a"), lost, context())
    assert.strictEqual(decision._tag, "Ambiguous")
  })

  it("waits as long as the first full node asked, with jitter, and then asks all again", () => {
    let state = RetryPolicy.initial("once")
    for (const [name, retryAfterMs] of [
      ["a", 300],
      ["b", 200]
    ] as const) {
      state = RetryPolicy.step(
        state,
        node(name),
        { _tag: "Overloaded", retryAfterMs },
        context()
      )[0]
    }
    const [next, decision] = RetryPolicy.step(state, undefined, noNodes, context())
    assert.deepStrictEqual(decision, { _tag: "Wait", ms: 250 })
    assert.strictEqual(next.exclude.size, 0)
  })

  it("gives up when waiting would go beyond the deadline", () => {
    const full: RetryPolicy.Outcome = { _tag: "Overloaded", retryAfterMs: 2000 }
    const [state] = RetryPolicy.step(RetryPolicy.initial("once"), node("a"), full, context())
    assert.strictEqual(RetryPolicy.step(state, undefined, noNodes, context())[1]._tag, "GiveUp")
  })

  it("gives up at once when no node that is left could ever serve it", () => {
    const [state] = RetryPolicy.step(
      RetryPolicy.initial("once"),
      node("a"),
      { _tag: "Refused", permanent: true },
      context()
    )
    assert.strictEqual(RetryPolicy.step(state, undefined, noNodes, context())[1]._tag, "GiveUp")
    const permanent: RetryPolicy.Outcome = { _tag: "NoNodeAvailable", permanent: true }
    const [, decision] = RetryPolicy.step(
      RetryPolicy.initial("once"),
      undefined,
      permanent,
      context()
    )
    assert.strictEqual(decision._tag, "GiveUp")
  })

  it("waits for a node that was skipped as overloaded, even if all others are incompatible", () => {
    const refused: RetryPolicy.Outcome = { _tag: "Refused", permanent: true }
    const [state] = RetryPolicy.step(RetryPolicy.initial("once"), node("a"), refused, context())
    const skipped: RetryPolicy.Outcome = { ...noNodes, retryAfterMs: 200 }
    const [next, decision] = RetryPolicy.step(state, undefined, skipped, context())
    assert.deepStrictEqual(decision, { _tag: "Wait", ms: 250 })
    const [last] = RetryPolicy.step(next, node("b"), refused, context())
    assert.strictEqual(RetryPolicy.step(last, undefined, noNodes, context())[1]._tag, "GiveUp")
  })

  it("a node that can never serve the call is not asked again after a wait", () => {
    let state = RetryPolicy.initial("once")
    state = RetryPolicy.step(state, node("a"), { _tag: "Refused", permanent: true }, context())[0]
    state = RetryPolicy.step(state, node("b"), { _tag: "Refused", permanent: false }, context())[0]
    const [next, decision] = RetryPolicy.step(state, undefined, noNodes, context())
    assert.strictEqual(decision._tag, "Wait")
    assert.deepStrictEqual([...next.exclude], ["a"])
  })
})
