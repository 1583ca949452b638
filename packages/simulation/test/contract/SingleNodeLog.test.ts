import { describe, it } from "@effect/vitest"
import { ClusterId, ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import * as SingleNodeLog from "../../../harness/log/SingleNodeLog.ts"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as TestClock from "effect/testing/TestClock"
import { tests, type Limits } from "../../src/contract/ReplicatedLogContract.ts"

const open = (limits: Limits = {}) =>
  Layer.build(
    SingleNodeLog.layer({ cluster: ClusterId.make("test"), ...limits }).pipe(
      Layer.provide(SecureRandom.layerWebCrypto),
      Layer.fresh
    )
  ).pipe(
    Effect.map((context) => {
      const log = Context.get(context, ReplicatedLog)
      return { leader: log, other: log }
    })
  )

describe("contract of SingleNodeLog", () => {
  for (const { name, run } of tests({ open, reopen: open(), setTime: TestClock.setTime }))
    it.effect(name, () => Effect.scoped(run))
})
