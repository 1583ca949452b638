/** Damages the replicas of real processes under writes: `pnpm check repair`. */
import { Effect, Schedule } from "effect"
import assert from "node:assert/strict"
import type { Address } from "@distri/core"
import { ReplicaStats } from "@distri/features/monitoring/StatusServices"
import { CountDocuments, ReadCollection } from "@distri/database/node/DatabaseServices"
import { parsed, wholeOf } from "../../../harness/commandLine.ts"
import { type Damage as Kind, Tasks, victim } from "../../../harness/damage.ts"
import { runCheck, say, whole } from "../../../harness/verdict.ts"
import * as ProgramCloud from "../ProgramCloud.ts"
import { Damage } from "./api.ts"
import { timeAudit } from "./cost.ts"

type Cloud = ProgramCloud.ProgramCloud

const help = `Damages the memory of three nodes with disks under writes: a follower's document, then the other follower's index,
then the leader's document. Last, the next leader applies a write that the log does not have.

  pnpm check repair [options]

  --documents N  the size of the collection at the start (20000)
  --writers N    how many writes are in flight (4)
  --cost         starts no node, and times the audit of --documents documents
  --help

Judged: each damage is found and repaired within a minute; a damaged leader gives up the lead; no other node raises
an alarm; every write succeeds; every node has all acknowledged documents, also after all were killed. The status
is 0 when all of it held, 1 when not, and 2 when the options are wrong.
`

const { values } = parsed({
  options: {
    documents: { type: "string", default: "20000" },
    writers: { type: "string", default: "4" },
    cost: { type: "boolean", default: false },
    help: { type: "boolean", default: false }
  }
})
if (values.help) {
  process.stdout.write(help)
  process.exit(0)
}
const size = wholeOf("documents", values.documents, 1)
const writers = wholeOf("writers", values.writers, 1)
const all = { concurrency: "unbounded" } as const

const statusOf = ({ client }: Cloud, node: Address.Address) =>
  Effect.map(client.call(ReplicaStats, undefined, { node }), (status) => status!)

const damage = Effect.fnUntraced(function* (cloud: Cloud, node: Address.Address, kind: Kind) {
  const leads = (yield* cloud.leader) === node
  const { alarms, repairs } = yield* statusOf(cloud, node)
  yield* ProgramCloud.untilAdmitted(cloud.client.call(Damage, kind, { node }))
  const startMs = performance.now()
  const secondsUntil = (holds: (now: { alarms: number; repairs: number }) => boolean) =>
    statusOf(cloud, node).pipe(
      Effect.repeat({ until: holds, schedule: Schedule.spaced("100 millis") }),
      Effect.timeout(60_000 - (performance.now() - startMs)),
      Effect.map(() => ((performance.now() - startMs) / 1000).toFixed(1))
    )
  const found = yield* secondsUntil((now) => now.alarms > alarms)
  const repaired = yield* secondsUntil((now) => now.repairs > repairs)
  if (leads) assert.notEqual(yield* cloud.leader, node, "the damaged node still leads")
  yield* say(
    `${kind} on the ${leads ? "leader" : "follower"} ${node}: found after ${found} s, repaired after ${repaired} s`
  )
})

/** Each id is acknowledged, or belongs to no write. So the counts show whether one is lost. */
const checkNodes = Effect.fnUntraced(function* (cloud: Cloud, acknowledged: number) {
  const { call } = cloud.client
  for (const node of cloud.nodes) {
    const collection = Tasks.collection
    const query = { collection, filter: { owner: victim.owner } }
    const retried = Effect.retry({ schedule: Schedule.spaced("200 millis"), times: 100 })
    const { found } = yield* retried(call(ReadCollection, { query }, { node }))
    assert.deepEqual(found[0]?.document, victim, `${node} has the wrong document`)
    const count = yield* retried(call(CountDocuments, { collection }, { node }))
    assert.equal(count, 1 + acknowledged, `${node} has ${count} documents`)
  }
  const { digest, version } = yield* cloud.agree
  yield* say(`all nodes have all documents, and the digest ${digest} at version ${whole(version)}`)
})

const check = Effect.fnUntraced(function* (cloud: Cloud) {
  const tasks = cloud.client.collection(Tasks)
  let [count, isOver] = [0, false]
  const newTask = () => ({ _id: `${count++}`, owner: `b${count % 100}`, due: new Date() })
  yield* tasks.addAll([victim, ...Array.from({ length: size }, newTask)], { timeout: "1 minute" })

  const write = Effect.suspend(() => tasks.add(newTask()))
  const keepWriting = Effect.repeat(write, { until: () => isOver, schedule: Schedule.spaced(5) })
  const story = Effect.gen(function* () {
    const leader = yield* cloud.leader
    const followers = cloud.nodes.filter((node) => node !== leader)
    yield* damage(cloud, followers[0]!, "document")
    yield* damage(cloud, followers[1]!, "index")
    yield* damage(cloud, yield* cloud.leader, "document")
    yield* damage(cloud, yield* cloud.leader, "write")
    isOver = true
  })
  yield* Effect.all([story, Effect.replicateEffect(keepWriting, writers, all)], all)
  const statuses = yield* Effect.forEach(cloud.nodes, (node) => statusOf(cloud, node))
  const alarms = statuses.reduce((sum, status) => sum + status.alarms, 0)
  assert.equal(alarms, 4, `${alarms} alarms were raised`)
  yield* checkNodes(cloud, count)

  yield* say("killing and restarting all nodes")
  yield* Effect.forEach(cloud.nodes, cloud.kill, all)
  yield* Effect.forEach(cloud.nodes, cloud.restart, all)
  yield* checkNodes(cloud, count)
  return `four damages were repaired, and none of ${whole(count - size)} writes has failed or is lost`
})

runCheck(
  values.cost
    ? Effect.sync(() => timeAudit(size))
    : ProgramCloud.run(`${import.meta.dirname}/node.ts`, check)
)
