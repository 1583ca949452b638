/** Puts a node's `Gate` before a client: its members for the database, and its calls of built-in services (AC8). */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { CallRequest } from "@distri/database/caller/Gate"
import {
  anyone,
  type Entrance,
  gatedDocuments,
  gatedTransaction,
  outside,
  passing
} from "@distri/database/caller/gated"
import { derive } from "@distri/database/caller/memberTable"
import * as Collection from "@distri/database/collection/Collection"
import type { FullClient } from "./protocol/ClientMembers.ts"
import { Link } from "./nodeLink.ts"

/** A program's own client meets a gate only in the handlers and the background work of a node. */
export const ofOwnClient: Entrance = {
  gateIn: (context) => Context.getOrUndefined(context, Link)?.gate,
  place: outside,
  narrows: false
}

export const gatedClient = (entrance: Entrance, client: FullClient): FullClient => {
  /** `requestOf` takes the arguments of `method`. */
  const gated =
    (requestOf: RequestOf) =>
    <F>(method: F) =>
      ((...args: Array<never>) =>
        passing(
          entrance,
          (gate) => gate.options.usedBy(...requestOf(...args)),
          () => (method as (...args: Array<never>) => Effect.Effect<unknown>)(...args)
        )) as F
  const streaming =
    (requestOf: RequestOf) =>
    <F>(method: F) => {
      const open = gated(requestOf)((...args: Array<never>) =>
        Effect.succeed((method as (...args: Array<never>) => Stream.Stream<unknown>)(...args))
      )
      return ((...args: Array<never>) => Stream.unwrap(open(...args))) as F
    }
  const documents = gatedDocuments(entrance, client.documents)
  return derive(client, {
    documents: () => documents,
    collection: () => (collection) => Collection.over(documents, collection),
    transaction: (run) => gatedTransaction(entrance, run),
    call: gated(byType),
    upload: gated(byType),
    stream: streaming(byType),
    sendData: gated((data, service) => [service, { data, params: [] }]),
    sendDataWithParams: gated((data, service, params) => [service, { data, params }]),
    streamData: streaming((data, service, options) => [
      service,
      { data, params: Object(options).params ?? [] }
    ]),
    // A query passes the gate on the node that runs it.
    live: anyone,
    subscribe: anyone,
    // These show no document.
    synced: anyone,
    collectStats: anyone,
    registerNode: anyone,
    nodes: anyone
  })
}

type RequestOf = (...args: Array<never>) => [service: string, request: CallRequest]

const byType: RequestOf = (service, payload) => [Object(service)._tag, { payload }]
