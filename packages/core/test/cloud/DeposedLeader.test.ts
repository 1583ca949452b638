import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { address } from "../../../harness/cloud.ts"
import type { Storage } from "../../src/index.ts"
import { start, test } from "./backedUp.ts"

for (const isDeposed of [false, true])
  test(`[CB29] a backup starts a rotation only if its node still leads (${isDeposed ? "deposed" : "leading"})`, function* (bucket) {
    const ports = [7401, 7402, 7403]
    const [isVerifying, mayFinish] = [Latch.makeUnsafe(), Latch.makeUnsafe(true)]
    const [verifiedBy, deletedBy] = [[] as Array<number>, [] as Array<number>]
    const storageOf = (port: number): Storage["Service"] => ({
      ...bucket.storage,
      put: Effect.fnUntraced(function* (key, bytes) {
        const isLast = key.endsWith(".verified")
        if (isLast && !mayFinish.isOpen()) yield* Effect.andThen(isVerifying.open, mayFinish.await)
        yield* bucket.storage.put(key, bytes)
        if (isLast) verifiedBy.push(port)
      }),
      delete: (key) => Effect.suspend(() => (deletedBy.push(port), bucket.storage.delete(key)))
    })
    const options = {
      backup: { cron: "* * * * *", zone: "UTC", keep: 1 },
      seeds: ports.map(address)
    }
    const startAt = (port: number) => start({ storage: storageOf(port) }, options, port)
    const nodes = yield* Effect.forEach(ports, startAt, { concurrency: 3 })
    yield* Effect.andThen(mayFinish.close, isVerifying.await)
    const leader = (yield* Effect.forEach(nodes, ({ log }) => log.leads)).indexOf(true)
    verifiedBy.length = deletedBy.length = 0

    if (isDeposed) yield* nodes[leader]!.stepDown
    yield* Effect.andThen(mayFinish.open, Effect.sleep("10 seconds"))
    assert.include(verifiedBy, ports[leader])
    assert.strictEqual(deletedBy.includes(ports[leader]!), !isDeposed)
  })
