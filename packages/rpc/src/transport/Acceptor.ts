/**
 * Runs a handler for each accepted socket. The listeners of all transports share this code.
 *
 * The acceptor enforces `TransportLimits.ConnectionsMax`. At the limit, a new connection evicts the oldest
 * one that has neither authenticated nor sent a frame. Otherwise any program that reaches the port could lock
 * all others out with idle connections.
 *
 * When the scope closes, all handlers are interrupted concurrently, so a connection that is slow to close
 * does not delay the others.
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import type * as Scope from "effect/Scope"
import type { ByteSocket } from "./ByteSocket.ts"
import * as FramedSocket from "./FramedSocket.ts"
import { type Connection, cut } from "./Transport.ts"
import type { TransportLimits } from "./TransportLimits.ts"

/** Acquires an accepted socket, which closes with the scope. */
type OpenSocket = Effect.Effect<ByteSocket, unknown, Scope.Scope>

/** @category models */
export interface Acceptor {
  /**
   * Wraps the socket in a `Connection` and forks `handler`. Closes the socket when the handler exits, or at
   * once if there is no room for it or the acceptor's scope is closing. `remote` is the other end's address.
   */
  readonly accept: <E, R>(
    open: OpenSocket,
    remote: string,
    handler: (connection: Connection) => Effect.Effect<void, E, R>
  ) => Effect.Effect<void, never, R>

  /** Interrupts all handlers and waits until their connections are closed. */
  readonly closeAll: Effect.Effect<void>
}

/** One connection that counts against the limit. */
interface Slot {
  /** Absent until the fiber that serves the socket has started. */
  fiber?: Fiber.Fiber<unknown, unknown>
  /** Absent until the socket is open. */
  connection?: Connection
}

/** @category constructors */
export const make = Effect.fnUntraced(function* (
  limits: TransportLimits
): Effect.fn.Return<Acceptor, never, Scope.Scope> {
  const handlers = yield* FiberSet.make()
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const slots = new Set<Slot>()
  /** The slots whose connections have neither authenticated nor sent a frame, oldest first. */
  const evictable = new Set<Slot>()
  let isClosing = false
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosing = true
    })
  )

  const freeSlot = (slot: Slot) => {
    slots.delete(slot)
    evictable.delete(slot)
  }
  const tryMakeRoom = () => {
    if (slots.size < limits.connectionsMax) return true
    const [oldest] = evictable
    if (oldest === undefined) return false
    freeSlot(oldest)
    // Abort (`cut`) if possible: a graceful close would wait for the other side.
    if (oldest.connection !== undefined) fork(cut(oldest.connection))
    oldest.fiber?.interruptUnsafe()
    return true
  }

  const accept: Acceptor["accept"] = (open, remote, handler) =>
    Effect.suspend(() => {
      if (isClosing || !tryMakeRoom()) return refuse(open)
      const slot: Slot = {}
      slots.add(slot)
      evictable.add(slot)
      const onFirstFrame = () => void evictable.delete(slot)
      const onConnected = (connection: Connection) => {
        slot.connection = connection
        if (isAuthenticated(connection)) evictable.delete(slot)
        return handler(connection)
      }
      return Effect.withFiber((fiber) => {
        slot.fiber = fiber
        return serve(open, { remote, limits, onFirstFrame }, onConnected)
      }).pipe(
        Effect.ensuring(Effect.sync(() => freeSlot(slot))),
        FiberSet.run(handlers),
        Effect.asVoid
      )
    })

  return { accept, closeAll: FiberSet.clear(handlers) }
})

const isAuthenticated = ({ proof }: Connection) =>
  proof?._tag === "Node" || proof?._tag === "Client"

// Only the handler is interruptible. Opening the socket registers the finalizer that closes it, so an earlier
// interruption would leak the socket.
const serve = <E, R>(
  open: OpenSocket,
  options: Parameters<typeof FramedSocket.make>[1],
  handler: (connection: Connection) => Effect.Effect<void, E, R>
) =>
  Effect.uninterruptibleMask((restore) =>
    FramedSocket.make(open, options).pipe(
      Effect.flatMap((connection) => restore(handler(connection))),
      Effect.scoped,
      Effect.catch((error) => Effect.logDebug("a connection ended with an error", error)),
      Effect.catchDefect((defect) =>
        Effect.logError("a connection handler failed with a defect", defect)
      )
    )
  )

/**
 * Closes an accepted socket without serving it.
 *
 * @category combinators
 */
export const refuse = (open: OpenSocket): Effect.Effect<void> => Effect.ignore(Effect.scoped(open))
