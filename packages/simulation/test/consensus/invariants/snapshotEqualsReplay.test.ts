import { assert, describe, it } from "@effect/vitest"
import { snapshotEqualsReplay } from "./snapshotEqualsReplay.ts"
import { command, HandMade } from "../HandMade.ts"

describe("snapshotEqualsReplay", () => {
  it("[RA14] accepts a state equal to the replay, or at an index that no node applied", () => {
    const cloud = replayed()
    assert.isUndefined(cloud.installed(cloud.b))
    assert.isUndefined(cloud.started(cloud.b))
  })

  it("[RA14] detects another digest", () => {
    const cloud = replayed()
    cloud.b.stateMachine.digest = 13
    assert.match(cloud.installed(cloud.b)!, /b restored the snapshot at 2, and the digest differs/)
  })

  it("[RA14] detects sessions that are missing, behind, or ahead", () => {
    const cloud = replayed()
    cloud.b.stateMachine.sessions.set(1, { seq: 2, executedCount: 2 })
    assert.match(cloud.installed(cloud.b)!, /session 1 is at 2 after 2 effects, not at 1 after 1/)
    cloud.b.stateMachine.sessions.set(1, { seq: 2, executedCount: 1 })
    assert.match(cloud.installed(cloud.b)!, /session 1 is at 2/)
    cloud.b.stateMachine.sessions.clear()
    assert.match(cloud.installed(cloud.b)!, /session 1 is at undefined/)
  })
})

const replayed = () => {
  const cloud = new HandMade(snapshotEqualsReplay)
  cloud.applied(cloud.a, command(1, { session: 1, seq: 1 }), 11)
  cloud.applied(cloud.a, command(2, { session: 2, seq: 1 }), 12)
  cloud.applied(cloud.a, command(3, { session: 1, seq: 2 }), 13)
  cloud.b.stateMachine.appliedIndex = 2
  cloud.b.stateMachine.digest = 12
  cloud.b.stateMachine.sessions.set(1, { seq: 1, executedCount: 1 })
  cloud.b.stateMachine.sessions.set(2, { seq: 1, executedCount: 1 })
  return cloud
}
