/**
 * Connects to the addresses of a book: once for all who ask meanwhile, and until the node leaves.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { Names } from "../Names.ts"
import { NodeTable } from "../NodeTable.ts"
import type { NodeId, UpdateInfo } from "../../rpc/UpdateInfo.ts"
import type { Hello } from "../../rpc/Handshake.ts"
import { DialFailed, Transport } from "../../transport/Transport.ts"
import * as ClientConnection from "../../rpc/ClientConnection.ts"
import { CurrentRefusedNames, nodeName } from "../../rpc/RefusedNames.ts"
import { type AddressBook, type Entry, pausing } from "./addressBook.ts"

/** How long a new connection may keep silent about its node before it counts as useless. */
const greetingMax = "5 seconds"
/** A connection that breaks sooner does not shorten the pause before the next one. */
const provenAfter = "5 seconds"

const mismatches: ReadonlySet<string> = new Set([
  "VersionMismatch",
  "FrameTooLarge",
  "HelloRefused"
])

/** There is another cloud, another key, another release or another kind of server. */
const isOfNoUse = (why: ClientConnection.OpenError): boolean =>
  why._tag === "DialFailed" ? why.isMismatch === true : mismatches.has(why._tag)

export const make = Effect.fnUntraced(function* (
  hello: Pick<Hello, "cluster" | "node">,
  book: AddressBook,
  nowMs: () => number
) {
  const open = yield* makeOpen(hello, book, nowMs)
  const { told } = yield* CurrentRefusedNames
  const isOwnName = (why: ClientConnection.OpenError) =>
    why._tag === "HelloRefused" && hello.node !== undefined && why.name === nodeName(hello.node)
  const scope = yield* Effect.scope

  const start = (
    entry: Entry,
    dialing: Deferred.Deferred<ClientConnection.ClientConnection, ClientConnection.OpenError>
  ) =>
    open(entry).pipe(
      Effect.tapError((why) =>
        Effect.suspend(() => {
          const isNews = entry.why === undefined || !isOfNoUse(entry.why)
          book.failed(entry, why, nowMs())
          if (isOwnName(why)) told.openUnsafe()
          // A client hears it from its calls.
          return isNews && hello.node !== undefined && isOfNoUse(why)
            ? Effect.logWarning(`this node gets nothing from ${entry.address}: ${why.message}`)
            : Effect.void
        })
      ),
      Effect.onExit((exit) =>
        Effect.sync(() => {
          entry.dialing = undefined
          Deferred.doneUnsafe(dialing, exit)
        })
      )
    )

  return (
    entry: Entry
  ): Effect.Effect<ClientConnection.ClientConnection, ClientConnection.OpenError> =>
    Effect.suspend(() => {
      if (entry.link !== undefined) return Effect.succeed(entry.link)
      if (entry.dialing !== undefined) return Deferred.await(entry.dialing)
      const why = pausing(entry, nowMs())
      if (why !== undefined) return Effect.fail(why)
      const dialing = Deferred.makeUnsafe<
        ClientConnection.ClientConnection,
        ClientConnection.OpenError
      >()
      entry.dialing = dialing
      // Forked: a caller that gives up must not end the dial for the others.
      return Effect.andThen(Effect.forkIn(start(entry, dialing), scope), Deferred.await(dialing))
    })
})

/** The ways in which a connection ends. */
const makeEnds = Effect.fnUntraced(function* (book: AddressBook, nowMs: () => number) {
  const table = yield* NodeTable
  const scope = yield* Effect.scope

  const lost = (entry: Entry, link: ClientConnection.ClientConnection, child: Scope.Closeable) =>
    Effect.suspend(() => {
      const wasOpen = entry.link === link
      book.disconnected(entry, link, nowMs())
      const { address } = entry
      const why = new DialFailed({ address, reason: "the connection broke a moment ago" })
      if (wasOpen) book.failed(entry, why, nowMs())
      return Effect.andThen(table.broke(link.node), Scope.close(child, Exit.void))
    })

  /**
   * The node is leaving: it gets nothing more from here, and once it has answered what it had, the
   * connection is closed from this side. So no request meets a closing connection.
   */
  const leave = (entry: Entry, link: ClientConnection.ClientConnection, child: Scope.Closeable) =>
    Effect.suspend(() => {
      if (entry.link !== link) return Effect.void
      const { address } = entry
      book.failed(entry, new DialFailed({ address, reason: "the node is shutting down" }), nowMs())
      return release(entry, link, child)
    })

  const release = (entry: Entry, link: ClientConnection.ClientConnection, child: Scope.Closeable) =>
    Effect.suspend(() => {
      book.disconnected(entry, link, nowMs())
      const close = Effect.andThen(link.settled, Scope.close(child, Exit.void))
      return Effect.asVoid(Effect.forkIn(close, scope))
    })

  return { leave, lost, release }
})

const makeOpen = Effect.fnUntraced(function* (
  hello: Pick<Hello, "cluster" | "node">,
  book: AddressBook,
  nowMs: () => number
) {
  const table = yield* NodeTable
  /** Only of nodes. */
  const names = Option.getOrUndefined(yield* Effect.serviceOption(Names))
  const transport = yield* Transport
  const refusedNames = yield* CurrentRefusedNames
  const scope = yield* Effect.scope
  const { leave, lost, release } = yield* makeEnds(book, nowMs)

  return Effect.fnUntraced(function* (entry: Entry) {
    const child = yield* Scope.fork(scope)
    const greeted = yield* Deferred.make<void>()
    let link: ClientConnection.ClientConnection | undefined
    let leaving = false
    let refused: DialFailed | undefined
    const drop = Effect.suspend(() => {
      leaving = true
      return link === undefined ? Effect.void : leave(entry, link, child)
    })
    const onNode = Effect.fnUntraced(function* (info: UpdateInfo, ageMs: number, from: NodeId) {
      const why = names?.refuses(info)
      if (why !== undefined && info.node === from) {
        refused = new DialFailed({ address: entry.address, reason: why })
        yield* drop
      }
      yield* Deferred.succeed(greeted, undefined)
      if (why !== undefined) return
      // A node knows itself better than the others do.
      if (info.node === hello.node) return yield* names?.heardOfSelf(info, from) ?? Effect.void
      yield* table.report(info, ageMs)
      // Nodes need each other to the end: a log goes on with who is leaving until it has left.
      if (hello.node !== undefined) return
      // The node speaks of itself first of all.
      if (info.node !== from || info.state !== "draining") return
      yield* drop
    })
    link = yield* ClientConnection.open(entry.address, hello, onNode, table.heard).pipe(
      // Before its first report nothing can be placed on the node.
      Effect.tap(() => Effect.timeoutOption(Deferred.await(greeted), greetingMax)),
      Scope.provide(child),
      Effect.provideService(Transport, transport),
      Effect.provideService(CurrentRefusedNames, refusedNames),
      Effect.onError(() => Scope.close(child, Exit.void))
    )
    if (refused !== undefined) return yield* Effect.andThen(Scope.close(child, Exit.void), refused)
    // First of all it hears which process this is.
    if (names !== undefined) yield* Effect.ignore(link.tell(names.self))
    book.connected(entry, link)
    yield* Effect.forkIn(Effect.delay(proven(entry, link), provenAfter), scope)
    const watching = yield* Effect.forkIn(
      Effect.andThen(link.lost, lost(entry, link, child)),
      scope
    )
    entry.release = Effect.andThen(Fiber.interrupt(watching), release(entry, link, child))
    if (leaving) yield* leave(entry, link, child)
    return link
  })
})

const proven = (entry: Entry, link: ClientConnection.ClientConnection) =>
  Effect.sync(() => {
    if (entry.link === link) entry.failures = 0
  })
