import { assert, it } from "@effect/vitest"
import { withVoters } from "@distri/raft/membership/Configuration"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { RaftNode } from "../../src/raft/RaftNode.ts"
import * as Log from "../../src/raft/replicatedLog.ts"
import { ClusterId } from "../../src/protocol/ReplicatedLog.ts"
import * as MemoryStorage from "../../src/storage/MemoryStorage.ts"

it.effect("`members` reports the membership after a change, not before it", () =>
  Effect.gen(function* () {
    const changed = yield* Deferred.make<void>()
    const raftNode = {
      committed: { changed: Deferred.await(changed) },
      view: { configuration: withVoters(["a/1"]), leader: undefined as string | undefined }
    }
    const { members } = Log.makeLocal({
      info: { engine: "RaftLog", cluster: ClusterId.make("test"), durability: "memory" },
      raftNode: () => raftNode as unknown as RaftNode,
      nowMs: () => 0,
      storage: yield* MemoryStorage.make(),
      isClosed: () => false,
      started: Effect.void,
      guard: (self) => self,
      snapshotNeeded: Latch.makeUnsafe(),
      compactionNeeded: Latch.makeUnsafe()
    })
    const report = yield* Effect.forkChild(Stream.runHead(Stream.drop(members, 1)), {
      startImmediately: true
    })
    raftNode.view.leader = "a/1"
    yield* Deferred.succeed(changed, undefined)
    const found = Option.getOrThrow(yield* Fiber.join(report))
    assert.deepStrictEqual(found, { voters: ["a"], learners: [], leader: "a" })
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)
