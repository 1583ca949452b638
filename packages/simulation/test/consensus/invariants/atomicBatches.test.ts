import { assert, describe, it } from "@effect/vitest"
import { atomicBatches } from "./atomicBatches.ts"
import { batch, entries, entry, HandMade } from "../HandMade.ts"

describe("atomicBatches", () => {
  it("[RA16] accepts entries written with the current commit index", () => {
    const cloud = started()
    const { log } = cloud.a.raft
    log.list = entries(1, 1)
    log.commit = 1
    const hardState = { term: 1, vote: undefined, commit: 1 }
    assert.isUndefined(cloud.took(cloud.a, batch({ entries: log.list, hardState })))
  })

  it("[RA16] detects entries that are written with an older commit index", () => {
    const cloud = started()
    const { log } = cloud.a.raft
    log.list = entries(1, 1)
    log.commit = 1
    assert.match(
      cloud.took(cloud.a, batch({ entries: log.list }))!,
      /with commit 0, but its commit index is 1/
    )
  })

  it("[RA16] accepts a restart at the boundary of any unsynced batch", () => {
    for (const kept of [0, 1, 2]) {
      const cloud = started()
      for (const number of [1, 2]) {
        cloud.a.raft.log.list.push(entry(number, 1))
        cloud.took(cloud.a, batch({ batch: number }))
      }
      cloud.a.disk.list = entries(1, 1).slice(0, kept)
      assert.isUndefined(cloud.started(cloud.a))
    }
  })

  it("[RA16] detects a disk that comes back with a partial batch", () => {
    const cloud = started()
    cloud.a.raft.log.list = entries(1, 1)
    cloud.took(cloud.a, batch({ entries: cloud.a.raft.log.list }))
    cloud.a.disk.list = entries(1)
    assert.match(cloud.started(cloud.a)!, /a partial batch, up to 1/)
  })

  it("[RA16] accepts an empty disk after a disk loss", () => {
    const cloud = started()
    cloud.a.raft.log.list = entries(1, 1)
    const written = batch({ entries: cloud.a.raft.log.list })
    cloud.took(cloud.a, written)
    cloud.synced(cloud.a, written)
    assert.isUndefined(cloud.diskLost(cloud.a, "a"))
    assert.isUndefined(cloud.started(cloud.a))
  })

  it("[RA16] detects a disk that comes back without what was synced", () => {
    const cloud = started()
    cloud.a.raft.log.list = entries(1, 1)
    const written = batch({ entries: cloud.a.raft.log.list })
    cloud.took(cloud.a, written)
    cloud.synced(cloud.a, written)
    assert.match(cloud.started(cloud.a)!, /a partial batch, up to 0/)
  })

  it("[RA16] detects a disk that comes back with entries, and the vote from before them", () => {
    const cloud = started()
    cloud.a.raft.log.list = entries(2)
    const hardState = { term: 2, vote: "b", commit: 0 }
    cloud.took(cloud.a, batch({ entries: cloud.a.raft.log.list, hardState }))
    cloud.a.disk.list = entries(2)
    assert.match(cloud.started(cloud.a)!, /a partial batch/)
  })
})

const started = () => {
  const cloud = new HandMade(atomicBatches)
  cloud.started(cloud.a)
  return cloud
}
