/** Watches the marks of all clients: each comes once, and those of one client in their order. */
import { type ChangeEvent, Client, type Collection, type ResumeToken } from "@distri/core"
import { DateTime, Effect, Stream } from "effect"
import { type Failure, wrong } from "./load.ts"
import { Marks } from "./services.ts"

/** An event is a call whose time is that from the write to the watcher. */
type Tell = (ms: number, failure?: string) => void

/** Watches until the scope closes. */
export const make = Effect.fnUntraced(function* (tell: Tell, timeoutMs: number) {
  const marks = (yield* Client).collection(Marks)
  const last = new Map<string, number>()
  let seen = 0
  let token: ResumeToken | undefined

  const take = (event: ChangeEvent<Collection.Type<typeof Marks>>) => {
    if (event.kind !== "initial") token = event.token
    if (event.kind === "ready") return
    const document = event.kind === "initial" ? event.document : event.after
    if (document === undefined) return tell(0, `${event.id} is gone, and no client deleted it`)
    const { at, client, number } = document
    const before = last.get(client) ?? -1
    last.set(client, number)
    seen += 1
    // The documents that are there at the start come in the order of their ids.
    if (event.kind === "initial") return tell(0)
    const ms = DateTime.toEpochMillis(DateTime.nowUnsafe()) - DateTime.toEpochMillis(at)
    tell(ms, number > before ? undefined : `${event.id} came after number ${before}`)
  }
  const follow = Effect.suspend(() =>
    Stream.runForEach(marks.watch({ from: token ?? "start" }), (event) =>
      Effect.sync(() => take(event))
    )
  )
  // A watch ends only by failing, which an upgrade must not cause.
  const resumed = Effect.matchEffect(follow, {
    onSuccess: () => Effect.void,
    onFailure: ({ _tag, message }: Failure) => {
      tell(0, `the watch ended: ${_tag}: ${message}`)
      return Effect.sleep("500 millis")
    }
  })
  yield* Effect.forkScoped(Effect.forever(resumed))

  return {
    /** Fails unless the watcher has seen every stored document. Writes must be paused. */
    isComplete: Effect.gen(function* () {
      const stored = yield* marks.count({}, { timeout: timeoutMs })
      yield* Effect.repeat(Effect.sleep("20 millis"), { while: () => seen < stored }).pipe(
        Effect.timeoutOption(timeoutMs)
      )
      if (seen !== stored) yield* wrong(`${stored} documents are stored, and ${seen} were seen`)
    })
  }
})
