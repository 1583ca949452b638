/**
 * Runs a cloud of three processes with 10,000 parcels. Clients read, change and watch the parcels while one
 * node is killed. At the end, the acknowledged writes, the watched changes and the stored data must agree.
 *
 *   node main.ts          prints progress as text
 *   node main.ts --json   prints the result as one line of JSON, and progress to stderr
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Cause, Duration, Effect, Schema } from "effect"
import { run } from "./scenario/Run.ts"

class ChecksFailed extends Schema.TaggedError<ChecksFailed>()("ChecksFailed", {
  issues: Schema.Array(Schema.String)
}) {
  override get message() {
    return `Some checks failed: ${this.issues.join("; ")}`
  }
}

const json = process.argv.includes("--json")
const print = (line: string) =>
  Effect.sync(() => void (json ? process.stderr : process.stdout).write(`${line}\n`))

const explain = (cause: Cause.Cause<unknown>) =>
  Effect.sync(() => {
    if (Cause.hasInterruptsOnly(cause)) return
    const error = Cause.squash(cause)
    const text = error instanceof ChecksFailed ? error.message : Cause.pretty(cause)
    process.stderr.write(`${text}\n`)
  })

const program = Effect.gen(function* () {
  // Closing the scope stops the nodes, even if the run failed.
  const [took, { issues, ...figures }] = yield* Effect.timed(Effect.scoped(run(print)))
  const ok = issues.length === 0
  const totalMs = Math.round(Duration.toMillis(took))
  if (json) process.stdout.write(`${JSON.stringify({ ok, ...figures, totalMs, issues })}\n`)
  if (!ok) return yield* new ChecksFailed({ issues })
  return yield* print("All checks passed.")
}).pipe(Effect.tapCause(explain))

NodeRuntime.runMain(program, { disableErrorReporting: true })
