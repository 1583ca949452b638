import { assert, describe, it } from "@effect/vitest"
import { readsAreFresh } from "./readsAreFresh.ts"
import { HandMade, operation } from "../HandMade.ts"

describe("readsAreFresh", () => {
  it("[RA13] accepts reads at or above what was acknowledged when they began", () => {
    const cloud = new HandMade(readsAreFresh)
    const indexed = {
      _tag: "ReadIndexAssigned",
      node: cloud.a,
      index: 4,
      acknowledgedIndex: 4
    } as const
    assert.isUndefined(cloud.tell(indexed))
    cloud.history.acknowledgedIndex = 4
    cloud.called(read)
    cloud.history.acknowledgedIndex = 9
    assert.isUndefined(cloud.answered({ ...read, index: 4 }))
  })

  it("[RA13] detects an index below what was acknowledged", () => {
    const cloud = new HandMade(readsAreFresh)
    const indexed = {
      _tag: "ReadIndexAssigned",
      node: cloud.a,
      index: 3,
      acknowledgedIndex: 4
    } as const
    assert.match(cloud.tell(indexed)!, /a reads at 3; 4 was acknowledged before/)
  })

  it("[RA13] detects an answer of a state below what was acknowledged", () => {
    const cloud = new HandMade(readsAreFresh)
    cloud.history.acknowledgedIndex = 4
    cloud.called(read)
    assert.match(cloud.answered({ ...read, index: 3 })!, /client 1 read at 3; 4 was acknowledged/)
  })
})

const read = operation({ kind: "read", session: 0, seq: 0, calledAt: 5 })
