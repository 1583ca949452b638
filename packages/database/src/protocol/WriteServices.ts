/** The RPC services for typed writes and transactions. They are part of `DatabaseServices`. */
import * as Schema from "effect/Schema"
import { UserOperation } from "@distri/store/command/Command"
import { WrittenV2 } from "@distri/store/command/Result"
import { ZeroCopyBytes } from "@distri/rpc/codec/binary/CompactCodec"
import * as Service from "@distri/rpc/service/Service"
import { WriteError } from "./DatabaseError.ts"
import * as JsonApi from "./jsonApi.ts"
import { PreviewReply, PreviewRequest, Reservation } from "./transactionRequests.ts"
import { writeOptions } from "./writeSchemas.ts"
import { packed } from "./Packed.ts"

/**
 * A request of a transaction mostly waits for other transactions to finish. The concurrency is high, so that
 * waiting requests do not block the transactions that they wait for.
 */
const transactionOptions = { ...writeOptions, repeat: "read", concurrency: 10_000 } as const

/** Like `Execute` (`DocumentServices.ts`), but the typed result may contain documents. */
export class ExecuteV2 extends Service.make("distri/Execute", {
  ...writeOptions,
  payload: packed(Schema.Struct({ operation: UserOperation })),
  success: packed(WrittenV2),
  bytes: { decode: JsonApi.decodeExecute, encode: JsonApi.encodeReply }
}) {}

/** Like `ExecuteAll`, but each result may contain documents, so it takes fewer commands. */
export class ExecuteAllV2 extends Service.make("distri/ExecuteAll", {
  ...writeOptions,
  payload: Schema.Struct({ commands: Schema.Array(ZeroCopyBytes).check(Schema.isMaxLength(32)) }),
  success: packed(Schema.Array(Schema.Union([WrittenV2, WriteError])))
}) {}

/** Serves a read inside a transaction, or the dry run of one of its writes. */
export class Preview extends Service.make("distri/Preview", {
  ...transactionOptions,
  payload: packed(PreviewRequest),
  success: packed(PreviewReply),
  bytes: { decode: JsonApi.decodeAs(PreviewRequest), encode: JsonApi.encodeReply }
}) {}

/** Queues a transaction that had a conflict, and replies when it may retry. */
export class Reserve extends Service.make("distri/Reserve", {
  ...transactionOptions,
  payload: Reservation
}) {}
