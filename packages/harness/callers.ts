/** Test callers of every kind, each with its authenticated identity and its handshake. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Client } from "../core/src/Client.ts"
import { NodeId } from "../rpc/src/wire/UpdateInfo.ts"
import { PeerId } from "../rpc/src/transport/PeerId.ts"
import * as ClientConnection from "../rpc/src/wire/ClientConnection.ts"
import * as MemoryTransport from "../rpc/src/transport/MemoryTransport.ts"
import type { Proof } from "../rpc/src/transport/Proof.ts"
import { address } from "./cloud.ts"

export interface Kind {
  readonly proof: Proof
  /** The node that its hello names. */
  readonly node?: NodeId
}

/** The holder of a client key that was made for `name`. */
export const keyOf = (name: string): Proof => ({
  _tag: "Client",
  id: PeerId.make(name.padEnd(43, "_")),
  name
})

export const local: Proof = { _tag: "Local" }
export const nothing: Proof = { _tag: "Nothing" }
export const cloudKey: Proof = { _tag: "Node" }
export const other = NodeId.make("127.0.0.1:7499")

/** A connection to the node at `port`, which is closed with the scope. */
export const connect = ({ node, proof }: Kind, port = 7401) =>
  ClientConnection.open(address(port), node === undefined ? {} : { node }, () => Effect.void).pipe(
    Effect.provide(MemoryTransport.layerAs(proof))
  )

export interface Question {
  readonly service: string
  readonly data?: unknown
  readonly params?: ReadonlyArray<string>
}

const send = (
  connection: ClientConnection.ClientConnection,
  { data, params = [], service }: Question
) =>
  ClientConnection.sendRequest(connection, {
    target: { service, mode: "bytes", params },
    body: data === undefined ? new Uint8Array() : new TextEncoder().encode(JSON.stringify(data)),
    remainingMs: 10_000
  })

/** The outcome of a call: `answered`, or the tag of the rejection. */
export const ask = (connection: ClientConnection.ClientConnection, question: Question) =>
  send(connection, question).pipe(
    Effect.map(({ head }) => head.refusal?._tag ?? "answered"),
    Effect.catchTag("RequestLost", ({ _tag }) => Effect.succeed(_tag))
  )

/** The text of its answer. */
export const read = (connection: ClientConnection.ClientConnection, question: Question) =>
  Effect.map(send(connection, question), ({ body, head }) =>
    head.refusal === undefined ? new TextDecoder().decode(body) : JSON.stringify(head.refusal)
  )

/** The same on a connection of its own, which may be refused. */
export const asked = (kind: Kind, question: Question, port?: number) =>
  connect(kind, port).pipe(
    Effect.flatMap((connection) => ask(connection, question)),
    Effect.catch(({ _tag }) => Effect.succeed(_tag)),
    Effect.scoped
  )

export const clientAs = (proof: Proof, ports: ReadonlyArray<number> = [7401], warm = 1) =>
  Effect.map(
    Layer.build(
      Client.layer({ seeds: ports.map(address), warm }).pipe(
        Layer.provide(MemoryTransport.layerAs(proof))
      )
    ),
    Context.get(Client)
  )
