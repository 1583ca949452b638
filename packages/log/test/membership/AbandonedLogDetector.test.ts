import { assert, describe, it } from "@effect/vitest"
import { AbandonedLogDetector } from "../../src/membership/bootstrap.ts"
import type { PollResult } from "../../src/membership/pollPeers.ts"
import { LogId } from "../../src/protocol/ReplicatedLog.ts"

describe("[LM19] a log counts as abandoned", () => {
  it("if all nodes report no data for three seconds, and again in reply to a later request", () => {
    const detector = new AbandonedLogDetector()
    assert.deepStrictEqual(
      [
        detector.isAbandoned("log", nothing(900), 1000),
        detector.isAbandoned("log", nothing(3900), 3999),
        // These replies are too old.
        detector.isAbandoned("log", nothing(1000), 4000),
        detector.isAbandoned("log", nothing(1001), 4000)
      ],
      [false, false, false, true]
    )
  })

  it.each<[string, PollResult]>([
    ["is silent", { ...nothing(2000), unreachable: ["c"] }],
    ["holds data of the log", { ...nothing(2000), replies: [reply("log", true)] }],
    ["omits `holds`, as earlier releases do", { ...nothing(2000), replies: [reply("log")] }]
  ])("[LM20] not if one node %s, which restarts the timer", (_, other) => {
    const detector = new AbandonedLogDetector()
    detector.isAbandoned("log", nothing(0), 0)
    assert.isFalse(detector.isAbandoned("log", other, 5000))
    assert.isFalse(detector.isAbandoned("log", nothing(5900), 6000))
    assert.isFalse(detector.isAbandoned("log", nothing(8900), 8999))
    assert.isTrue(detector.isAbandoned("log", nothing(8900), 9000))
  })

  it("not based on replies about another log, nor without a log", () => {
    const detector = new AbandonedLogDetector()
    detector.isAbandoned("log", nothing(0), 0)
    assert.isFalse(detector.isAbandoned("other", nothing(5000), 5000))
    assert.isFalse(detector.isAbandoned(undefined, nothing(9000), 9000))
    assert.isFalse(detector.isAbandoned("other", nothing(9100), 9100))
  })

  it("if a node holds data of a different log only", () => {
    const detector = new AbandonedLogDetector()
    const elsewhere = { ...nothing(2000), replies: [reply("other", true)] }
    detector.isAbandoned("log", elsewhere, 1000)
    assert.isTrue(detector.isAbandoned("log", elsewhere, 4000))
  })
})

const reply = (log: string, holds?: boolean): PollResult["replies"][number] => ({
  id: "b/1",
  durability: "memory",
  log: LogId.make(log),
  members: [],
  ...(holds !== undefined && { holds })
})

const nothing = (askedMs: number): PollResult => ({
  replies: [reply("log", false)],
  unreachable: [],
  isRefused: false,
  sentAtMs: askedMs
})
