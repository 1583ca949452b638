/**
 * Distri in the database benchmarks, in this process and without a network. The task `get` reads through the
 * `Database` of a single node; the others call the store directly.
 */
import { apply } from "@distri/store/apply/apply"
import type { Operation } from "@distri/store/command/Command"
import { latest as language } from "@distri/store/command/Language"
import * as Reader from "@distri/store/query/Reader"
import * as Count from "@distri/store/query/count"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { digest } from "@distri/store/state/Digest"
import * as State from "@distri/store/state/State"
import { LogTime, next } from "@distri/store/value/LogIndex"
import * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import { Halt } from "@distri/rpc/base/Halt"
import { ClusterId } from "@distri/log/protocol/ReplicatedLog"
import * as RaftLog from "@distri/log/RaftLog"
import { RaftTransport } from "@distri/log/protocol/RaftTransport"
import * as MemoryStorage from "@distri/log/storage/MemoryStorage"
import * as Sha256 from "@distri/rpc/base/sha256"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { loopSync, loopEffect } from "../closedLoop.ts"
import {
  idOf,
  makePeople,
  makePerson,
  randomBelow,
  scanFilter,
  documentCount
} from "./documents.ts"
import { People } from "./People.ts"
import { selectTask, type Tasks } from "./task.ts"

export const applyOperation = (state: State.State, operation: Operation): State.State => {
  const command = { language, sender: { _tag: "System" } as const, operation }
  const applied = apply(state, { index: next(state.index), time: LogTime.make(0), command })
  if (applied.result?._tag !== "Written") throw new Error(JSON.stringify(applied.result))
  return applied.state
}

/** Returns a state whose collection `people` has `count` documents. */
export const makeFilledState = (count: number, indexedPaths = ["age", "city"]): State.State => {
  let state = applyOperation(
    { ...State.empty, language },
    {
      _tag: "CreateCollection",
      collection: "people",
      indexes: indexedPaths.map((path) => ({ name: path.split(".")[0]!, keys: [path] }))
    }
  )
  for (const document of makePeople(count))
    state = applyOperation(state, { _tag: "AddDocument", collection: "people", document })
  return state
}

/** Returns the number of documents on the first page of the query. */
export const readFirstPage = (state: State.State, filter: object): number => {
  const reader = Reader.open(state, { collection: "people", filter: filter as never })
  if (reader._tag !== "Reader") throw new Error(reader._tag)
  const result = reader.next(Infinity)
  return result._tag === "Page" ? result.page.found.length : 0
}

const callNobody = () => () => Effect.die("this node has no peers")

const SingleNodeTransport = Layer.succeed(RaftTransport, {
  addresses: Effect.succeed([]),
  call: callNobody,
  callAddress: callNobody,
  nodeAt: () => undefined,
  send: () => Effect.void,
  trySend: () => false,
  disconnect: () => Effect.void,
  resetBackoff: () => {}
})

const NodeDatabase = Database.layer().pipe(
  Layer.provide(RaftLog.layer({ cluster: ClusterId.make("benchmark"), node: "only" })),
  Layer.provide([MemoryStorage.layer(), SingleNodeTransport]),
  Layer.provide([Halt.layer, SecureRandom.layerWebCrypto])
)

const tasks: Tasks = {
  scan: () => {
    const state = makeFilledState(documentCount, [])
    return loopSync(() => {
      const reader = Count.count(state, { collection: "people", filter: scanFilter })
      if (reader._tag !== "Reader") throw new Error(reader._tag)
      reader.next(Infinity)
    })
  },
  find: () => {
    const state = makeFilledState(documentCount)
    const peoplePerCity = 10
    const cityCount = documentCount / peoplePerCity
    return loopSync(() => readFirstPage(state, { city: `city ${randomBelow(cityCount)}` }))
  },
  get: async () => {
    const { documents } = await ManagedRuntime.make(NodeDatabase).runPromise(Database)
    const collection = Collection.over(documents, People)
    await Effect.runPromise(
      Effect.andThen(collection.create, collection.addAll(makePeople(documentCount)))
    )
    const options = { consistency: "local" } as const
    return loopEffect(
      Effect.suspend(() => collection.get(idOf(randomBelow(documentCount)), options))
    )
  },
  insert: () => {
    let state = makeFilledState(documentCount)
    let nextPerson = documentCount
    return loopSync(() => {
      const document = makePerson(nextPerson++) as never
      state = applyOperation(state, { _tag: "AddDocument", collection: "people", document })
    })
  },
  snapshot: () => {
    const state = makeFilledState(documentCount)
    const header = { cluster: "benchmark", term: 0, members: [] }
    return loopSync(() => {
      const decoder = Snapshot.makeDecoder(Sha256.make)
      for (const chunk of Snapshot.encode(state, header, Sha256.make)) decoder.push(chunk)
      const decoded = decoder.finish()
      if (decoded._tag !== "State" || digest(decoded.state) !== digest(state))
        throw new Error("the snapshot differs")
    })
  }
}

export const connect = selectTask(import.meta.url, tasks)
