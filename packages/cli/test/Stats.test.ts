/** The text and the JSON of `distri stats`. */
import { Stats } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { startBusyWorker } from "../../harness/busyThreads.ts"
import { type Diagnosis, renderDiagnosis, renderLeaderChanges } from "../src/diagnosis.ts"
import { describeStorage } from "../src/Status.ts"
import { startNode } from "./inProcess.ts"

it("[CB20] shows the lag, the restorable range and a gap of the continuous backup", () => {
  const [restorable, gap] = [
    { fromMs: 0, toMs: 9000 },
    { fromMs: 1000, toMs: 2500 }
  ]
  const lines = describeStorage({ backupAgeMs: 9000, archiveLagMs: 3000, restorable, gap })
  assert.deepStrictEqual(
    lines.slice(2).map((line) => line.trim().replace(/: +/, ": ")),
    [
      "Backup Lag: 3s",
      "Restorable: 1970-01-01T00:00:00.000Z to 1970-01-01T00:00:09.000Z",
      "Backup Gap: 1970-01-01T00:00:01.000Z to 1970-01-01T00:00:02.500Z is not restorable"
    ]
  )
  assert.match(describeStorage({ archiveLagMs: 0 }).join(), /Lag: +none,.*nothing yet$/)
  assert.lengthOf(describeStorage({ backupAgeMs: 9000 }), 2)
})

it.live("[OB17] shows what takes a node's room and time, within 100 columns", () =>
  Effect.gen(function* () {
    const node = yield* startNode({ databaseLimits: { maxDocuments: 4 } })
    for (const _ of [1, 2, 3]) yield* node.succeed("db add notes {}")
    yield* node.succeed("call Count 3")
    const text = yield* node.text("stats")
    assert.match(text, /DB Full: +75 % of maxDocuments: 3 documents[^]*\n +notes +3 /)
    const [{ diagnosis, node: name }] = yield* node.json("stats")
    assert.deepStrictEqual([name, diagnosis.database.utilization], ["alpha", 0.75])
    assert.isNotEmpty(diagnosis.time.services)

    assert.match(
      Stats.render({ ...(yield* node.stats), state: "catchingUp", survives: -1 }),
      /DB Voters: +1, as far as it has read its log/
    )

    const stall = {
      agoMs: 90_000,
      ms: 3000,
      cause: "handler",
      reason: "Spin blocked it ".repeat(9)
    }
    const rows = [{ party: "user eve", service: "Spin", ms: 3000 }]
    const time = { windowMs: 30_000, parties: rows, services: rows }
    const stalled = { ...diagnosis, time, stalls: [{ ...stall, party: "user \u001B[2J\neve" }] }
    const lines = renderDiagnosis(yield* node.stats, stalled).join("\n")
    assert.match(lines, /1m 30s ago +Spin blocked it [^]*for user\s+\S+2J eve$/)
    assert.match(lines, /user eve +3\.00 s +10\.0 % +Spin\n[^]*Spin +3\.00 s +10\.0 % +user eve\n/)
    assert.notInclude(lines, "\u001B")
    for (const line of `${text}\n${lines}`.split("\n")) assert.isAtMost(line.length, 100, line)
  }).pipe(Effect.scoped)
)

it.live("[TH13] shows the thread pools of the nodes that have some", () =>
  Effect.gen(function* () {
    const node = yield* startNode()
    yield* startBusyWorker({ seeds: [node.address] })
    assert.match(
      yield* node.text("stats worker"),
      /Thread Pool: +Parse: 2 of 2 busy, 3 calls queued, 0 threads replaced\n/
    )
    assert.notInclude(yield* node.text("stats alpha"), "Thread Pool")
    const [alpha, worker] = yield* node.json("stats")
    assert.notProperty(alpha, "threadPools")
    assert.deepStrictEqual(worker.threadPools, [
      { services: [{ name: "Parse", concurrency: 2 }], threads: 2, busy: 2, queued: 3, replaced: 0 }
    ])
  }).pipe(Effect.scoped, Effect.provide(DistriNode.layer))
)

const seen = (node: string, ...changes: Array<[number, string, string, string]>) => ({
  node,
  diagnosis: {
    stalls: [],
    leaderChanges: changes.map(([term, from, to, reason]) => {
      return { term, from, to, reason, cause: "silent", agoMs: 60_000 / term, leaderlessMs: 0 }
    })
  } satisfies Diagnosis
})

it("[OB17] tells each change of the leader once, as the former leader does", () => {
  const lines = renderLeaderChanges([
    seen("b", [3, "a", "b", "was not heard"], [4, "b", "c", "handed over, because of its disk"]),
    seen("a", [3, "a", "b", "was blocked"], [4, "b", "c", "handed over"])
  ])
  assert.deepStrictEqual(lines.slice(1), [
    "    20s ago       b leads in term 3: a was blocked",
    "    15s ago       c leads in term 4: b handed over, because of its disk"
  ])
})

it.live("[FL7] the list of nodes says that a full database refuses writes", () =>
  Effect.gen(function* () {
    const node = yield* startNode({ databaseLimits: { maxDocuments: 1 } })
    assert.include(yield* node.text("nodes"), "Writes work")
    yield* node.succeed("db add notes {}")
    assert.include(yield* node.text("nodes"), "The database is full, so writes that add data fail")
  }).pipe(Effect.scoped)
)
