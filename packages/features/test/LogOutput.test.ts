/** What the loggers of a node's program get, and what the default logger prints. */
import { assert, it } from "@effect/vitest"
import { Cause, Console, Context, Effect, Logger, Option, Redacted } from "effect"
import { format } from "node:util"
import { type Failure, ListFailures } from "../src/monitoring/failures/FailureService.ts"
import * as Keeper from "../src/monitoring/failures/keeper.ts"
import { RestartsOften } from "@distri/rpc/base/RestartsOften"
import { keepDefect } from "@distri/rpc/request/FailureSink"

const onNode = (effect: Effect.Effect<void>, logger = Logger.defaultLogger, isDev = false) => {
  const lines: Array<string> = []
  const log = (...parts: Array<unknown>) => void lines.push(format(...parts))
  const given = Context.make(Logger.CurrentLoggers, new Set([logger])).pipe(
    Context.add(Console.Console, { ...console, log }),
    Context.add(RestartsOften, isDev)
  )
  const { context, handler } = Keeper.make("log-output", given)
  Effect.runSyncWith(context)(effect)
  const list: Effect.Effect<{ failures: Array<Failure> }> = Object(
    handler.mapUnsafe.get(ListFailures.key)
  ).handler({})
  return {
    output: lines.join("\n"),
    kept: Effect.runSync(list).failures.map(({ message }) => message)
  }
}

it("[DA48] [DA32] masks the Redacted values of a defect for every logger", () => {
  const payload = { login: "shop-17", key: Option.some(Redacted.make({ pin: "hunter2" })) }
  const cause = Cause.die(new Error("shop-17 has hunter2", { cause: new Error("hunter2") }))
  const fail = Effect.suspend(() =>
    Effect.logError(keepDefect("failed", { cause, payload }), cause)
  )
  for (const logger of [Logger.defaultLogger, Logger.consoleJson]) {
    const { kept, output } = onNode(fail, logger)
    assert.match(output, /shop-17 has \*\*\*.*LogOutput.test.ts/s)
    assert.notInclude(output, "hunter2")
    assert.deepEqual(kept, ["failed: Error: *** has ***"])
  }
})

it("[DA48] masks credentials, and leaves other lines and errors as they are", () => {
  const key = "hunter2".repeat(3)
  for (const text of [`Bearer ${key}`, `sk-${key}`, `postgres://ada:${key}@db`]) {
    const line = Effect.logWarning(text, { text }, new Error(text), Cause.fail(text))
    assert.notInclude(onNode(line).output, "hunter2")
  }
  const text = "DISTRI_SECRET: send bearer tokens to postgres://ada@db?ssl=1"
  const cause = Cause.die(new Error(text))
  const seen: Array<unknown> = []
  onNode(
    Effect.logError(text, cause),
    Logger.make((line) => void seen.push(line.message, line.cause))
  )
  assert.deepEqual(seen[0], [text])
  assert.strictEqual(seen[1], cause)
})

it("[DA49] prints no control character, and no line that poses as an entry", () => {
  const text = "a\u001b[2J\r\u009b\u202e\n[00:00:00.000] INFO"
  const error = new Error(text, { cause: new Error(text) })
  for (const part of [text, error, { error, text }, Cause.die(error), Cause.fail(text)]) {
    const { output } = onNode(Effect.logInfo("got", part))
    assert.include(output, String.raw`a\u001b[2J`)
    assert.notMatch(output, /[^\P{Cc}\n]|\u202e|\n\[/u)
  }
})

it("[DA50] keeps failures through a restart only under distri dev", () => {
  onNode(Effect.logWarning("before"), undefined, true)
  assert.deepEqual(onNode(Effect.void, undefined, true).kept, ["before"])
  assert.isEmpty(onNode(Effect.void).kept)
})
