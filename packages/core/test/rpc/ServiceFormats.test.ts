/**
 * Pins the services and fields that release 0.6.0 added to the wire. `bodies-0.6.0.json` has the bytes that it sends
 * for these values. Never regenerate that file: later releases must read the bytes, and be read by 0.6.0.
 */
import { assert, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"
import { date } from "@distri/store/value/Compare"
import { ApplyBound, ListBounds } from "@distri/features/bounds/BoundServices"
import * as Bulk from "@distri/features/admin/services/BulkEditServices"
import { DashboardStats, Diagnosis } from "@distri/features/monitoring/StatusServices"
import { GetMove, SetMove, TakeMoveCopy } from "@distri/features/admin/services/MoveServices"
import { DescribeDocuments } from "@distri/features/admin/services/StoredTypes"
import { ListTriggers, operatorHeader } from "@distri/features/triggers/TriggerServices"
import { QueueSummary } from "@distri/features/admin/services/Work"
import * as Work from "@distri/features/admin/services/WorkflowServices"
import { uncheckedKeySuffix } from "@distri/database/protocol/swapKey"
import { sharedPrefix } from "@distri/database/protocol/transactionRequests"
import { packed } from "@distri/database/protocol/Packed"
import { announcementsOn } from "@distri/functions/mutations/hotKeys"
import { schemaBinary } from "@distri/rpc/codec/binary/CompactCodec"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { WireError } from "@distri/rpc/wire/wireError"
import { reasonOf } from "@distri/rpc/request/refusedValues"
import { DeadlineExceeded, ServiceFailed } from "@distri/rpc/request/RpcError"
import type * as Service from "@distri/rpc/service/Service"
import { ListLimits } from "../../src/cloud/capacity.ts"
import { success } from "./codecs.ts"

const released: Record<string, string> = JSON.parse(
  readFileSync(`${import.meta.dirname}/bodies-0.6.0.json`, "utf8")
)

type Body = readonly [name: string, schema: Schema.Top, value: unknown]

const body = (
  service: Service.Any,
  part: "payload" | "success" | "output",
  value: unknown
): Body => [`${service._tag} ${part}`, Parts.of(service)[part]!, value]

const at = date(1_799_150_400_000)
const move = { id: "m", destination: "d", title: "db.example/shop", isSealed: true }
const declared = "newest 2 by at"
const text = [{ kind: "string" }]
const failed = new ServiceFailed({
  service: "Add",
  node: "a",
  reference: "1a2b3c4d: DatabaseFull: the database is full"
})

const bodies: ReadonlyArray<Body> = [
  body(ListBounds, "success", [
    { collection: "a", declared, inForce: declared },
    { collection: "b", declared, inForce: null }
  ]),
  body(ApplyBound, "payload", { collection: "a", isDryRun: true, force: false }),
  body(ApplyBound, "success", { declared, documents: 5, referrers: ["b"], excess: 3 }),
  body(ListLimits, "success", [
    { node: "a", incarnation: 1, limits: { maxBytes: 2, maxDocuments: Infinity, memory: 3 } }
  ]),
  body(Diagnosis, "success", {
    database: {
      utilization: 0.5,
      isFull: false,
      limit: "memory",
      documents: 1,
      bytes: 2,
      resultBytes: 3,
      largest: [],
      cure: "add memory",
      forecast: { fullInMs: 4, isSoon: true, collection: "a" }
    },
    leaderChanges: [],
    stalls: []
  }),
  ["ServiceFailed with a code", WireError, failed],
  [
    "DeadlineExceeded with conflicts",
    WireError,
    new DeadlineExceeded({ service: "Add", started: true, conflicts: 6 })
  ],
  body(GetMove, "success", {
    version: 9,
    held: { ...move, rev: 8 },
    isOnPostgres: false,
    outdated: ["b"],
    totals: { documents: 5, systemDocuments: 1, documentBytes: 2, entries: 3, entryBytes: 4 },
    maxScanned: 100,
    optionIssues: ["log is refused"]
  }),
  body(SetMove, "payload", { key: "k", ifRev: 8, move }),
  body(SetMove, "success", 9),
  body(TakeMoveCopy, "output", Uint8Array.of(1, 2)),
  body(DashboardStats, "success", { errors: [], maySeeWork: true, heldFor: "PostgreSQL" }),
  body(ListTriggers, "payload", { asksOthers: true }),
  body(ListTriggers, "success", [
    {
      collection: "a",
      name: "a-history",
      isHistory: true,
      on: ["add"],
      fields: ["title"],
      isDeclared: false,
      dissent: ["b lacks it"]
    }
  ]),
  body(Bulk.EditDocuments, "success", {
    matched: 2,
    modified: 1,
    absent: [],
    clashes: [],
    triggered: ["totals"]
  }),
  body(DescribeDocuments, "success", { current: text, earlier: text, converted: ["title"] }),
  body(Bulk.ClassifyRows, "payload", { collection: "a", rows: Uint8Array.of(1, 2) }),
  [
    "Row",
    packed(Schema.Array(Bulk.Row)),
    [{ paths: [["n"]], values: { n: 1 }, names: ["n"], stored: { _id: "a", n: 2 } }]
  ],
  [
    "Classification",
    packed(Schema.Array(Bulk.Classification)),
    ["earlier", "likelyEarlier", "current", "mixed", "unknown"].map((form) => ({
      found: {
        form,
        converted: [["n"]],
        isEdited: true,
        isWhole: false,
        isOutdated: true,
        upgraded: { n: 1 }
      },
      regenerated: [["at"]]
    }))
  ],
  [
    "Load with earlier",
    packed(Bulk.Load),
    {
      _tag: "Load",
      collection: "a",
      operations: [],
      origin: "import",
      onConflict: "fail",
      earlier: text,
      awaited: []
    }
  ],
  body(Work.FindGroup, "payload", { queue: "q", group: "g" }),
  body(Work.FindGroup, "success", { hasJobs: false, similar: "h" }),
  body(Work.ListSchedules, "payload", { queue: "q", group: "g", limit: 2, cursor: "a" }),
  body(Work.ListSchedules, "success", {
    schedules: [
      { queue: "q", id: "b", payload: "1", everyMs: 1000, isPaused: false, nextAt: at, skipped: 0 },
      {
        queue: "q",
        id: "c",
        payload: "2",
        cron: "0 3 * * *",
        zone: "UTC",
        group: "g",
        isPaused: true,
        pausedBecause: "it crashes nodes",
        isUnreadable: true,
        lastAt: at,
        skipped: 1
      }
    ],
    total: 4,
    next: "c"
  }),
  ...["pause", "resume", "delete"].map((action): Body => {
    const [name, ...rest] = body(Work.SteerSchedule, "payload", { queue: "q", id: "b", action })
    return [`${name} ${action}`, ...rest]
  }),
  body(Work.SteerSchedule, "success", true),
  body(Work.ListJobs, "success", {
    jobs: [
      { queue: "q", id: "a", state: "waiting", payload: "1", attempts: 1, at, waitsForRoom: true }
    ]
  }),
  [
    "QueueSummary",
    QueueSummary,
    {
      name: "q",
      jobs: { pending: 1, waiting: 2, completed: 3, failed: 4 },
      waitsForRoom: true,
      hasSchedules: true
    }
  ]
]

it.each(bodies)("%s keeps the bytes of 0.6.0", (name, schema, value) => {
  const { decode, encode } = schemaBinary(schema)
  const bytes = new Uint8Array(Buffer.from(released[name]!, "base64"))
  assert.deepStrictEqual(success(decode(bytes)), value)
  assert.deepStrictEqual(new Uint8Array(success(encode(value))), bytes)
})

it("[FL4] the code of a ServiceFailed keeps its place in the reference", () => {
  assert.equal(failed.code, "DatabaseFull")
  assert.equal(`1a2b3c4d: ${reasonOf({ _tag: "DatabaseFull" })}`, failed.reference)
})

it("[TG7] [TG10] an operator's write keeps its header, and the suffix of its key", () => {
  assert.deepEqual([operatorHeader, uncheckedKeySuffix], ["distri-operator", "/unchecked"])
})

it("[FN62] shared and announced reservations keep their names", () => {
  const shown: Array<unknown> = []
  const host = {
    timeshare: {},
    onReserve: () => {},
    showToAll: (sent: unknown) => shown.push(sent)
  }
  void announcementsOn(host as never).announce("a", ["items/1"])
  assert.deepEqual(shown, [{ transaction: "announced/a", keys: ["items/1"], leaseMs: 0 }])
  assert.equal(sharedPrefix, "shared/")
})
