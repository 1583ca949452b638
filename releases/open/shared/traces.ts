/**
 * Keeps a list of lines for each subject, such as a run or the key of some jobs. Every step adds a line when it
 * commits, so a step that is lost, repeated or out of order shows.
 */
import { Collection, db, Query } from "distri"
import { Effect, Schema } from "effect"
import * as assert from "node:assert/strict"
import { settled } from "./assertions.ts"
import { call } from "./cloud.ts"

const Lines = Schema.Array(Schema.String)

export class Traces extends Collection.make("traces", {
  document: Schema.Struct({ _id: Schema.String, lines: Lines }),
  open: true
}) {}

export class ReadTrace extends Query.make("ReadTrace", {
  payload: Schema.String,
  success: Lines
}) {}

export const readTrace = ReadTrace.toLayer(function* (subject) {
  const [found] = yield* db(Traces).find({ filter: { _id: subject } })
  return found?.lines ?? []
})

export const trace = (subject: string, line: string) =>
  db(Traces)
    .update(subject, { push: { lines: line } }, { upsert: true })
    .pipe(Effect.orDie, Effect.asVoid)

/** Waits until the trace has at least so many lines, and returns it. */
export const traceOf = Effect.fnUntraced(function* (subject: string, length = 0) {
  const lines = yield* settled(call(ReadTrace, subject), (lines) => lines.length >= length)
  assert.ok(lines.length >= length, `"${subject}" has not reached ${length} lines: ${lines}`)
  return lines
})
