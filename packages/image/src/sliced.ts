/**
 * Runs CPU-heavy work in slices, so that it does not block the event loop.
 *
 * The work is a generator that yields about every millisecond. Between two slices other fibers,
 * sockets and timers get their turn, and an interruption takes effect.
 */
import * as Effect from "effect/Effect"

/** The most bytes that a slice copies or sums up. */
export const sliceBytes = 1 << 18
/** The most rows or chunks that a slice handles. Each costs time, however short it is. */
export const sliceItems = 2048

export const run: <A>(work: Generator<void, A>) => Effect.Effect<A> = Effect.fnUntraced(function* <
  A
>(work: Generator<void, A>) {
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
    yield* Effect.yieldNow
  }
})

/** Copies `source` to `offset` of `target`. Does not yield for a source that fits in one slice. */
export function* copy(
  source: Uint8Array,
  target: Uint8Array,
  offset: number
): Generator<void, void> {
  for (let from = 0; from < source.length; from += sliceBytes) {
    if (from > 0) yield
    target.set(source.subarray(from, from + sliceBytes), offset + from)
  }
}

/** Joins the parts in a new buffer. */
export function* concat(...parts: ReadonlyArray<Uint8Array>): Generator<void, Uint8Array> {
  const joined = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let offset = 0
  for (const part of parts) {
    yield* copy(part, joined, offset)
    offset += part.length
  }
  return joined
}

/** Runs all slices at once, which blocks the event loop. For short work only. */
export const runSync = <A>(work: Generator<void, A>): A => {
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}
