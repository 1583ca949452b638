"use client"
/** The hook that puts a page into a room. */
import { joinRoom, nextState, type Others, type SetState } from "@distri/core/client/joinRoom"
import type * as Presence from "@distri/functions/Presence"
import { definitionOf } from "@distri/functions/protocol/PresenceService"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import type * as Result from "effect/Result"
import { useMemo, useSyncExternalStore } from "react"
import { useStore } from "./context.ts"
import { whileListened } from "./session.ts"
import { keyOf, type Store } from "./Store.ts"
import { skip } from "./Live.ts"

type Shown = Others<Presence.Any> | undefined

/** The entry of a page in one room. */
interface Seat {
  shown?: Shown
  setState: (state: unknown) => void
  readonly listen: (listener: () => void) => () => void
}

const seatsByStore = /* @__PURE__ */ new WeakMap<Store, Map<string, Seat>>()
const nobody: ReadonlyArray<never> = []

/**
 * Keeps the page in `room` while the component is mounted. Returns the other entries, the function that sets this
 * page's state, and the error that keeps it out, if any. Each room begins with `initial`. Components in the same room
 * share one entry.
 *
 * @category hooks
 */
export const usePresence = <P extends Presence.Any>(
  presence: P,
  room: Presence.RoomOf<P> | typeof skip,
  initial: Presence.EntryOf<P>["state"]
): readonly [
  others: ReadonlyArray<Presence.EntryOf<P>>,
  setState: SetState<Presence.EntryOf<P>["state"]>,
  error: Result.Result.Failure<Others<P>> | undefined
] => {
  const store = useStore("usePresence")
  const { guard } = definitionOf(presence) ?? {}
  if (guard === undefined)
    throw new TypeError("usePresence takes a class of Presence.make, a room, and a first state")
  const key = room === skip ? "" : keyOf(guard as never, room)
  const { read, setState, subscribe } = useMemo(() => {
    const seats = seatsByStore.get(store) ?? seatsByStore.set(store, new Map()).get(store)!
    // The effect of a child may set it before this component subscribes.
    let state: unknown = initial
    return {
      read: () => seats.get(key)?.shown,
      setState: (next: unknown) => {
        if (seats.has(key)) seats.get(key)!.setState(next)
        else state = nextState(state, next)
      },
      subscribe: (listener: () => void) => {
        if (room === skip) return constVoid
        const forget = () => seats.delete(key)
        if (!seats.has(key)) seats.set(key, makeSeat(store, presence, room, state, forget))
        return seats.get(key)!.listen(listener)
      }
    }
    // The key stands for the presence and the room.
  }, [store, key])
  const shown = useSyncExternalStore<Shown>(subscribe, read, () => undefined)
  return [shown?._tag === "Success" ? shown.success : nobody, setState, errorOf(shown)]
}

const errorOf = (shown: Shown) => (shown?._tag === "Failure" ? shown.failure : undefined)

const makeSeat = (
  store: Store,
  presence: Presence.Any,
  room: unknown,
  state: unknown,
  forget: () => void
): Seat => {
  const listeners = new Set<() => void>()
  const show = (shown: Shown) => {
    const error = errorOf(shown)
    if (error !== undefined) {
      if (error.message === errorOf(seat.shown)?.message) return
      store.onError?.(error)
      // Few pages show this error, and an empty room looks right.
      Effect.runFork(Effect.logWarning(`usePresence(${presence._tag}): ${error.message}`))
    }
    seat.shown = shown
    for (const listener of listeners) listener()
  }
  const listen = whileListened(listeners, () => {
    const leave = store.run((client) =>
      Effect.flatMap(joinRoom(client, presence, room, state, show), (setState) => {
        seat.setState = setState
        setState(state)
        return Effect.never
      })
    )
    return () => (forget(), leave())
  })
  const seat: Seat = { listen, setState: (next) => (state = nextState(state, next)) }
  return seat
}
