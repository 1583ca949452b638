/** The hold on writes, and the steps of `distri engine move`, with a destination in memory. */
// @module-tag long
import { Backup, Client, Collection, Disk, TakeBackup } from "@distri/core"
import { Execute } from "@distri/database/protocol/DocumentServices"
import { GetMove, SetMove, TakeMoveCopy } from "@distri/features/admin/services/MoveServices"
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Mutations from "../../../core/test/functions/mutations.ts"
import { clientAs, cloudKey, keyOf, nothing } from "../../../harness/callers.ts"
import { address, Base, startClient, startNode } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import * as Steps from "../../src/move/steps.ts"
import {
  beforeCopy,
  cancel,
  checkKills,
  held,
  hold,
  inMemory,
  move,
  outcomeOf,
  write
} from "./support.ts"

const { Items, items } = Mutations

const test: typeof Mutations.test = (name, body, options) =>
  Mutations.test(
    name,
    function* (cloud) {
      yield* Effect.provideService(
        Effect.gen(() => body(cloud)),
        Client,
        cloud.client
      )
    },
    options
  )

const add = (_id: string) => Mutations.bodyOf(Effect.asVoid(items.add({ _id, count: 0 })))

test("[PG100] a hold stops writes, mutations and expiry, but no read, until it is cancelled", function* (cloud) {
  const { documents, stream } = cloud.client
  const collection = "short"
  const until = new Date((yield* Clock.currentTimeMillis) + 2000)
  yield* documents.execute({ _tag: "CreateCollection", collection, expires: "until" })
  yield* documents.execute({ _tag: "AddDocument", collection, document: { until } })
  assert.isNull(yield* cloud.run(add("before")))
  const stored = Effect.map(Backup.read(stream(TakeBackup, {})), ({ state }) => state.documents)

  const target = inMemory()
  yield* hold(target)
  const [{ version }, count] = [yield* Steps.status, yield* stored]
  assert.include(yield* write("direct"), held)
  const options = { idempotencyKey: "key", timeout: "1 second" } as const
  const mutation = cloud.client.call(Mutations.Run, cloud.payloadOf(add("called")), options)
  assert.include(yield* outcomeOf(mutation), held)
  yield* Effect.sleep("4 seconds")
  assert.strictEqual((yield* Steps.status).version, version)
  assert.strictEqual(yield* Mutations.look(cloud, Mutations.bodyOf(items.count())), 1)

  yield* cancel(target)
  yield* Effect.sleep("2 seconds")
  assert.strictEqual(yield* stored, count - 2, "the hold and the expired document")
  assert.deepStrictEqual([yield* write("direct"), yield* outcomeOf(mutation)], ["ok", "ok"])
  assert.strictEqual(yield* cloud.stored.count(), 3)
})

simulated("[PG100] the old cloud restarts without delay, and still refuses writes", () =>
  Effect.gen(function* () {
    const network = yield* makeNetwork
    const options = { data: "data", collections: [Items], log: { segmentBytes: 65_536 } }
    const first = yield* network.start(7401, [], options)
    const withClient = Effect.provideServiceEffect(Client, startClient([7401]))
    yield* withClient(Effect.andThen(write("before"), move(inMemory())))
    yield* first.crash

    const Added = Collection.make("added", { document: Schema.Struct({ _id: Schema.String }) })
    const changed = { ...options, collections: [Items, Added] }
    const [duration] = yield* Effect.timed(network.start(7401, [], changed))
    assert.isBelow(Duration.toSeconds(duration), 5)
    assert.include(yield* withClient(write("after")), held)
    assert.strictEqual(yield* (yield* startClient([7401])).collection(Items).count(), 1)
  }).pipe(
    Effect.scoped,
    Effect.provide(Base),
    Effect.provideService(Disk, SimDisk.make(new DiskImage()))
  )
)

for (const setMoves of [0, 1, 2])
  test(
    `[PG101] the copy has every acknowledged write if the leader crashes after ${setMoves} changes of the hold`,
    function* ({ client, leader, run }) {
      const acknowledged: Array<string> = []
      let count = 0
      const writeOne = Effect.gen(function* () {
        const id = `${(count += 1)}`
        const outcome = yield* count % 2 === 0 ? write(id) : run(add(id))
        if (outcome === "ok" || outcome === null) acknowledged.push(id)
        yield* Effect.sleep("50 millis")
      })
      yield* Effect.forkScoped(Mutations.many(4, Effect.forever(writeOne)))
      yield* Effect.sleep("200 millis")

      let sent = 0
      const crashIfDue = Effect.suspend(() => (sent++ === setMoves ? leader.crash : Effect.void))
      const call = (service: unknown, ...rest: [never]) =>
        Effect.andThen(
          service === SetMove ? crashIfDue : Effect.void,
          client.call(service as never, ...rest)
        )
      const target = inMemory()
      const moving = move(target, beforeCopy(crashIfDue))
      yield* Effect.provideService(moving, Client, { ...client, call: call as never })
      yield* Effect.sleep("2 seconds")

      assert.isAbove(acknowledged.length, 4)
      assert.includeMembers([...(yield* target.ids)!], acknowledged)
      assert.include(yield* write("after"), held)
    },
    { size: 3 }
  )

test(
  "[PG101] a write that a partition delays until after the seal has no effect",
  function* ({ client, leader, network, nodes, stored }) {
    const { port } = nodes.find((node) => node !== leader)!
    assert.strictEqual(yield* write("before"), "ok")
    yield* network.block((from, to) => from === port || to === port)
    const document = { _id: "late", count: 0 }
    const operation = { _tag: "AddDocument", collection: "items", document } as const
    const late = client.call(Execute, { operation }, { node: address(port) })
    const writing = yield* Effect.forkChild(outcomeOf(late))

    const atLeader =
      (send: (...args: Array<any>) => unknown) => (service: unknown, payload: unknown) =>
        send(service, payload, { node: address(leader.port) })
    const pinned = { ...client, call: atLeader(client.call), stream: atLeader(client.stream) }
    yield* Effect.provideService(move(inMemory()), Client, pinned as never)
    const { version } = yield* Effect.provideService(Steps.status, Client, pinned as never)
    yield* network.block(() => false)

    assert.notStrictEqual(yield* Fiber.join(writing), "ok")
    assert.isAbove((yield* Steps.status).version, version, "the write has reached the log")
    assert.strictEqual(yield* stored.count(), 1)
  },
  { size: 3 }
)

test("[PG103] a move is killed before and after each of its messages", function* () {
  const seen = yield* checkKills(inMemory(), "move")
  const changes = seen.filter((line, at) => line.split(": ")[1] !== seen[at - 1]?.split(": ")[1])
  assert.deepStrictEqual(changes, [
    "before distri/GetMove: old",
    "after distri/SetMove: neither",
    "after commit: new"
  ])
})

test("[PG103] a cancellation is killed before and after each of its messages", function* () {
  const seen = yield* checkKills(inMemory(), "cancel")
  assert.deepStrictEqual(seen.slice(-2), [
    "before distri/SetMove: neither",
    "after distri/SetMove: old"
  ])
})

test("[PG103] a commit whose reply is lost keeps the hold", function* () {
  const target = inMemory()
  const lost = Effect.fail(new Error("connection lost"))
  const moving = move(target, (to) => ({ ...to, commit: Effect.andThen(to.commit, lost) }))
  assert.include(yield* outcomeOf(moving), "repeat the command")
  assert.include(yield* write("a"), held)
  assert.isUndefined(yield* move(target))
})

test("[PG104] a move that fails or is interrupted ends its hold", function* () {
  const target = inMemory()
  const failing = move(target, beforeCopy(Effect.fail(new Error("disk full"))))
  assert.match(yield* outcomeOf(failing), /^disk full\nThe move is cancelled/)
  assert.strictEqual(yield* write("a"), "ok")

  const isCopying = yield* Deferred.make<void>()
  const hang = Effect.andThen(Deferred.succeed(isCopying, undefined), Effect.never)
  const moving = yield* Effect.forkChild(move(target, beforeCopy(hang)))
  yield* Effect.andThen(Deferred.await(isCopying), Fiber.interrupt(moving))
  assert.deepStrictEqual([yield* write("b"), yield* target.ids], ["ok", undefined])
})

test("[PG105] a cancellation is refused during the copy, for another schema, and after the commit", function* ({
  client
}) {
  const [target, other] = [inMemory(), inMemory("other")]
  const meanwhile = Effect.gen(function* () {
    assert.include(yield* outcomeOf(cancel(target)), "is locked")
    for (const command of [cancel(other), move(other)])
      assert.include(yield* outcomeOf(command), "another destination, schema a")
  })
  const context = yield* Effect.context<Effect.Services<typeof meanwhile>>()
  yield* move(target, beforeCopy(Effect.provide(meanwhile, context)))
  assert.include(yield* outcomeOf(cancel(target)), "may have accepted writes")

  const { rev, ...record } = (yield* Steps.status).held!
  for (const [key, late] of Object.entries({
    release: { ifRev: (rev - 1) as typeof rev },
    hold: { move: { ...record, isSealed: false } }
  }))
    assert.notStrictEqual(yield* outcomeOf(client.call(SetMove, { key, ...late })), "ok")
  assert.include(yield* write("a"), held)
})

test("[PG105] of two moves that begin at once, one commits, and the other names it", function* () {
  const targets = [inMemory("a"), inMemory("b")]
  const outcomes = yield* Effect.forEach(targets, (each) => outcomeOf(move(each)), {
    concurrency: 2
  })
  const winner = outcomes.indexOf("ok")
  assert.match(outcomes[1 - winner]!, /^writes are held for a move to another destination, schema/)
  assert.isDefined(yield* targets[winner]!.ids)
  assert.isUndefined(yield* targets[1 - winner]!.ids)
  assert.include(yield* write("a"), held)
})

test("[PG103] a move that is interrupted during its commit says how to go on", function* () {
  const [notes, isCommitting] = [[] as Array<string>, yield* Deferred.make<void>()]
  const commit = Effect.andThen(Deferred.succeed(isCommitting, undefined), Effect.never)
  const to = { ...(yield* inMemory().open), commit }
  const moving = yield* Effect.forkChild(
    Steps.move(to, (text) => Effect.sync(() => void notes.push(text)))
  )
  yield* Effect.andThen(Deferred.await(isCommitting), Fiber.interrupt(moving))
  assert.match(notes.at(-1)!, /may have been committed.*repeat the command/)
  assert.include(yield* write("a"), held)
})

test("[PG105] a move does not commit after a forced cancellation", function* () {
  const target = inMemory()
  const force = Steps.cancel(undefined)
  const context = yield* Effect.context<Effect.Services<typeof force>>()
  const moving = move(target, beforeCopy(Effect.provide(force, context)))
  assert.include(yield* outcomeOf(moving), "another command has ended the hold")
  assert.deepStrictEqual([yield* write("a"), yield* target.ids], ["ok", undefined])
})

simulated("[PG109] a move needs the cloud key", () =>
  Effect.gen(function* () {
    yield* startNode(7401, [], { database: () => true })
    for (const proof of [keyOf("web"), nothing, cloudKey]) {
      const { call, stream } = yield* clientAs(proof)
      const record = { id: "id", destination: "a", title: "a", isSealed: true }
      const requests: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
        call(GetMove, undefined),
        call(SetMove, { key: "key", move: record }),
        Stream.runDrain(stream(TakeMoveCopy, undefined))
      ]
      for (const request of requests)
        assert.strictEqual(yield* Effect.isSuccess(request), proof === cloudKey)
    }
  }).pipe(Effect.scoped, Effect.provide(Base))
)
