/**
 * Signalling: lets two peers exchange their addresses, whichever nodes they are connected to.
 *
 * A `ConnectRequest` is a document that only its two peers see, and that expires after a few seconds. There
 * is no directory of addresses, because it would reveal every user's location to every client.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import { redirect } from "@distri/rpc/request/RequestContext"
import type { Payload } from "@distri/rpc/service/Service"
import * as Address from "@distri/rpc/transport/Address"
import { offers } from "@distri/rpc/wire/UpdateInfo"
import { type AnswerPeer, ConnectPeer } from "../Protocol.ts"
import {
  currentPeer,
  Directory,
  expiresIn,
  handleDatabaseErrors,
  orUndefined
} from "./Directory.ts"
import { getPeer } from "./enrolment.ts"

const answerTimeout = "5 seconds"
const requestTtlMs = 10_000

/**
 * Stores the request under its random id, `session`, and waits for the addresses of the peer `to`. Returns
 * that peer's name, and an `answer` that is null after a timeout.
 */
export const connectPeer = Effect.fnUntraced(function* ({
  avoid: failedRelay,
  ...request
}: Payload<typeof ConnectPeer>) {
  const { connectRequests } = yield* Directory
  const { id: from } = yield* currentPeer
  const { name } = (yield* getPeer(request.to)).document
  const _id = request.session
  yield* (
    connectRequests
      .add({
        ...request,
        _id,
        from,
        relay: yield* chooseRelay(failedRelay),
        answer: null,
        until: yield* expiresIn(requestTtlMs)
      })
      // On a retry, the request is already stored.
      .pipe(Effect.catchTag("DuplicateKey", () => Effect.void))
  )
  const firstAnswered = yield* connectRequests
    .watch({ filter: { _id, from, answer: { $ne: null } }, from: "start" })
    .pipe(
      Stream.filter((event) => event.kind !== "ready"),
      Stream.map((event) => (event.kind === "initial" ? event.document : event.after)),
      Stream.timeout(answerTimeout),
      Stream.runHead
    )
  const answered = Option.getOrUndefined(firstAnswered)
  return {
    name,
    answer: answered?.answer ? { addresses: answered.answer, relay: answered.relay } : null
  }
}, handleDatabaseErrors)

/** Stores the answer, unless the request has expired, is already answered, or is for another peer. */
export const answerPeer = Effect.fnUntraced(function* ({
  addresses,
  session
}: Payload<typeof AnswerPeer>) {
  const { connectRequests } = yield* Directory
  const request = yield* orUndefined(connectRequests.get(session))
  const { id, name } = yield* currentPeer
  if (request === undefined || request.document.to !== id) return
  const { answer } = request.document
  if (answer === null)
    yield* connectRequests.update(session, { set: { answer: addresses } }, { ifRev: request.rev })
  // A retry repeats its addresses.
  else if (answer.join() !== addresses.join()) yield* warnOfCopy(name)
}, handleDatabaseErrors)

/** For each node, the peers that it has warned of. */
const warnedPeers = new WeakMap<Directory["Service"], Set<string>>()

/** Logs, once, that two devices have answered for one peer (PE17). */
const warnOfCopy = Effect.fnUntraced(function* (name: string) {
  const directory = yield* Directory
  const warned = warnedPeers.get(directory) ?? new Set()
  if (warned.has(name)) return
  warnedPeers.set(directory, warned.add(name))
  yield* Effect.logWarning(
    `two devices answer with the identity of the peer ${name}, so calls and views may reach the wrong one: its folder was copied. Stop one, and enrol it under another name; if the copy is not yours, run "distri refuse client/${name}"`
  )
})

/**
 * Picks the node that forwards frames if the peers cannot dial each other. Avoids the leader, because
 * relaying would take time from its work on the log, and avoids `failedRelay` even more.
 */
const chooseRelay = Effect.fnUntraced(function* (failedRelay: Address.Address | undefined) {
  const nodeViews = yield* SubscriptionRef.get((yield* NodeTable).nodes)
  const rankOf = ({ info }: NodeView) =>
    info.address === failedRelay ? 2 : info.role === "leader" ? 1 : 0
  const best = (yield* Random.shuffle(nodeViews.values()))
    .filter(({ info, status }) => status === "up" && info.state === "ready")
    .filter(({ info }) => offers(info, ConnectPeer))
    .toSorted((one, other) => rankOf(one) - rankOf(other))
    .map(({ info }) => info.address)
    .find(Address.is)
  if (best === undefined) return yield* redirect("it knows no node that can relay")
  return best
})
