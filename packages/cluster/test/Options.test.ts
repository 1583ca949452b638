import { it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { assertRefuses } from "../../harness/optionTables.ts"
import { ClusterDistri, Queue } from "../src/index.ts"

it.effect("[OP1] the layer refuses a mistake in its options", () =>
  assertRefuses(
    ClusterDistri.layer,
    [{ maxBytes: 1 }, `"bytesMax"?`],
    [{ retention: "7 days" }, `"keepFinished"?`],
    [{ keepFinished: 30 }, `at least "1 second"`],
    [{ shardLockExpiration: 5000 }, `"lease"?`],
    [{ sharding: { shardPerGroup: 8 } }, `"shardsPerGroup"?`]
  )
)

it.effect("[OP1] an offer refuses a mistake in its options", () =>
  assertRefuses(
    (options) => ClusterDistri.offer({ name: "mails", schema: Schema.String }, "hello", options),
    [{ priority: 1 }, `no option "priority"`],
    [{ delay: { mins: 5 } }, "must be a duration"]
  )
)

it.effect("[OP1] a queue refuses a mistake in its options, and in those of offer and consume", () =>
  Effect.gen(function* () {
    const { consume, offer } = Queue.make("mails", Schema.String)
    yield* assertRefuses(
      (options) => Effect.sync(() => Queue.make("mails", Schema.String, options)),
      [{ retries: 3 }, `"maxAttempts"?`],
      [{ maxAttempts: 0 }, "at least 1"],
      [{ retrySchedule: "1 second" }, "a Schedule"],
      [{ concurrency: 4 }, "pass it to consume"]
    )
    yield* assertRefuses(
      (options) => Effect.suspend(() => offer("hello", options)),
      [
        { groupId: "ada" },
        `pass group: (job) => job.teamId to Queue.make; for strict order, use "key"`
      ],
      [{ key: 7 }, "key"],
      [{ delay: "soon" }, "must be a duration"]
    )
    yield* assertRefuses(
      (options) => Effect.sync(() => consume(() => Effect.void, options)),
      [{ concurency: 4 }, `"concurrency"?`],
      [{ concurrency: 0 }, "at least 1"],
      [{ maxAttempts: 3 }, "pass it to Queue.make"]
    )
  })
)
