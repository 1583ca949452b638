/** The members of a client that use the database. */
import * as Effect from "effect/Effect"
import * as Collection from "../../database/collection/Collection.ts"
import { checkedDocuments } from "../../database/collection/internal/checkedDocuments.ts"
import { makeScan } from "../../database/collection/internal/outdatedReads.ts"
import { withPin } from "../../database/collection/internal/pin.ts"
import { usingInTransactions, withHome } from "../../database/collection/internal/uses.ts"
import { guardReads } from "../../database/caller/internal/isolation.ts"
import * as LiveQuery from "../../database/caller/internal/liveQuery.ts"
import * as Pacer from "../../database/caller/internal/pacer.ts"
import { tracedDocuments } from "../../database/caller/internal/tracedDocuments.ts"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { NodeTable } from "../../nodes/NodeTable.ts"
import type { CallError } from "../CallError.ts"
import { makePin } from "../Interceptor.ts"
import type { DatabaseMembers, MakeOthers } from "./members.ts"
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
  const documents = withPin(withHome(traced, home), pin)
  return {
    documents,
    transaction: usingInTransactions<CallError>(
      (body, options) => pin(transaction(body, options)),
      home
    ),
    collection: (collection) => Collection.over(documents, collection)
  } satisfies DatabaseMembers
})
