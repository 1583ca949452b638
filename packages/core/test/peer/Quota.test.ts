import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import * as Quota from "../../src/peer/pure/Quota.ts"

const change = fc.record(
  { views: fc.integer({ min: 1, max: 8 }), expiresMs: fc.option(fc.nat(40)), revoke: fc.boolean() },
  { requiredKeys: [] }
)
const events = fc.array(fc.option(change, { freq: 2, nil: "view" as const }), { maxLength: 30 })

it("[PE1] [PE5] `used` counts the views, a repeated change is a no-op, and an ended grant never changes", () =>
  fc.assert(
    fc.property(events, (all) => {
      let quota: Quota.Quota = { limit: 3, used: 0, isRevoked: false, expiresMs: null }
      let given = 0
      for (const [nowMs, event] of all.entries()) {
        const state = Quota.stateOf(quota, nowMs)
        const next: Quota.Quota | Quota.TerminalState =
          event === "view" ? Quota.consumeView(quota, nowMs) : Quota.change(quota, event, nowMs)
        if (state !== "active")
          assert.oneOf<unknown>(next, event === "view" ? [state] : [state, quota])
        else if (typeof next === "string") assert.fail(`an active grant is ${next}`)
        else {
          quota = next
          if (event === "view") given++
          else assert.strictEqual(Quota.change(next, event, nowMs), next)
        }
        assert.strictEqual(quota.used, given)
        assert.isAtMost(given, quota.limit)
      }
    }),
    { seed: 1, numRuns: 500 }
  ))
