/** Lets the nodes upgrade documents, so that a filter and a reference mean the same in a backup from before a deploy. */
import { Client } from "@distri/core"
import { UpgradeDocuments } from "@distri/features/upgrades/DataServices"
import { jsonBytes } from "@distri/store/value/Canonical"
import type { Decoded } from "@distri/store/value/Json"
import * as Packed from "@distri/store/value/Packed"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { listUpgraded } from "../db/Cascades.ts"
import { failCommand, type UserError } from "../terminal/Program.ts"

export type Upgrade = <E, R>(
  collection: string,
  documents: Stream.Stream<Document, E, R>
) => Stream.Stream<Document, E | UserError, R>

export const none: Upgrade = (_, documents) => documents

/** With one more document, and what the upgrades add, it still fits into a message. */
const requestMaxBytes = 256 * 1024

export const inRequests = <A>(items: ReadonlyArray<A>, documentOf: (item: A) => Fields) => {
  const requests: Array<Array<A>> = []
  let bytes = Infinity
  for (const item of items) {
    if (bytes > requestMaxBytes) {
      requests.push([])
      bytes = 0
    }
    requests.at(-1)!.push(item)
    bytes += jsonBytes(documentOf(item))
  }
  return requests
}

export const make = Effect.gen(function* () {
  const [{ call }, names] = [yield* Client, yield* listUpgraded]
  const send = (collection: string, documents: ReadonlyArray<Document>) =>
    call(UpgradeDocuments, { collection, documents: Packed.encode(documents) }).pipe(
      Effect.map((bytes) => (Packed.decode(bytes) as Decoded).value as ReadonlyArray<Document>),
      Effect.catch(({ message }) =>
        failCommand(`the nodes cannot upgrade ${collection}: ${message}`)
      )
    )
  const upgrade: Upgrade = (collection, documents) =>
    names.includes(collection)
      ? Stream.grouped(documents, 500).pipe(
          Stream.flatMap((batch) => Stream.fromArray(inRequests(batch, (each) => each))),
          Stream.mapEffect((batch) => send(collection, batch)),
          Stream.flattenIterable
        )
      : documents
  return upgrade
})
