/**
 * The RPC services for language 2 of the log: conditional writes, update operators, writes by filter and
 * transactions. They are part of `DatabaseServices`.
 *
 * They have names of their own (`distri/Execute` beside `Execute`), because a node of an earlier release
 * would drop the fields that it does not know, and run a conditional write unconditionally. By offering
 * them, a node also announces that it supports the language.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { UserOperation } from "@distri/store/command/Command"
import { WrittenV2 } from "@distri/store/command/Result"
import { ZeroCopyBytes } from "../rpc/codec/CompactCodec.ts"
import * as Service from "../rpc/Service.ts"
import type { UpdateInfo } from "../rpc/UpdateInfo.ts"
import type { Database } from "./Database.ts"
import { WriteError } from "./DatabaseError.ts"
import * as JsonApi from "./internal/jsonApi.ts"
import { reject } from "./internal/propose.ts"
import { serveRead } from "./internal/redirect.ts"
import { systemAccessError, systemWriteError } from "./internal/systemCollections.ts"
import { PreviewReply, PreviewRequest, Reservation } from "./internal/transaction/protocol.ts"
import { makeWriteHandlers, writeOptions } from "./internal/writeHandlers.ts"
import { packed } from "./Packed.ts"

/** Like `Execute` (`DatabaseServices.ts`), but also accepts language 2. @category protocols */
export class ExecuteV2 extends Service.make("distri/Execute", {
  ...writeOptions,
  payload: packed(Schema.Struct({ operation: UserOperation })),
  success: packed(WrittenV2),
  bytes: { decode: JsonApi.decodeExecute, encode: JsonApi.encodeReply }
}) {}

/**
 * Like `ExecuteAll`, but also accepts language 2. Takes fewer commands, as each result may contain documents.
 *
 * @category protocols
 */
export class ExecuteAllV2 extends Service.make("distri/ExecuteAll", {
  ...writeOptions,
  payload: Schema.Struct({
    commands: Schema.Array(ZeroCopyBytes).check(Schema.isMaxLength(32))
  }),
  success: packed(Schema.Array(Schema.Union([WrittenV2, WriteError])))
}) {}

/**
 * A request of a transaction mostly waits for other transactions to finish. The concurrency is high, so that
 * waiting requests do not block the transactions that they wait for.
 */
const transactionOptions = { ...writeOptions, repeat: "read", concurrency: 10_000 } as const

/** Serves a read inside a transaction, or the dry run of one of its writes. @category protocols */
export class Preview extends Service.make("distri/Preview", {
  ...transactionOptions,
  payload: packed(PreviewRequest),
  success: packed(PreviewReply),
  bytes: { decode: JsonApi.decodeAs(PreviewRequest), encode: JsonApi.encodeReply }
}) {}

/** Queues a transaction that had a conflict, and replies when it may retry. @category protocols */
export class Reserve extends Service.make("distri/Reserve", {
  ...transactionOptions,
  payload: Reservation
}) {}

/** @category protocols */
export class DatabaseServicesV2 extends RpcGroup.make(ExecuteV2, ExecuteAllV2, Preview, Reserve) {}

export const makeHandlersV2 = (database: Database["Service"]) => {
  const { execute, executeAll } = makeWriteHandlers(database)
  return DatabaseServicesV2.of({
    "distri/Execute": ({ operation }) => execute(operation),
    "distri/ExecuteAll": executeAll,
    "distri/Preview": (request) => {
      const { read, write } = request
      const refused = (write && systemWriteError(write)) ?? (read && systemAccessError(read))
      return refused === undefined
        ? serveRead(({ timeout }) => database.preview(request, timeout))
        : Effect.fromResult(reject(refused))
    },
    "distri/Reserve": (reservation) => database.reserve(reservation)
  })
}

/** Whether the node that made this report supports language 2. @category predicates */
export const supportsV2 = memoize(({ services }: UpdateInfo) =>
  services.some(({ name }) => name === ExecuteV2._tag)
)

/** Says why a node does not support language 2. */
export const describeOutdated = (node: string): string =>
  `${node} runs an earlier release or has \`language: 1\``
