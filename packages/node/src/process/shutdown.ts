/**
 * Supports graceful shutdown: a second Ctrl-C forces an exit, and a closed stdout or stderr does not crash
 * the process.
 */
import * as Effect from "effect/Effect"

/**
 * Signals this close together count as one: runners such as pnpm forward a SIGINT that the terminal has
 * already delivered.
 */
const duplicateWithinMs = 300
/** If the process still runs this long after the first Ctrl-C, it logs a hint. */
const hintAfterMs = 1000
const sigintExitCode = 130

const logHint = Effect.logInfo(
  "this program is shutting down gracefully, which takes a moment; press Ctrl-C once more to end it at once"
)

/**
 * While `program` runs, a second Ctrl-C ends the process at once; the caller must act on the first. Writes to
 * a closed stdout or stderr are ignored, also after `program` has ended.
 */
export const guard = <A, E, R>(program: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(
    Effect.map(Effect.context<never>(), (context) => {
      let firstSignalAtMs: number | undefined
      const onSigint = () => {
        const nowMs = performance.now()
        if (firstSignalAtMs === undefined) {
          firstSignalAtMs = nowMs
          setTimeout(() => Effect.runForkWith(context)(logHint), hintAfterMs).unref()
        } else if (nowMs - firstSignalAtMs > duplicateWithinMs) {
          process.exit(sigintExitCode)
        }
      }
      process.on("SIGINT", onSigint)
      // Under `distri dev`, a process runs one program after another.
      for (const stream of [process.stdout, process.stderr])
        stream.off("error", ignoreBrokenPipe).on("error", ignoreBrokenPipe)
      return onSigint
    }),
    () => program,
    (onSigint) => Effect.sync(() => process.off("SIGINT", onSigint))
  )

/** EPIPE means that the reader has exited, as `head` does after ten lines. The program has not failed. */
const ignoreBrokenPipe = (error: NodeJS.ErrnoException) => {
  if (error.code !== "EPIPE") throw error
}
