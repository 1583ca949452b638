import { assert, describe, it } from "@effect/vitest"
import { decide, type Facts, type Step } from "../../src/mutations/pure/BeginPolicy.ts"

/** A new call on the leader. */
const ordinary: Facts = {
  slots: "leader",
  isFirstRound: true,
  hasTurn: false,
  wouldLeaveSerial: false,
  lostSlots: 0
}

const retry = { isFirstRound: false }
const pausing = { wouldLeaveSerial: true }
const inTurn = { ...retry, ...pausing, hasTurn: true }
const engine = { slots: "engine" } as const

const rows: ReadonlyArray<readonly [string, Partial<Facts>, Step]> = [
  ["a new call", {}, "TakeLeaderSlot"],
  ["a retry", retry, "TakeLeaderSlot"],
  ["a handler that pauses", pausing, "RunOptimistic"],
  ["such a handler in its turn", inTurn, "TakeLeaderSlot"],
  ["a lost slot, even in a turn", { ...inTurn, lostSlots: 1 }, "RunOptimistic"],
  ["a node without slots", { slots: "none" }, "RunOptimistic"],
  ["a turn on such a node", { ...inTurn, slots: "none" }, "RunOptimistic"],
  ["a new call on an engine", engine, "AwaitEngineSlotIfCached"],
  ["a retry on an engine", { ...engine, ...retry }, "AwaitEngineSlot"],
  ["a handler that pauses on an engine", { ...engine, ...pausing }, "RunOptimistic"],
  ["its turn on an engine", { ...engine, ...inTurn }, "AwaitEngineSlot"],
  ["one lost slot of an engine", { ...engine, ...retry, lostSlots: 1 }, "AwaitEngineSlot"],
  ["two lost slots of an engine", { ...engine, ...inTurn, lostSlots: 2 }, "RunOptimistic"]
]

describe("[FN60] [PG86] at the beginning of a round", () => {
  for (const [name, facts, step] of rows)
    it(`${name} leads to ${step}`, () => assert.equal(decide({ ...ordinary, ...facts }), step))
})
