import { assert, it } from "@effect/vitest"
import { withVoters } from "@distri/raft/membership/Configuration"
import type { RaftView } from "@distri/raft/RaftView"
import { hasLostQuorumToOtherLog } from "../../src/membership/bootstrap.ts"
import { LogId } from "../../src/protocol/ReplicatedLog.ts"
import type { JoinResponse } from "../../src/protocol/LogServices.ts"

/** Builds replies from a map of node names to log ids. */
const answers = (of: Record<string, string | undefined>): ReadonlyArray<JoinResponse> =>
  Object.entries(of).map(([node, log]) => ({
    id: `${node}/1`,
    durability: "memory",
    members: [],
    ...(log !== undefined && { log: LogId.make(log) })
  }))

const raftNodeOf = (...voters: ReadonlyArray<string>) => ({
  log: "own",
  view: { configuration: withVoters(voters) } as RaftView
})

const haveLeft = (
  voters: ReadonlyArray<string>,
  heard: Parameters<typeof answers>[0],
  members: ReadonlyArray<string> = []
): boolean => {
  return hasLostQuorumToOtherLog(raftNodeOf(...voters), members, answers(heard))
}

const three = ["a/1", "b/1", "c/1"]

it.each([
  ["a non-voter has another log", three, { x: "other" }, false],
  ["one of three has another log", three, { b: "other", x: "other" }, false],
  ["one has another log, and one has no log yet", three, { b: "other", c: undefined }, false],
  ["all responders have this log", three, { b: "own", c: "own" }, false],
  ["two of three have another log", three, { b: "other", c: "other" }, true],
  [
    "the voters restarted as new incarnations",
    ["a/7", "b/7", "c/7"],
    { b: "other", c: "other" },
    true
  ],
  ["the other of two voters has another log", ["a/1", "b/1"], { b: "other" }, true],
  ["the sole voter that this node copies has another log", ["b/1"], { b: "other" }, true],
  ["no voters are known", [], { b: "other" }, false]
] as const)("[LM23] decides whether a log is superseded when %s", (_, voters, heard, expected) => {
  assert.strictEqual(haveLeft(voters, heard), expected)
})

it("[LM23] a replica uses the members that its peers last reported", () => {
  assert.isFalse(haveLeft([], { x: "other", b: "other" }, ["b/1", "c/1", "d/1"]))
  assert.isTrue(haveLeft([], { c: "other", b: "other" }, ["b/1", "c/1", "d/1"]))
})
