/** The members of a client that use the database. */
import * as Effect from "effect/Effect"
import * as Collection from "@distri/database/collection/Collection"
import { checkedDocuments } from "@distri/database/collection/checkedDocuments"
import { makeScan } from "@distri/database/collection/outdatedReads"
import { withPin } from "@distri/rpc/calls/pin"
import { usingInTransactions, withUseChecks } from "@distri/database/collection/uses"
import { guardReads } from "@distri/database/caller/gated"
import * as LiveQuery from "@distri/database/caller/liveQuery"
import * as Pacer from "@distri/database/caller/pacer"
import { tracedDocuments } from "@distri/database/caller/tracedDocuments"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type { CallError } from "@distri/rpc/calls/CallError"
import { makePin } from "@distri/rpc/calls/Interceptor"
import type { DatabaseMembers, MakeOthers } from "../protocol/ClientMembers.ts"
import { makeOnUse, sendingRelied } from "./missingIndexes.ts"
import * as RemoteDocuments from "./remoteDocuments.ts"
import * as RemoteWatch from "./remoteWatch.ts"
import * as RemoteWrites from "./remoteWrites.ts"

export const makeDatabase: MakeOthers<DatabaseMembers> = Effect.fnUntraced(function* ({
  call,
  callDetailed
}) {
  const pool = yield* ConnectionPool
  const table = yield* NodeTable
  const isKnownAddress = (address: string) =>
    Effect.map(pool.addresses, (known: ReadonlySet<string>) => known.has(address))
  const remoteDocuments = yield* RemoteDocuments.make(sendingRelied(call), isKnownAddress)
  const { execute, transaction } = yield* RemoteWrites.make(
    sendingRelied(call),
    sendingRelied(callDetailed)
  )
  const pin = yield* makePin
  const { read } = remoteDocuments
  const openChanges = RemoteWatch.openChanges(call, table)
  const home = { onUse: yield* makeOnUse(call), scan: makeScan<CallError>(read, openChanges) }
  const traced = tracedDocuments(
    checkedDocuments(
      guardReads<CallError>({
        ...remoteDocuments,
        execute: (operation, options) => pin(execute(operation, options)),
        live: yield* Effect.map(Pacer.make, (pacer) =>
          LiveQuery.make({ read, openChanges, pacer })
        ),
        watch: RemoteWatch.watch(call, read, table)
      })
    )
  )
  const documents = withPin(withUseChecks(traced, home), pin)
  return {
    documents,
    transaction: usingInTransactions<CallError>(
      (body, options) => pin(transaction(body, options)),
      home
    ),
    collection: (collection) => Collection.over(documents, collection)
  } satisfies DatabaseMembers
})
