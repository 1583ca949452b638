/** Tests the signals that tell an operator whether a node serves, and whether the next may stop. */
import { assert, describe } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { Client } from "../../src/Client.ts"
import * as Rollout from "../../src/operator/Rollout.ts"
import * as Collection from "@distri/database/collection/Collection"
import { simulated } from "../../../harness/simulated.ts"
import { address, Base, startClient, startNode } from "../../../harness/cloud.ts"
import { long } from "../../../harness/tags.ts"

class Notes extends Collection.make("notes", { document: Schema.Struct({ _id: Schema.String }) }) {}

const three = [7501, 7502, 7503]
const startAll = (ports: ReadonlyArray<number>) =>
  Effect.forEach(ports, (port) => startNode(port, ports), { concurrency: "unbounded" })

/** Why the next node must wait, according to a new client of the node at `port`. */
const rolloutAt = (port: number) =>
  Effect.flatMap(startClient([port]), (client) =>
    Effect.provideService(Rollout.check(address(port)), Client, client)
  ).pipe(
    Effect.match({ onSuccess: () => "go", onFailure: ({ message }) => message }),
    Effect.scoped
  )

describe("the rollout check", () => {
  for (const ports of [[7501], [7501, 7502], [...three, 7504]])
    simulated(`[CL31] passes on every node of a new cloud of ${ports.length}`, () =>
      Effect.gen(function* () {
        yield* startAll(ports)
        for (const port of ports) assert.strictEqual(yield* rolloutAt(port), "go")
      }).pipe(Effect.scoped, Effect.provide(Base))
    )

  simulated("[CL31] fails on a node that is ready without having reached another", () =>
    Effect.gen(function* () {
      const { state } = yield* startNode(7501, three, { collections: [Notes] })
      assert.strictEqual(yield* state, "ready")
      assert.include(yield* rolloutAt(7501), "knows no leader")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  for (const [leaveOnStop, reason] of [
    [false, "another of the 3 voters is down"],
    [true, "both of the two voters"]
  ] as const)
    simulated(`[CL31] fails from the moment that a voter stops until it is back: ${reason}`, () =>
      Effect.gen(function* () {
        const last = yield* Scope.fork(yield* Effect.scope)
        const startLast = startNode(7503, three, { leaveOnStop })
        const starts = [
          startNode(7501, three),
          startNode(7502, three),
          Scope.provide(startLast, last)
        ]
        yield* Effect.all(starts, { concurrency: "unbounded" })
        yield* Scope.close(last, Exit.void)
        assert.include(yield* rolloutAt(7502), reason)
        yield* startNode(7503, three)
        assert.strictEqual(yield* rolloutAt(7503), "go")
      }).pipe(Effect.scoped, Effect.provide(Base))
    )
})

const statsWhenReady = (port: number) =>
  Effect.flatMap(startNode(port, three, { collections: [Notes] }), ({ stats }) => stats)

simulated("[CL32] a node is ready only when its collections exist", () =>
  Effect.gen(function* () {
    const all = yield* Effect.forEach(three, statsWhenReady, { concurrency: "unbounded" })
    for (const { collections } of all)
      assert.deepStrictEqual(
        collections.map(({ name }) => name),
        ["notes"]
      )
  }).pipe(Effect.scoped, Effect.provide(Base))
)

long(simulated)("[RL20] a replica does not count learners as voters", () =>
  Effect.gen(function* () {
    // With this limit, no learner is ever promoted.
    const options = { log: { membership: { promotableEntries: -1 } } }
    yield* startNode(7501, [], options)
    for (const port of [7502, 7503, 7504])
      yield* Effect.forkScoped(startNode(port, [7501], options))
    yield* Effect.sleep("4 seconds")
    const all = yield* (yield* startClient([...three, 7504])).collectStats
    const seen = Array.from(all.values(), (reply) =>
      reply._tag === "Success"
        ? [reply.success.role, reply.success.voters.length, reply.success.survives].join()
        : ""
    )
    assert.sameMembers(seen, ["leader,1,0", "learner,1,0", "learner,1,0", "replica,1,0"])
  }).pipe(Effect.scoped, Effect.provide(Base))
)
