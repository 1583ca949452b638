/** Builds a unique index under writes on real processes, and kills the leader halfway: `pnpm check build`. */
import { type Address, Collection } from "@distri/core"
import { ExplainQuery, ReadCollection } from "@distri/database/node/DatabaseServices"
import { Effect, Schedule, Schema } from "effect"
import assert from "node:assert/strict"
import { parsed, wholeOf } from "../../harness/commandLine.ts"
import * as ProgramCloud from "./ProgramCloud.ts"
import { runCheck, say, whole } from "../../harness/verdict.ts"

type Cloud = ProgramCloud.ProgramCloud

/** Fewer would be indexed in one entry of the log. */
const documentsMin = 200_000

const help = `Adds a unique index on three nodes with disks while writers add, update and delete, and kills the leader halfway.

  pnpm check build [options]

  --documents N  the size of the collection, from ${documentsMin} (900000)
  --writers N    how many writes are in flight (32)
  --help

Judged: alter and every write succeed; every node has exactly the acknowledged documents, and a read through its
index gives what sorting them gives; the digests are equal; the index refuses a duplicate. The status is 0 when
all of it held, 1 when not, and 2 when the options are wrong.
`

const { values } = parsed({
  options: {
    documents: { type: "string", default: "900000" },
    writers: { type: "string", default: "32" },
    help: { type: "boolean", default: false }
  }
})
if (values.help) {
  process.stdout.write(help)
  process.exit(0)
}
const size = wholeOf("documents", values.documents, documentsMin)
const writers = wholeOf("writers", values.writers, 1)

const collection = "people"
const document = Schema.Struct({ _id: Schema.String, email: Schema.String, visits: Schema.Int })
type Person = typeof document.Type
class People extends Collection.make(collection, { document }) {}
class IndexedPeople extends Collection.make(collection, {
  document,
  indexes: [{ name: "email", keys: ["email"], unique: true }]
}) {}

let serial = 0
/** Unique, and in no order: so writes fall on both sides of the build's position, in both trees. */
const newName = () => `${Math.random().toString(36).slice(2, 8)}-${serial++}`
const newEmail = () => `${newName()}@example.com`

/** Writes to the documents in `own`, which no other writer touches, and keeps them as acknowledged. */
const makeWrite = ({ client }: Cloud, own: Array<Person>) => {
  const people = client.collection(People)
  const options = { timeout: "1 minute" } as const
  /** An address that has moved to another document is no duplicate. */
  const freed: Array<string> = []
  const takeEmail = () => (Math.random() < 0.5 ? freed.pop() : undefined) ?? newEmail()
  return Effect.gen(function* () {
    const at = Math.floor(Math.random() * own.length)
    const person = own[at]!
    const choice = Math.random()
    if (choice < 0.25) {
      const added = { _id: newName(), email: takeEmail(), visits: 0 }
      yield* people.add(added, options)
      own.push(added)
    } else if (choice < 0.5) {
      yield* people.update(person._id, { inc: { visits: 1 } }, options)
      own[at] = { ...person, visits: person.visits + 1 }
    } else if (choice < 0.75) {
      const email = takeEmail()
      yield* people.update(person._id, { set: { email } }, options)
      own[at] = { ...person, email }
      freed.push(person.email)
    } else {
      yield* people.delete(person._id, options)
      own[at] = own.at(-1)!
      own.pop()
      freed.push(person.email)
    }
  })
}

const killHalfway = Effect.fnUntraced(function* (cloud: Cloud) {
  const progress = Effect.map(cloud.client.documents.builds!(), (builds) => builds?.[0])
  const schedule = Schedule.spaced("20 millis")
  for (const share of [0.1, 0.2, 0.3, 0.4, 0.5]) {
    const build = yield* Effect.repeat(progress, {
      until: (build) => build !== undefined && build.done >= share * build.total,
      schedule
    })
    yield* say(`${whole(build!.done)} of ${whole(build!.total)} documents are indexed`)
  }
  const leader = yield* cloud.leader
  yield* cloud.kill(leader)
  yield* say(`killed the leader ${leader}`)
  const build = yield* progress
  assert.ok(build !== undefined, "the build ended before the leader was killed; raise --documents")
  yield* say(`the next leader continues at ${whole(build.done)}`)
  return leader
})

/** Reads the node's own copy, page by page, and compares it with `expected`. */
const compare = Effect.fnUntraced(function* (
  { client }: Cloud,
  node: Address.Address,
  query: (typeof ReadCollection.payloadSchema.Type)["query"],
  expected: ReadonlyArray<Person>
) {
  const request = { query, consistency: "local", limit: 1000 } as const
  const what = `${node}, by ${query.sort?.[0]?.[0] ?? "_id"}`
  let read = 0
  let cursor: string | undefined
  do {
    const page = yield* ProgramCloud.untilAdmitted(
      client.call(ReadCollection, { ...request, ...(cursor && { cursor }) }, { node })
    )
    for (const { document } of page.found) {
      const { _id, email, visits } = expected[read++] ?? {}
      if (document["_id"] !== _id || document["email"] !== email || document["visits"] !== visits)
        assert.fail(
          `${what}: ${JSON.stringify(document)} stands in place of ${JSON.stringify({ _id, email, visits })}`
        )
    }
    cursor = page.next
  } while (cursor !== undefined)
  assert.equal(read, expected.length, `${what}: ${read} documents, not ${expected.length}`)
})

const checkNodes = Effect.fnUntraced(function* (cloud: Cloud, acknowledged: ReadonlyArray<Person>) {
  const { digest, version } = yield* cloud.agree
  yield* say(`all nodes have the digest ${digest} at version ${whole(version)}`)
  const sortedBy = (field: "_id" | "email") =>
    acknowledged.toSorted((a, b) => (a[field] < b[field] ? -1 : 1))
  const [byId, byEmail] = [sortedBy("_id"), sortedBy("email")]
  const query = { collection, sort: [["email", 1]] } as const
  const checkNode = Effect.fnUntraced(function* (node: Address.Address) {
    const plan = yield* ProgramCloud.untilAdmitted(
      cloud.client.call(ExplainQuery, { query, consistency: "local" }, { node })
    )
    assert.ok(plan.index === "email" && plan.sorted, `${node} plans ${JSON.stringify(plan)}`)
    yield* compare(cloud, node, { collection }, byId)
    yield* compare(cloud, node, query, byEmail)
    yield* say(`${node}: a scan gives the acknowledged documents, and the index gives them sorted`)
  })
  yield* Effect.forEach(cloud.nodes, checkNode, { concurrency: "unbounded" })
})

const check = Effect.fnUntraced(function* (cloud: Cloud) {
  const people = cloud.client.collection(People)
  const all = { concurrency: "unbounded" } as const
  const shares = Array.from({ length: writers }, (_, writer) =>
    Array.from({ length: Math.floor((size + writer) / writers) }, (): Person => ({
      _id: newName(),
      email: newEmail(),
      visits: 0
    }))
  )
  yield* say(`adding ${whole(size)} documents`)
  yield* people.create
  yield* Effect.forEach(shares, (own) => people.addAll(own, { timeout: "1 minute" }), {
    concurrency: 8
  })

  let [writes, isOver] = [0, false]
  const writing = Effect.forEach(
    shares,
    (own) =>
      Effect.repeat(
        Effect.map(makeWrite(cloud, own), () => writes++),
        { until: () => isOver }
      ),
    all
  )
  const altering = Effect.gen(function* () {
    yield* say(`alter begins, beside ${writers} writers`)
    yield* cloud.client.collection(IndexedPeople).alter
    yield* say(`alter has succeeded, after ${whole(writes)} writes`)
  })
  const failing = killHalfway(cloud).pipe(
    Effect.flatMap(cloud.restart),
    Effect.andThen(say("the killed node is ready again"))
  )
  const story = Effect.andThen(
    Effect.all([altering, failing], all),
    Effect.sync(() => (isOver = true))
  )
  yield* Effect.all([Effect.timeout(story, "15 minutes"), writing], all)

  const acknowledged = shares.flat()
  yield* checkNodes(cloud, acknowledged)
  const duplicate = yield* Effect.flip(people.add({ ...acknowledged[0]!, _id: "duplicate" }))
  assert.equal(duplicate._tag, "DuplicateKey")
  return `on every node, the index of ${whole(acknowledged.length)} documents equals their sort, and none of ${whole(writes)} writes is lost`
})

runCheck(ProgramCloud.run(`${import.meta.dirname}/mutations/node.ts`, check))
