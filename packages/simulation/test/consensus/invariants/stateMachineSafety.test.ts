import { assert, describe, it } from "@effect/vitest"
import { stateMachineSafety } from "./stateMachineSafety.ts"
import { entry, HandMade } from "../HandMade.ts"

describe("stateMachineSafety", () => {
  it("[RA5] accepts equal states, whenever they are reached", () => {
    const cloud = new HandMade(stateMachineSafety)
    assert.isUndefined(cloud.applied(cloud.a, entry(1, 1), 11))
    assert.isUndefined(cloud.applied(cloud.a, entry(2, 1), 12))
    assert.isUndefined(cloud.applied(cloud.b, entry(1, 1), 11))
    assert.isUndefined(cloud.applied(cloud.b, entry(2, 1), 12))
  })

  it("[RA5] detects another state at the same index", () => {
    const cloud = new HandMade(stateMachineSafety)
    cloud.applied(cloud.a, entry(1, 1), 11)
    assert.match(cloud.applied(cloud.b, entry(1, 1), 99)!, /b is in another state at 1/)
  })

  it("[RA5] detects skipped or repeated entries, except after restarts and snapshots", () => {
    const cloud = new HandMade(stateMachineSafety)
    cloud.applied(cloud.a, entry(1, 1), 11)
    assert.match(cloud.applied(cloud.a, entry(3, 1), 13)!, /a applied 3 after 1/)
    assert.match(cloud.applied(cloud.a, entry(3, 1), 13)!, /a applied 3 after 3/)
    cloud.a.stateMachine.appliedIndex = 1
    cloud.started(cloud.a)
    assert.isUndefined(cloud.applied(cloud.a, entry(2, 1), 12))
    cloud.a.stateMachine.appliedIndex = 7
    cloud.installed(cloud.a)
    assert.isUndefined(cloud.applied(cloud.a, entry(8, 1), 18))
  })
})
