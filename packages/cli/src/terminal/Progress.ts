/** Shows progress on stderr. Redraws one line on a terminal, and otherwise prints a line every 5 s. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { JsonFlag, formatNumber, formatBytes } from "./Output.ts"
import { StandardStreams } from "./Program.ts"

const clearLine = "\r\u001B[K"

/**
 * Returns a function that shows a line, or drops it if the next update is not due yet. Closing the scope
 * removes the line from the terminal.
 */
export const line = Effect.gen(function* () {
  const { stderr } = yield* StandardStreams
  const json = yield* JsonFlag
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const intervalMs = stderr.isTTY ? 100 : 5000
  let dueMs = stderr.isTTY ? 0 : nowMs() + intervalMs
  yield* Effect.addFinalizer(() => Effect.sync(() => stderr.isTTY && stderr.write(clearLine)))
  return (text: string): void => {
    if (nowMs() < dueMs) return
    dueMs = nowMs() + intervalMs
    stderr.write(
      stderr.isTTY ? clearLine + text : `${json ? JSON.stringify({ progress: text }) : text}\n`
    )
  }
})

/** Returns a function that adds to the amount done and shows the sum, as in "action: 5 of 20 (25 %)". */
export const counter = (action: string, total: number | undefined, format = formatNumber) =>
  Effect.map(line, (show) => {
    let done = 0
    return (amount: number) =>
      Effect.sync(() => {
        done += amount
        const ofTotal = total ? ` of ${format(total)} (${Math.floor((100 * done) / total)} %)` : ""
        show(`${action}: ${format(done)}${ofTotal}`)
      })
  })

/** Shows how many bytes the stream has emitted. */
export const ofBytes = <E, R>(
  bytes: Stream.Stream<Uint8Array, E, R>,
  action: string,
  total?: number
) =>
  Stream.unwrap(
    Effect.map(counter(action, total, formatBytes), (add) =>
      Stream.tap(bytes, ({ length }) => add(length))
    )
  )

/** Shows how many items the stream has emitted. */
export const ofItems = <A, E, R>(items: Stream.Stream<A, E, R>, action: string, total?: number) =>
  Stream.unwrap(
    Effect.map(counter(action, total), (add) =>
      Stream.mapArrayEffect(items, (batch) => Effect.as(add(batch.length), batch))
    )
  )
