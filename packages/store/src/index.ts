/** The document database as a pure state machine: commands, queries, snapshots and watches, without I/O. */
export { type Applied, apply, applyBatch, type Effects, type Entry } from "./apply/apply.ts"
export { findStoredResult } from "./apply/deduplication.ts"
export { dueMs } from "./apply/expiry.ts"
export * as Validate from "./command/validate.ts"
export * as Command from "./command/Command.ts"
export * as CommandCodec from "./command/CommandCodec.ts"
export * as Language from "./command/Language.ts"
export * as Limits from "./command/Limits.ts"
export * from "./command/Refusal.ts"
export { Result, Written } from "./command/Result.ts"
export { compile } from "./filter/compile.ts"
export * as Filter from "./filter/Filter.ts"
export * as Path from "./filter/Path.ts"
export { InvariantViolation } from "./invariant.ts"
export * from "./query/Query.ts"
export * as Reader from "./query/Reader.ts"
export { count, type Counted, explain, type Explanation } from "./query/count.ts"
export * as Snapshot from "./snapshot/Snapshot.ts"
export { digest } from "./state/Digest.ts"
export * as State from "./state/State.ts"
export * as Tree from "./tree/Tree.ts"
export { update, type Updated } from "./update/Update.ts"
export * as Canonical from "./value/Canonical.ts"
export * as Compare from "./value/Compare.ts"
export * as Fingerprint from "./value/Fingerprint.ts"
export * as Json from "./value/Json.ts"
export { LogIndex, LogTime } from "./value/LogIndex.ts"
export * as Packed from "./value/Packed.ts"
export type { Document, Fields, Value } from "./value/Value.ts"
export type { Change, Dropped } from "./watch/Change.ts"
export { ChangeRing } from "./watch/ChangeRing.ts"
export * as WatchPosition from "./watch/WatchPosition.ts"
export * as Token from "./watch/Token.ts"
export * as WatchFilter from "./watch/WatchFilter.ts"

/** @deprecated Use `Validate`. */
export * as Checked from "./command/validate.ts"

/** @deprecated Use `WatchPosition`. */
export * as Place from "./watch/WatchPosition.ts"

/** @deprecated Use `WatchFilter`. */
export * as Watched from "./watch/WatchFilter.ts"

/** @deprecated Use `findStoredResult`. */
export { findStoredResult as recall } from "./apply/deduplication.ts"
