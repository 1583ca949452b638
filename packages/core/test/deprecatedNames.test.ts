import { assert, expectTypeOf, it } from "@effect/vitest"
import { type Service, type StatsService, UpdateInfo } from "../src/index.ts"
import type * as ReplicatedLog from "../src/log/ReplicatedLog.ts"
import type * as LogStorage from "../src/log/storage/LogStorage.ts"
import * as Transport from "../src/transport/Transport.ts"

it("keeps renamed values under their old names", () => {
  assert.strictEqual(UpdateInfo.fitting, UpdateInfo.truncated)
  assert.strictEqual(UpdateInfo.substance, UpdateInfo.contentKey)
  assert.strictEqual(UpdateInfo.standing, UpdateInfo.routingKey)
  assert.strictEqual(UpdateInfo.forStrangers, UpdateInfo.redacted)
  assert.strictEqual(Transport.elsewhere, Transport.notLoopbackReason)
  assert.strictEqual(Transport.reachable, Transport.notLoopbackError)
})

// The compiler checks the renamed types.
expectTypeOf<Service.GivenByNode>().toEqualTypeOf<Service.ProvidedByNode>()
expectTypeOf<Service.Sent<typeof StatsService>>().toEqualTypeOf<
  Service.CallerPayload<typeof StatsService>
>()
expectTypeOf<Transport.Take<Error>>().toEqualTypeOf<Transport.FrameHandler<Error>>()
expectTypeOf<ReplicatedLog.Take<Error>>().toEqualTypeOf<ReplicatedLog.EntryHandler<Error>>()
expectTypeOf<LogStorage.Begun>().toEqualTypeOf<LogStorage.StoredLog>()
