// @module-tag long
import { Client } from "@distri/core/Client"
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Sim from "../../src/Sim.ts"
import { cloudOptionsWith } from "./broken.ts"
import { cloudOptions } from "./cloud.ts"
import { create } from "./collections.ts"
import { isExpected } from "./outcomes.ts"
import type { CloudClient } from "./workload.ts"

const collection = "numbers"
const ids = ["a", "b", "c", "d", "e"]
const faults = { partitions: true, slowness: true, resets: true, crashes: true, fromMs: 3_000 }

/** A client that increments documents, and repeatedly reads all of them in one event loop tick. */
const makeReaders = () => {
  /** The acknowledged increments of each document. */
  const known = ids.map(() => 0)
  const seen = { reads: 0 }

  const count = Effect.gen(function* () {
    const { documents } = yield* Client
    for (const [at, id] of ids.entries()) {
      const update = {
        _tag: "UpdateDocument",
        collection,
        id,
        inc: { n: 1 },
        upsert: true
      } as const
      yield* documents.execute(update, { timeout: 2_000 })
      known[at]! += 1
    }
  })
  const read = Effect.gen(function* () {
    const { documents } = yield* Client
    const before = known.slice()
    const found = yield* Effect.forEach(
      ids,
      (id) => documents.get(collection, id, { timeout: 2_000 }),
      { concurrency: "unbounded" }
    )
    seen.reads += found.length
    for (const [at, one] of found.entries()) {
      const n = Option.isSome(one) ? Number(one.value.document["n"]) : 0
      if (n < before[at]!) yield* Effect.die(`${ids[at]} was ${n} after ${before[at]}`)
    }
  })

  const program = (client: CloudClient) =>
    Effect.gen(function* () {
      yield* create(collection)
      yield* Effect.all([again(client, count), again(client, read)], {
        concurrency: "unbounded",
        discard: true
      })
    }).pipe(Effect.provide(Client.layer({ seeds: client.nodes })))
  return { program, seen }
}

const again = <E extends { readonly _tag: string }, R>(
  client: CloudClient,
  effect: Effect.Effect<void, E, R>
) =>
  client.untilEnd(
    Effect.andThen(
      Effect.catchIf(effect, isExpected, () => Effect.void),
      Effect.sleep(10)
    )
  )

const run = Effect.fnUntraced(function* (seed: number, optionsOf = cloudOptions) {
  const { program, seen } = makeReaders()
  const cloud = { seed, nodes: 3, seconds: 8, livenessPhase: 8_000, clients: 1, faults }
  const { violations } = yield* Sim.run({ ...optionsOf(cloud), client: program })
  return { broken: violations, reads: seen.reads }
})

describe("many reads in one client", () => {
  it.effect.each([1, 3])(
    "[DB10] each read sees all earlier acknowledged writes under faults: seed %i",
    (seed) =>
      Effect.gen(function* () {
        const { broken, reads } = yield* run(seed)
        assert.deepStrictEqual(broken, [])
        assert.isAbove(reads, 500)
      })
  )

  it.effect("[SIM8] the check detects a node that serves stale local reads", () =>
    Effect.gen(function* () {
      const { broken } = yield* run(1, yield* cloudOptionsWith("readLocally"))
      assert.strictEqual(broken[0]?.rule, "ClientFailed")
    })
  )
})
