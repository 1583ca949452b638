/**
 * Sees to it that of two processes with one name only one takes part in the cloud.
 *
 * On each connection a node says first which process it is. A node that hears a second one of a name, while
 * the first is there, closes its connection and tells it of the first. The second asks there, and ends if
 * that answers: its name is taken.
 *
 * **Gotchas**: a process that was lost with its machine counts as there until it was silent for 10 s.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as ClientConnection from "../rpc/ClientConnection.ts"
import { encodeNode, MalformedFrame } from "../rpc/Wire.ts"
import * as Address from "../transport/Address.ts"
import { type ConnectionLost, Transport } from "../transport/Transport.ts"
import { NodeTable } from "./NodeTable.ts"
import * as Rule from "./pure/Names.ts"
import type { NodeId, UpdateInfo } from "../rpc/UpdateInfo.ts"
import type { InboundConnection } from "../rpc/ServerConnection.ts"

/**
 * Another process has the name of this node: it answers at `address`.
 *
 * @category errors
 * @since 0.1.0
 */
export class NameTaken extends Schema.TaggedError<NameTaken>()("NameTaken", {
  name: Schema.String,
  address: Schema.String
}) {
  override get message() {
    return `the node at ${this.address} has the name "${this.name}", too; stop one of the two, or give this one a name, and a folder (data), of its own`
  }
}

/**
 * A node of the first release is there. It takes names for addresses, and ends when it dials one that is none.
 *
 * @category errors
 * @since 0.1.0
 */
export class NamesNotKnown extends Schema.TaggedError<NamesNotKnown>()("NamesNotKnown", {
  name: Schema.String,
  address: Schema.String
}) {
  override get message() {
    return `the node at ${this.address} is of a release that knows no names, and would not find "${this.name}"; start this one without a name, at the address that it had, until all nodes are upgraded`
  }
}

/**
 * @category services
 * @since 0.1.0
 */
export class Names extends Context.Service<
  Names,
  {
    /** What this node says first on each connection. */
    readonly self: UpdateInfo
    /** A node reports itself on `way`. Fails where its name is another process's. */
    readonly use: (
      way: InboundConnection,
      report: UpdateInfo
    ) => Effect.Effect<void, MalformedFrame | ConnectionLost>
    readonly end: (way: InboundConnection) => void
    /** Why this node has nothing to do with the process of `report`, if so. */
    readonly refuses: (report: UpdateInfo) => string | undefined
    /** The node `from` says that the name of this one is used by the process of `report`. */
    readonly heardOfSelf: (report: UpdateInfo, from: NodeId) => Effect.Effect<void>
    /** Fails once another process has shown that it has the name of this one. */
    readonly taken: Effect.Effect<never, NameTaken>
    /** Fails once a node was met that cannot find this one. */
    readonly notKnown: Effect.Effect<never, NamesNotKnown>
  }
>()("@distri/core/nodes/Names") {
  static readonly layer = (options: Options): Layer.Layer<Names, never, NodeTable | Transport> =>
    Layer.effect(Names, make(options))
}

interface Options {
  readonly cluster: string
  readonly self: UpdateInfo
}

const make = Effect.fnUntraced(function* (options: Options) {
  const { self } = options
  const { nodes } = yield* NodeTable
  /** This node as it is now. */
  const own = () => SubscriptionRef.getUnsafe(nodes).get(self.node)?.info ?? self
  const { holderOf, ...uses } = yield* makeUses(self, own)
  const notKnown = yield* Deferred.make<never, NamesNotKnown>()

  const refuses = (report: UpdateInfo) => {
    const { address, node, protocol } = report
    if (self.node !== self.address && protocol.max === 1) {
      const error = new NamesNotKnown({ name: self.node, address })
      Deferred.doneUnsafe(notKnown, Effect.fail(error))
      return error.message
    }
    // Its own name a node has in any case, or another one ends.
    const holder = node === self.node ? undefined : holderOf(report)
    return holder === undefined ? undefined : hasNameToo(holder)
  }

  return Names.of({
    self,
    refuses,
    notKnown: Deferred.await(notKnown),
    ...uses,
    ...(yield* makeSelf(options, own))
  })
})

/** Which process has which name, as far as this node is connected to them. */
const makeUses = Effect.fnUntraced(function* (self: UpdateInfo, own: () => UpdateInfo) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const uses = new Map<
    NodeId,
    { readonly report: UpdateInfo; readonly ways: Set<InboundConnection> }
  >()

  /** The process that has the name of `report`, if it is another one and there. */
  const holderOf = (report: UpdateInfo): UpdateInfo | undefined => {
    if (report.node === self.node) return Rule.isSame(report, self) ? undefined : own()
    const use = uses.get(report.node)
    if (use === undefined || Rule.isSame(report, use.report)) return undefined
    if (Rule.isNextLife(report, use.report)) return undefined
    const heardMs = Math.max(...Array.from(use.ways, (way) => way.heardMs()))
    return nowMs() - heardMs < Rule.silentAfterMs ? use.report : undefined
  }

  const use: Names["Service"]["use"] = (way, report) =>
    Effect.suspend(() => {
      const holder = holderOf(report)
      if (holder !== undefined) {
        const { body, head } = encodeNode(holder, 0)
        const refusal = new MalformedFrame({ issue: hasNameToo(holder) })
        return Effect.andThen(way.connection.send(head, body), refusal)
      }
      const known = uses.get(report.node)
      if (known !== undefined && Rule.isSame(report, known.report)) {
        known.ways.add(way)
        return Effect.void
      }
      uses.set(report.node, { report, ways: new Set([way]) })
      // Should the silent one speak again, it has to begin anew. A polite end would wait for it, and hold up
      // the one that is there.
      const closing = Array.from(known?.ways ?? [], ({ connection: { close, cut = close } }) => cut)
      return Effect.all(closing, { concurrency: "unbounded", discard: true })
    })

  const end = (way: InboundConnection) => {
    for (const [node, { ways }] of uses) if (ways.delete(way) && ways.size === 0) uses.delete(node)
  }

  return { use, end, holderOf }
})

const hasNameToo = ({ address }: UpdateInfo) => `the node at ${address} has its name, too`

/** Whether another process has the name of this one. What others say may be of an earlier life of this node. */
const makeSelf = Effect.fnUntraced(function* ({ cluster, self }: Options, own: () => UpdateInfo) {
  const transport = yield* Transport
  const scope = yield* Effect.scope
  const taken = yield* Deferred.make<never, NameTaken>()
  const asked = new Set<string>()

  const answered = (report: UpdateInfo): Effect.Effect<void> => {
    const { address, node } = report
    return !Rule.isSame(report, self) && Rule.mustEnd(own(), report)
      ? Effect.asVoid(Deferred.fail(taken, new NameTaken({ name: node, address })))
      : Effect.void
  }

  const ask = (address: Address.Address) =>
    ClientConnection.open(address, { cluster, node: self.node }, (report, _, from) =>
      from === self.node && report.node === from ? answered(report) : Effect.void
    ).pipe(
      Effect.andThen(Effect.sleep("3 seconds")),
      Effect.scoped,
      Effect.ignore,
      Effect.ensuring(Effect.sync(() => asked.delete(address))),
      Effect.provideService(Transport, transport)
    )

  const heardOfSelf: Names["Service"]["heardOfSelf"] = (report, from) =>
    Effect.suspend(() => {
      if (from === report.node) return answered(report)
      const { address } = report
      if (address === self.address || asked.has(address) || !Address.is(address)) return Effect.void
      asked.add(address)
      return Effect.asVoid(Effect.forkIn(ask(address), scope))
    })

  return { heardOfSelf, taken: Deferred.await(taken) }
})
