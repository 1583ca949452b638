import { type EngineServers, NodeId, type Stats } from "@distri/core"
import { assert, it } from "@effect/vitest"
import type { Work } from "../src/protocol/api.ts"
import type { Reply } from "../src/overview/nodes.ts"
import { type State, step } from "../src/overview/overview.ts"
import { summaryOf } from "./runner.ts"

/** How the nodes a, b and c differ from a healthy cloud that a leads. `null` is no reply. */
type Poll = Readonly<Record<string, Partial<Stats.Stats & Extras> | null>>
type Extras = {
  servers: EngineServers
  replica: Partial<Reply["replica"]>
  storage: Reply["storage"]
  diagnosis: Reply["diagnosis"]
}

const voters = ["a", "b", "c"]
const load = { inFlight: 0, queued: 0, eventLoopP99Ms: 1, heapRatio: 0.1 }
const healthy = {
  incarnation: 1,
  release: "0.1.0",
  state: "ready",
  leader: "a",
  term: 1,
  voters,
  survives: 1,
  received: 0,
  accepted: 0,
  refused: {},
  services: [],
  collections: [],
  load,
  version: 5,
  digest: "same"
}

const idle = {
  cluster: "test",
  latencies: [],
  errors: [],
  maySeeWork: true,
  slowQueries: [],
  builds: [],
  missingIndexes: [],
  kinds: []
}

const after = (...polls: ReadonlyArray<Poll>) => withWork(undefined, polls)

const withWork = (work: Work | undefined, polls: ReadonlyArray<Poll>) =>
  [{} as Poll, ...polls].reduce<State | undefined>((state, poll, index) => {
    const atMs = 2000 * index
    const samples = voters.map((node) => {
      const stats = {
        ...healthy,
        node,
        uptimeMs: atMs,
        role: node === "a" ? "leader" : "voter",
        ...poll[node]
      } as Stats.Stats
      const overloaded = { queue: stats.refused["Overloaded"] ?? 0 }
      const replica = {
        state: "ok",
        alarms: 0,
        repairs: 0,
        log: "",
        digests: [],
        ...poll[node]?.replica
      }
      const reply = {
        ...idle,
        stats,
        overloaded,
        servers: poll[node]?.servers ?? null,
        replica,
        storage: poll[node]?.storage,
        diagnosis: poll[node]?.diagnosis
      }
      return {
        info: { node: NodeId.make(node), address: node, services: [] },
        reply: poll[node] === null ? undefined : reply
      }
    })
    return step(state, { atMs, samples, error: "refused", work })
  }, undefined)!.overview

const times = (count: number, poll: Poll) => Array.from({ length: count }, () => poll)
const all = (each: Poll[string]) => ({ a: each, b: each, c: each })
const bLeads = {
  b: { role: "leader", leader: "b", term: 2, survives: 0 },
  c: { leader: "b", term: 2 }
} as const
const diverged = [{ a: { version: 6 } }, { a: { version: 7 }, b: { version: 6, digest: "other" } }]

it.each<[string, ReadonlyArray<Poll>, RegExp]>([
  ["a healthy cloud", [], /^ok Writes are available. One more node can fail safely. All 3/],
  ["a cloud on an engine", [all({ voters: [] })], /^ok .*One more engine server/],
  ["a lost engine", times(5, all({ voters: [], survives: -1 })), /^critical The engine/],
  ["a node that knows no voters yet", [{ c: { voters: [] } }], /^ok .*One more node/],
  ["nodes that all catch up", [all({ state: "catchingUp" })], /^warning .*no node is ready/],
  ["one missed poll", [{ a: null }], /^ok/],
  ["an election", times(2, { a: null }), /^warning Writes are waiting/],
  ["an endless election", times(5, { a: null }), /^critical .*cannot elect a leader. 2 of 3/],
  [
    "a lost voter",
    times(3, { a: null, ...bLeads }),
    /^warning .*will stop if one more.*a has not answered for 6 s/
  ],
  ["a deposed leader", [bLeads], /^warning .*will stop if one more/],
  [
    "a lost majority",
    times(2, { a: { survives: -1 }, b: null, c: null }),
    /^critical .*1 of 3.*Start b or c/
  ],
  ["no node", times(2, { a: null, b: null, c: null }), /^critical No node answers.*refused/],
  ["digests of different polls", [...diverged, {}], /^warning .*a and b differ at version 6/],
  ["a restart after a difference", [...diverged, { b: { incarnation: 2 } }], /^ok/],
  [
    "a full heap",
    [{ c: { load: { ...load, heapRatio: 0.9 } } }],
    /^ok .*c needs attention: its heap/
  ]
])("[DA3] the verdict on %s", (_, polls, expected) => {
  assert.match(Object.values(after(...polls).verdict).join(" "), expected)
})

const forecast = { fullInMs: 5 * 3_600_000, isSoon: true, collection: "results" }

it.each<[object, RegExp]>([
  [{ forecast: { ...forecast, isSoon: false } }, /^ok/],
  [{ forecast }, /^warning .*will be full in 5 h. .*results grows fastest. Bound it./],
  [{ isFull: true }, /^critical The database is full.*Bound it./],
  [{ utilization: 1 }, /^critical The database is full/]
])("[FL7] the verdict on a database with %j", (given, expected) => {
  const sizes = { documents: 1, bytes: 1, resultBytes: 0, largest: [] }
  const database = { ...sizes, utilization: 0.5, limit: "memory", cure: "Bound it" }
  const poll = {
    a: { diagnosis: { database } },
    b: { diagnosis: { database: { ...database, ...given } } }
  }
  assert.match(Object.values(after(poll).verdict).join(" "), expected)
})

it("[BK13] the verdict has the age of the last backup, and a problem of any node's storage", () => {
  const a = { storage: { backupAgeMs: 7_200_000 } }
  const b = { storage: { backupAgeMs: null, problem: "it is down" } }
  assert.match(Object.values(after({ a }).verdict).join(" "), /^ok .*last backup is 2/)
  assert.match(Object.values(after({ a, b }).verdict).join(" "), /^warning .*b reports: it is down/)
})

it("[CB20] the continuous backup is shown as the leader reports it, or else as another node does", () => {
  const [stale, storage] = [{ archiveLagMs: 50_000 }, { archiveLagMs: 0 }]
  const b = { ...bLeads.b, storage }
  assert.deepStrictEqual(after({ ...bLeads, a: { storage: stale }, b }).archive, storage)
  assert.deepStrictEqual(after({ c: { storage: stale } }).archive, stale)
  assert.isUndefined(after({ a: { storage: { backupAgeMs: 1 } } }).archive)
})

const damaged = { state: "catchingUp", digest: "damaged", replica: { state: "damaged" } } as const
const stuck = { ...damaged, replica: { state: "damaged", advice: "Restart it." } }
const disputed = { replica: { state: "disputed", advice: "Add a node." } }
const repaired = { replica: { repairs: 1 } }

it.each<[string, ReadonlyArray<Poll>, RegExp]>([
  ["a damaged replica", [{ b: damaged }], /^warning .*replica of b has diverged.*being replaced/],
  ["a repair that cannot go on", [{ b: stuck }], /^warning .*of b has diverged.*Restart it/],
  ["no sound replica", [{ a: stuck, b: stuck, c: stuck }], /^critical .*a, b.* c has diverged/],
  ["a dispute", [{ a: disputed, b: disputed }], /^warning .*no majority.*a and b.*Add a node/],
  ["a repair after a difference", [...diverged, { b: repaired }], /^ok/]
])("[DA16] the verdict on %s", (_, polls, expected) => {
  assert.match(Object.values(after(...polls).verdict).join(" "), expected)
})

it("[DA16] damage and its repair are events", () => {
  const texts = after({ b: damaged }, { b: repaired }).events.map(({ text }) => text)
  assert.includeMembers(texts, ["b detected damage to its replica.", "b repaired its replica."])
})

const standby = { name: "s", isSynchronous: true }
const onServer = (changes: Partial<EngineServers> = {}) => ({
  voters: [],
  servers: {
    engine: "PostgreSQL",
    version: "15",
    address: "db:5432",
    standbysNeeded: 1,
    standbys: [standby],
    ...changes
  }
})

it.each<[string, Poll, RegExp]>([
  ["one standby", { a: onServer() }, /^ok .*on a standby too. They wait if/],
  [
    "a spare standby",
    { a: onServer({ standbys: [standby, standby] }) },
    /^ok .*One standby may be lost/
  ],
  ["no standby", { a: onServer({ standbysNeeded: 0 }) }, /^warning .*no synchronous standby/],
  [
    "a lost standby",
    { a: onServer({ standbys: [{ name: "s", isSynchronous: false }] }) },
    /^critical Writes are waiting.*It has 0, and needs 1/
  ],
  ["a lost server", { a: onServer({ problem: "no answer" }) }, /^critical .*stopped.*no answer/],
  [
    "one node cut off",
    { a: onServer({ problem: "no answer" }), b: onServer() },
    /^warning Writes are available, but a cannot/
  ],
  ["a lost leader", { a: null, b: onServer() }, /^ok Writes are available.*a has not answered/]
])("[PG18] the verdict on PostgreSQL with %s", (_, poll, expected) => {
  const { servers, verdict } = after(poll, poll)
  assert.match(Object.values(verdict).join(" "), expected)
  assert.strictEqual(servers?.address, "db:5432")
})

it.each<[string, Parameters<typeof summaryOf>[0], ReadonlyArray<Poll>, RegExp]>([
  ["a failed run, at 80 %", { runs: { failed: 1 }, bytes: 80 }, [], /^ok/],
  ["failed jobs", { jobs: { failed: 2 } }, [], /^warning .*has failed.*Retry or delete 2 jobs/],
  [
    "81 % of the space",
    { bytes: 81 },
    [],
    /^warning .*running out of space.*81 %.*set keepFinished/
  ],
  ["full space", { bytes: 100, heldCount: 1 }, [], /^warning .*are rejected.*100 %.*1 message/],
  [
    "held work",
    { runs: { waiting: 1, "set-aside": 1 }, jobs: { waiting: 1 } },
    [],
    /^warning Writes are available. Some work is held. 2 runs and 1 job cannot/
  ],
  [
    "held work and a lost voter",
    { heldCount: 2 },
    [bLeads],
    /^warning .*will stop if one more.*2 messages/
  ],
  ["held work without a leader", { heldCount: 2 }, times(5, { a: null }), /^critical .*disks.$/]
])("[DA3] the verdict on %s", (_, work, polls, expected) => {
  const summary = JSON.parse(JSON.stringify(summaryOf(work)))
  const { verdict } = withWork({ summary, atMs: 0, error: undefined }, polls)
  assert.match(Object.values(verdict).join(" "), expected)
})

it("rates use the node's clock, and a silence or a restart leaves a gap", () => {
  const { nodes } = after(
    { a: { received: 90, uptimeMs: 3000 } },
    { a: null },
    { a: { incarnation: 2 } }
  )
  assert.deepStrictEqual(nodes[0]!.history.requests, [null, 30, null, null])
})

it("has the release of each node, and keeps that of a silent one", () => {
  const { nodes } = after({ a: { release: "0.0.0" }, b: null })
  assert.deepStrictEqual(
    nodes.map(({ release }) => release),
    ["0.0.0", "0.1.0", "0.1.0"]
  )
})

it("lists causes before effects, and what happened to several nodes once", () => {
  const overloaded = { received: 4, refused: { Overloaded: 4 } }
  const { events } = after(...times(2, { a: null, ...bLeads }), {
    a: null,
    b: { ...bLeads.b, ...overloaded },
    c: overloaded
  })
  assert.deepStrictEqual(events.map(({ text }) => text).toReversed(), [
    "a stopped responding.",
    "b became leader, term 2.",
    "b and c rejected requests: Overloaded (queue)."
  ])
})

it.each([
  ["a deliberate single node", "ok", ["distri/SingleNode"], ["a"], false],
  ["the last node of three", "warning", [], ["a"], false],
  [
    "a single node that has grown, and lost a voter",
    "warning",
    ["distri/SingleNode"],
    voters,
    false
  ],
  ["one voter in development", "ok", [], ["a"], true],
  ["a lost voter in development", "warning", [], voters, true]
])("[DP5] the verdict on %s is %s", (_, level, offered, names, isDevelopment) => {
  const stats = { ...healthy, node: "a", role: "leader", voters: names, survives: 0 }
  const info = { node: "a", address: "a", services: offered.map((name) => ({ name })) }
  const samples = [{ info, reply: { ...idle, stats } }] as never
  const { overview } = step(undefined, { atMs: 0, samples, error: undefined, isDevelopment })
  assert.strictEqual(overview.verdict.level, level)
})
