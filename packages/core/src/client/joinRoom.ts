/** Keeps an entry in a room of a presence, and follows the others. Whatever ends its stream, it joins again. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type * as Presence from "@distri/functions/Presence"
import { definitionOf, type Frame, pingMs } from "@distri/functions/protocol/PresenceService"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import type * as Service from "@distri/rpc/service/Service"
import type { StreamError } from "@distri/rpc/calls/CallError"
import type { FullClient } from "./protocol/ClientMembers.ts"

/** The other entries of a room, or why the caller is not in it. @category models */
export type Others<P extends Presence.Any> = Result.Result<
  ReadonlyArray<Presence.EntryOf<P>>,
  Presence.RoomFull | StreamError
>

/** Takes the next state, or a function of the last. @category models */
export type SetState<State> = (next: State | ((last: State) => State)) => void

export const nextState = (last: unknown, next: unknown): unknown =>
  typeof next === "function" ? next(last) : next

const stateMs = 50
const [retryMinMs, retryMaxMs] = [50, 5000]
const options = { timeout: 2 * pingMs }

/**
 * Stays in `room`, as the user of the context, until the scope closes. Returns the function that sets the state, of
 * which the latest is sent at most every 50 ms. After a failure it tries again, at least every 5 s.
 *
 * @category constructors
 */
export const joinRoom = <P extends Presence.Any>(
  client: Pick<FullClient, "stream">,
  presence: P,
  room: Presence.RoomOf<P>,
  initial: Presence.EntryOf<P>["state"],
  onChange: (others: Others<P>) => void
): Effect.Effect<SetState<Presence.EntryOf<P>["state"]>, never, Scope.Scope> =>
  Effect.gen(function* () {
    if (definitionOf(presence) === undefined)
      throw new TypeError("joinRoom takes a client, and then a class of Presence.make")
    const tab = yield* Random.next
    const isDue = Latch.makeUnsafe(false)
    let [state, attempt, failures] = [initial, 0, 0]
    const take = Effect.sync(() => (isDue.closeUnsafe(), state))
    const next = Effect.delay(Effect.andThen(isDue.await, take), stateMs)
    const states = Stream.concat(Stream.fromEffect(take), Stream.fromEffectRepeat(next))
    const show = (others: Others<P>) =>
      Effect.catchDefect(
        Effect.sync(() => onChange(others)),
        (defect) => Effect.logError(`the onChange of a room of ${presence._tag} threw`, defect)
      )

    const stay = Effect.suspend(() => {
      const apply = makeApply(presence)
      const payload = { room, tab, attempt: attempt++, states }
      const frames = client.stream(presence as Service.Any as never, payload as never, options)
      return Stream.runForEachArray(frames as Stream.Stream<Frame, StreamError>, (some) => {
        failures = 0
        if (some.some(({ ping }) => ping)) isDue.openUnsafe()
        const others = apply(some)
        return others ? show(Result.succeed(others)) : Effect.void
      })
    })
    const pause = Effect.flatMap(Random.nextBetween(0.5, 1), (ratio) =>
      Effect.sleep(ratio * Math.min(retryMinMs * 2 ** failures++, retryMaxMs))
    )
    yield* stay.pipe(
      // The others stay on the screen during a change of node.
      Effect.catch((error) =>
        error._tag === "StreamBroken" && failures < 2 ? Effect.void : show(Result.fail(error))
      ),
      Effect.andThen(pause),
      Effect.forever,
      Effect.forkScoped
    )
    return (latest) => {
      state = nextState(state, latest)
      isDue.openUnsafe()
    }
  })

/** For the frames of one stream. The function returns the others at first, and whenever they have changed. */
const makeApply = <P extends Presence.Any>(presence: P) => {
  const { decode } = jsonText(definitionOf(presence)!.entry)
  let others: Map<string, Presence.EntryOf<P>> | undefined
  return (frames: ReadonlyArray<Frame>) => {
    if (others && frames.every(({ changed, left }) => changed.length + left.length === 0))
      return undefined
    others ??= new Map()
    for (const { changed, left } of frames) {
      for (const key of left) others.delete(key)
      for (const { json, key } of changed) {
        // A schema's own transformation may throw.
        const entry = Result.try(() => Result.getOrThrow(decode(json)) as Presence.EntryOf<P>)
        if (Result.isSuccess(entry)) others.set(key, { ...entry.success, key })
        else others.delete(key)
      }
    }
    return Array.from(others.values())
  }
}
