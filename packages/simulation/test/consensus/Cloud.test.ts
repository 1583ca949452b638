import { assert, describe, it } from "@effect/vitest"
import { defaults } from "@distri/raft/RaftConfig"
import type { Heartbeat, Snap } from "@distri/raft/Message"
import { Cloud } from "./Cloud.ts"
import type { Partition } from "./Fault.ts"
import { Journal } from "./Journal.ts"
import { drawProfile } from "./Profile.ts"

const heartbeat: Heartbeat = {
  _tag: "Heartbeat",
  from: "n1/1",
  to: "n2/1",
  term: 1,
  commit: 0,
  read: 0
}

const cut: Partition = { kind: "partition", at: 0, forMs: 1, shape: "split", nodes: ["n2"] }

/** The durations of three snapshot transfers from n1 to n3, after some messages over an open or cut link. */
const transfers = (messages: number, isCut: boolean): ReadonlyArray<number> => {
  const cloud = new Cloud({
    seed: 1,
    voterCount: 3,
    spareCount: 0,
    profile: { ...drawProfile(1), transferMinMs: 1_000_000, transferMaxMs: 9_000_000 },
    config: defaults,
    journal: new Journal([], 10_000)
  })
  const [from] = cloud.nodes
  for (const node of cloud.nodes) node.start()
  if (isCut) cloud.network.begin(cut)
  for (let sent = 0; sent < messages; sent++) cloud.send(from!, heartbeat)
  if (isCut) cloud.network.end(cut)
  const times: Array<number> = []
  const { timers } = cloud
  const set = timers.schedule.bind(timers)
  timers.schedule = (atMs, task) => {
    times.push(atMs)
    set(atMs, task)
  }
  const { snapshot } = cloud.bootstrapState
  const snap: Snap = { _tag: "Snap", from: "n1/1", to: "n3/1", term: 1, snapshot }
  for (let sent = 0; sent < 3; sent++) cloud.send(from!, snap)
  return times
}

describe("Cloud", () => {
  it("[SIM6] draws snapshot timings independently of messages on other links", () => {
    const all = transfers(100, true)
    assert.strictEqual(new Set(all).size, 3)
    assert.deepStrictEqual(transfers(100, false), all)
    assert.deepStrictEqual(transfers(0, false), all)
  })
})
