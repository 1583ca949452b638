import { assert, describe, it } from "@effect/vitest"
import { emptyConfiguration, withVoters } from "@distri/raft/membership/Configuration"
import type { ConfChangeStep } from "@distri/raft/membership/ConfChange"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import * as fc from "fast-check"
import {
  defaultLimits,
  atomicSteps,
  needsMember,
  type Member,
  nextChange,
  nodeOf,
  type ClusterState,
  voterCountFor
} from "../../../src/pure/VoterPolicy.ts"

const minute = 60_000

it("nodeOf extracts any node name from an incarnation id", () => {
  assert.strictEqual(nodeOf("127.0.0.1:7400/0123456789abcdef"), "127.0.0.1:7400")
  assert.strictEqual(nodeOf("unix:/run/a/b/1"), "unix:/run/a/b")
})

it.each([
  [1, 1],
  [2, 1],
  [3, 3],
  [4, 3],
  [6, 3],
  [7, 5],
  [100, 5]
])("[LM3] a cloud of %d nodes has %d voters", (nodes, wanted) => {
  assert.strictEqual(voterCountFor(nodes, 5), wanted)
})

it.each([
  [1, 1],
  [3, 3],
  [7, 5]
])("[LM3] votersMax %d caps the number of voters", (votersMax, wanted) => {
  assert.strictEqual(voterCountFor(50, votersMax), wanted)
})

describe("nodes that join", () => {
  it("[LM3] a second node remains a replica", () => {
    const here = situation({ voters: ["a/1"], candidates: { "b/1": 0 } })
    assert.isUndefined(nextChange(here))
    assert.isFalse(needsMember(here, "b/1"))
  })

  it("[LM4] with a third node both become learners, one after the other", () => {
    const candidates = { "b/1": 0, "c/1": 0 }
    assert.deepStrictEqual(nextChange(situation({ voters: ["a/1"], candidates })), learn("b/1"))
    const caughtUp = { voters: ["a/1"], learners: ["b/1"], candidates }
    assert.deepStrictEqual(nextChange(situation(caughtUp)), vote("b/1"))
    const two = { voters: ["a/1", "b/1"], candidates }
    assert.deepStrictEqual(nextChange(situation(two)), learn("c/1"))
  })

  it("[LM4] a lagging or silent learner is not promoted", () => {
    const here = { voters: ["a/1"], learners: ["b/1"], candidates: { "c/1": 0 } }
    const behind = { ...here, lastIndex: 1002, match: { "b/1": 1 } }
    assert.deepStrictEqual(nextChange(situation(behind)), learn("c/1"))
    assert.deepStrictEqual(nextChange(situation({ ...behind, lastIndex: 1001 })), vote("b/1"))
    assert.deepStrictEqual(
      nextChange(situation({ ...here, silent: { "b/1": 3000 } })),
      learn("c/1")
    )
  })

  it("[LM4] a silent candidate is not added", () => {
    const candidates = { "b/1": 3000, "c/1": 2999 }
    assert.deepStrictEqual(nextChange(situation({ voters: ["a/1"], candidates })), learn("c/1"))
  })

  it("[LM4] no more learners are added than voters are needed, and a silent one keeps its slot", () => {
    const here = { voters: ["a/1"], learners: ["b/1", "c/1"], candidates: { "d/1": 0 } }
    assert.isUndefined(nextChange(situation({ ...here, silent: { "b/1": 5000, "c/1": 5000 } })))
  })

  it("every leader would choose the same node", () => {
    for (const candidates of [
      { "d/1": 0, "b/1": 0, "c/1": 0 },
      { "c/1": 0, "b/1": 0, "d/1": 0 }
    ])
      assert.deepStrictEqual(nextChange(situation({ voters: ["a/1"], candidates })), learn("b/1"))
  })

  it("a cloud with the target membership needs no change", () => {
    assert.isUndefined(
      nextChange(situation({ voters: ["a/1", "b/1", "c/1"], candidates: { "d/1": 0 } }))
    )
  })

  it("[LM5] nothing is proposed while several voters change at once", () => {
    const here = situation({ voters: ["a/1"], candidates: { "b/1": 0, "c/1": 0 } })
    const configuration = { ...here.configuration, votersOutgoing: ["x/1"] }
    assert.isUndefined(nextChange({ ...here, configuration }))
  })
})

describe("nodes that restart with empty storage", () => {
  const returned = { voters: ["a/1", "b/1", "c/1"], candidates: { "c/2": 0 } }

  it("[LM6] have their old incarnation removed, and then join like any other node", () => {
    const silent = { "c/1": 100 }
    assert.deepStrictEqual(nextChange(situation({ ...returned, silent })), remove("c/1"))
    assert.isTrue(needsMember(situation({ ...returned, silent }), "c/2"))
    const two = { ...returned, voters: ["a/1", "b/1"] }
    assert.deepStrictEqual(nextChange(situation(two)), learn("c/2"))
    const learner = { voters: ["a/1", "b/1"], learners: ["c/1"], candidates: { "c/2": 0 } }
    assert.deepStrictEqual(nextChange(situation(learner)), remove("c/1"))
  })

  it("[LM5] wait while removing the old incarnation would lose the majority", () => {
    const silent = { "b/1": 5000, "c/1": 100 }
    assert.isUndefined(nextChange(situation({ ...returned, silent })))
    const two = { voters: ["a/1", "b/1"], candidates: { "b/2": 0, "c/1": 5000 } }
    assert.isUndefined(nextChange(situation({ ...two, silent: { "b/1": 5000 } })))
  })

  it("[LM6] a node that restarts and goes silent again is not removed", () => {
    const gone = { ...returned, candidates: { "c/2": 3000 }, silent: { "c/1": 5000 } }
    assert.isUndefined(nextChange(situation(gone)))
  })
})

describe("nodes that leave", () => {
  it("[LM8] are removed and not re-added", () => {
    const here = { voters: ["a/1", "b/1", "c/1"], leaving: ["c/1"] }
    assert.deepStrictEqual(nextChange(situation(here)), remove("c/1"))
    const candidates = { "b/1": 0, "c/1": 0 }
    const away = situation({ voters: ["a/1"], leaving: ["b/1"], candidates })
    assert.deepStrictEqual(nextChange(away), learn("c/1"))
    const learner = { voters: ["a/1"], learners: ["b/1"], leaving: ["b/1"] }
    assert.deepStrictEqual(nextChange(situation(learner)), remove("b/1"))
  })

  it("[LM5] stay while the other voters would have no quorum", () => {
    const here = { voters: ["a/1", "b/1", "c/1"], leaving: ["c/1"], silent: { "b/1": 5000 } }
    assert.isUndefined(nextChange(situation(here)))
  })

  it("[LM24] get a successor first if they are the sole voter", () => {
    const here = { voters: ["a/1"], leaving: ["a/1"], candidates: { "b/1": 0 } }
    assert.deepStrictEqual(nextChange(situation(here)), learn("b/1"))
    assert.deepStrictEqual(nextChange(situation({ ...here, learners: ["b/1"] })), vote("b/1"))
    assert.isUndefined(nextChange(situation({ ...here, voters: ["a/1", "b/1"] })))
    assert.isUndefined(nextChange(situation({ ...here, candidates: {} })))
  })

  it("[LM24] as the sole voter, are removed in the change that promotes the successor", () => {
    const only = situation({ voters: ["a/1"], learners: ["b/1"], leaving: ["a/1"] })
    assert.deepStrictEqual(atomicSteps(only, vote("b/1")), [vote("b/1"), remove("a/1")])
    assert.deepStrictEqual(atomicSteps(only, learn("c/1")), [learn("c/1")])
    const here = situation({ voters: ["a/1"], learners: ["b/1"] })
    assert.deepStrictEqual(atomicSteps(here, vote("b/1")), [vote("b/1")])
  })

  it("[LM3] have their intended successor removed if they stay after all", () => {
    const here = { voters: ["a/1"], learners: ["b/1"] }
    assert.deepStrictEqual(nextChange(situation(here)), remove("b/1"))
    assert.deepStrictEqual(nextChange(situation({ ...here, leaving: ["a/1"] })), vote("b/1"))
    assert.deepStrictEqual(
      nextChange(situation({ ...here, candidates: { "c/1": 0 } })),
      vote("b/1")
    )
  })

  it("[LM8] a leader that leaves does not remove itself", () => {
    const here = { voters: ["a/1", "b/1", "c/1"], leaving: ["a/1"] }
    assert.isUndefined(nextChange(situation(here)))
  })
})

it("[LM4] a learner that has never replied is not promoted, however short the log is", () => {
  const here = { voters: ["a/1", "b/1"], learners: ["c/1"], candidates: { "c/1": 0 }, lastIndex: 5 }
  assert.isUndefined(nextChange(situation({ ...here, match: { "c/1": 0 } })))
  assert.deepStrictEqual(nextChange(situation({ ...here, match: { "c/1": 1 } })), vote("c/1"))
})

describe("voters that are silent", () => {
  const four = { voters: ["a/1", "b/1", "c/1"], candidates: { "d/1": 0 } }

  it("[LM7] are replaced by a live node after ten minutes", () => {
    const silent = (ms: number) => situation({ ...four, silent: { "c/1": ms } })
    assert.isUndefined(nextChange(silent(10 * minute - 1)))
    assert.deepStrictEqual(nextChange(silent(10 * minute)), remove("c/1"))
    assert.isTrue(needsMember(situation({ ...four, voters: ["a/1", "b/1"] }), "d/1"))
  })

  it("[LM7] are kept if there is no replacement, or if replacement is disabled", () => {
    const silent = { "c/1": 60 * minute }
    assert.isUndefined(nextChange(situation({ ...four, candidates: {}, silent })))
    assert.isUndefined(nextChange(situation({ ...four, candidates: { "d/1": 3000 }, silent })))
    const limits = { ...defaultLimits, silentVoterMs: Infinity }
    assert.isUndefined(nextChange({ ...situation({ ...four, silent }), limits }))
  })

  it("[LM7] a silent learner is removed to free its slot", () => {
    const here = { voters: ["a/1", "b/1"], learners: ["c/1"], silent: { "c/1": 10 * minute } }
    assert.deepStrictEqual(nextChange(situation(here)), remove("c/1"))
  })
})

describe("surplus voters", () => {
  it("[LM3] the longest-silent voter is removed first, and on a tie the last by name", () => {
    const voters = ["a/1", "b/1", "c/1", "d/1"]
    assert.deepStrictEqual(nextChange(situation({ voters })), remove("d/1"))
    assert.deepStrictEqual(nextChange(situation({ voters, silent: { "b/1": 100 } })), remove("b/1"))
    assert.deepStrictEqual(nextChange(situation({ voters, self: "d/1" })), remove("c/1"))
  })

  it("[LI23] a new leader keeps its voters until the replicas had time to ask it", () => {
    const five = situation({ voters: ["a/1", "b/1", "c/1", "d/1", "e/1"] })
    assert.isUndefined(nextChange({ ...five, sinceElectionMs: 14_999 }))
    assert.deepStrictEqual(nextChange({ ...five, sinceElectionMs: 15_000 }), remove("e/1"))
  })

  it("[LM3] a cloud that shrank to two nodes keeps both voters", () => {
    assert.isUndefined(nextChange(situation({ voters: ["a/1", "b/1"] })))
  })

  it("[LM3] no voter is removed just because another has left", () => {
    const voters = ["a/1", "b/1", "c/1", "d/1"]
    const candidates = { "e/1": 0, "f/1": 0 }
    assert.deepStrictEqual(
      nextChange(situation({ voters, candidates, leaving: ["g/1"] })),
      learn("e/1")
    )
  })
})

describe("from any initial state", () => {
  it(
    "[LM5] [LM8] [LM9] the changes keep a majority, re-add no node that left, and terminate",
    { tags: "long" },
    () => {
      fc.assert(
        fc.property(anyCloud, (cloud) => {
          const changes = settle(cloud)
          assert.isBelow(changes.length, 40, JSON.stringify(changes))
        }),
        { numRuns: 3000 }
      )
    }
  )

  it(
    "[LM3] [LM9] the target number of voters is reached if enough nodes are live",
    { tags: "long" },
    () => {
      fc.assert(
        fc.property(anyCloud, (cloud) => {
          settle(cloud)
          const { learners, present, voters } = cloud
          const candidates = seen(cloud).candidates.map(({ id }) => id)
          const all = [...voters, ...learners, ...candidates, ...cloud.leaving]
          const wanted = voterCountFor(new Set(all.map(nodeOf)).size, cloud.votersMax)
          // A silent learner keeps its slot for a while.
          const kept = learners.filter((id) => !present.has(id)).length
          const able = new Set(
            [...voters, ...all.filter((id) => present.has(id) && !cloud.leaving.has(id))].map(
              nodeOf
            )
          )
          assert.isAtLeast(voters.length + kept, Math.min(wanted, able.size))
          // The leader stays, and so do the voters needed for a majority.
          const isSure = answering(voters, present) * 2 > voters.length + 1
          if (isSure) assert.isAtMost(voters.length, Math.max(wanted, Math.min(3, cloud.votersMax)))
        }),
        { numRuns: 3000 }
      )
    }
  )
})

const learn = (node: string): ConfChangeStep => ({ kind: "AddLearner", node })
const vote = (node: string): ConfChangeStep => ({ kind: "AddVoter", node })
const remove = (node: string): ConfChangeStep => ({ kind: "Remove", node })

interface Known {
  readonly voters: ReadonlyArray<string>
  readonly learners?: ReadonlyArray<string>
  /** The candidates, each with the time since its last poll. */
  readonly candidates?: Readonly<Record<string, number>>
  readonly leaving?: ReadonlyArray<string>
  readonly silent?: Readonly<Record<string, number>>
  readonly match?: Readonly<Record<string, number>>
  readonly lastIndex?: number
  readonly self?: string
}

/** By default, members are responsive and up to date. */
const situation = (known: Known): ClusterState => {
  const { lastIndex = 10, learners = [], match = {}, silent = {}, voters } = known
  const member = (id: string): [string, Member] => [
    id,
    { match: match[id] ?? lastIndex, silentMs: silent[id] ?? 0, observedSilentMs: silent[id] ?? 0 }
  ]
  return {
    self: known.self ?? voters[0]!,
    configuration: { ...withVoters(voters), learners: learners.toSorted() },
    lastIndex,
    members: new Map([...voters, ...learners].map(member)),
    candidates: Object.entries(known.candidates ?? {}).map(([id, silentMs]) => ({ id, silentMs })),
    leaving: new Set(known.leaving),
    limits: defaultLimits
  }
}

/** A model of the nodes, to which the leader's changes are applied. */
interface Cloud {
  readonly self: IncarnationId
  voters: ReadonlyArray<IncarnationId>
  learners: ReadonlyArray<IncarnationId>
  /** The responsive incarnations. */
  readonly present: ReadonlySet<IncarnationId>
  /** All nodes that respond or have polled recently, members or not. */
  readonly here: ReadonlyArray<IncarnationId>
  readonly leaving: ReadonlySet<IncarnationId>
  /** How long the unresponsive nodes have been silent. */
  readonly silentMs: number
  readonly votersMax: number
}

/** Generates up to seven nodes, each with its former role and its current condition. */
const anyCloud = fc
  .record({
    nodes: fc.array(
      fc.record({
        was: fc.constantFrom("voter", "learner", "stranger"),
        is: fc.constantFrom("there", "there", "back", "silent"),
        leaves: fc.nat(5).map((n) => n === 0)
      }),
      { maxLength: 6 }
    ),
    silentMs: fc.constantFrom(3000, 5 * minute, 10 * minute, 60 * minute),
    votersMax: fc.constantFrom(1, 3, 5, 7)
  })
  .map(({ nodes, silentMs, votersMax }): Cloud => {
    const all = nodes.map((node, at) => ({ ...node, id: `${"bcdefg"[at]}/1` }))
    const ids = (was: string) => all.filter((node) => node.was === was).map(({ id }) => id)
    const here = all.flatMap(({ id, is }) =>
      is === "there" ? [id] : is === "back" ? [`${nodeOf(id)}/2`] : []
    )
    return {
      self: "a/1",
      voters: ["a/1", ...ids("voter")],
      learners: ids("learner"),
      present: new Set(["a/1", ...here]),
      here: ["a/1", ...here],
      leaving: new Set(all.filter(({ leaves }) => leaves).map(({ id }) => id)),
      silentMs,
      votersMax
    }
  })
  // A leader needs a majority.
  .filter(({ present, voters }) => answering(voters, present) * 2 > voters.length)

const answering = (voters: ReadonlyArray<string>, present: ReadonlySet<string>) =>
  voters.filter((id) => present.has(id)).length

/** Applies and checks changes until the policy returns none. */
const settle = (cloud: Cloud): ReadonlyArray<ConfChangeStep> => {
  const changes: Array<ConfChangeStep> = []
  for (let step = nextChange(seen(cloud)); step !== undefined; step = nextChange(seen(cloud))) {
    changes.push(step)
    if (changes.length > 100) throw new Error(`no end: ${JSON.stringify(changes.slice(-10))}`)
    const { kind, node } = step
    const without = (ids: ReadonlyArray<string>) => ids.filter((id) => id !== node)
    const isMember = [...cloud.voters, ...cloud.learners].includes(node)
    if (kind === "Remove") {
      assert.isTrue(isMember, "a removed node was a member")
      assert.notStrictEqual(node, cloud.self)
      cloud.voters = without(cloud.voters)
      cloud.learners = without(cloud.learners)
      assert.isAbove(answering(cloud.voters, cloud.present) * 2, cloud.voters.length)
    } else if (kind === "AddLearner") {
      assert.isFalse(cloud.leaving.has(node), "a leaving node is not added")
      assert.isFalse(isMember, "an added node was not a member")
      const nodes = [...cloud.voters, ...cloud.learners].map(nodeOf)
      assert.notInclude(nodes, nodeOf(node), "a node is a member once")
      cloud.learners = [...cloud.learners, node]
    } else {
      assert.include(cloud.learners, node, "a promoted node was a learner")
      assert.isTrue(cloud.present.has(node), "a promoted node is responsive")
      cloud.learners = without(cloud.learners)
      cloud.voters = [...cloud.voters, node]
    }
  }
  return changes
}

/** The leader's view: responsive members have caught up, and non-members poll. */
const seen = (cloud: Cloud): ClusterState => {
  const members = [...cloud.voters, ...cloud.learners]
  const silentMs = (id: string) => (cloud.present.has(id) ? 0 : cloud.silentMs)
  return {
    self: cloud.self,
    configuration: { ...emptyConfiguration, voters: cloud.voters, learners: cloud.learners },
    lastIndex: 10,
    members: new Map(
      members.map((id) => [
        id,
        { match: 10, silentMs: silentMs(id), observedSilentMs: silentMs(id) }
      ])
    ),
    candidates: cloud.here
      .filter((id) => !members.includes(id) && !cloud.leaving.has(id))
      .map((id) => ({ id, silentMs: 0 })),
    leaving: cloud.leaving,
    limits: { ...defaultLimits, votersMax: cloud.votersMax }
  }
}
