/** How the parts talk to the application: by a client, and through its gateway. */
import { Client, type Service } from "distri"
import { Gateway } from "distri/gateway"
import { Effect, Schedule } from "effect"
import * as assert from "node:assert/strict"
import { isDeepStrictEqual } from "node:util"
import { ReadTrace } from "../app/traces.ts"

/** Generous, since other programs may keep the machine busy. */
const patienceMs = 90_000

export const patiently = { timeout: patienceMs }

export const call = <S extends Service.Any>(service: S, payload: Service.Payload<S>) =>
  Client.use((client) => client.call(service, payload, patiently))

/** Repeats the effect until its result passes the test or the time is up, and returns the last. */
export const settled = <A, E, R>(effect: Effect.Effect<A, E, R>, test: (value: A) => boolean) =>
  Effect.suspend(() => {
    const endMs = performance.now() + patienceMs
    return Effect.repeat(effect, {
      until: (value) => test(value) || performance.now() > endMs,
      schedule: Schedule.spaced("100 millis")
    })
  })

/** Like `assert.deepEqual`, but its message names the subject beside the difference. */
export const same = (subject: string, actual: unknown, expected: unknown) =>
  assert.deepEqual({ [subject]: actual }, { [subject]: expected })

export const becomes = <A, E, R>(subject: string, effect: Effect.Effect<A, E, R>, expected: A) =>
  settled(effect, (value) => isDeepStrictEqual(value, expected)).pipe(
    Effect.map((value) => same(subject, value, expected))
  )

/** Waits until the trace has at least so many lines, and returns it. */
export const traceOf = Effect.fnUntraced(function* (subject: string, length = 0) {
  const lines = yield* settled(call(ReadTrace, subject), (lines) => lines.length >= length)
  assert.ok(lines.length >= length, `"${subject}" has not reached ${length} lines: ${lines}`)
  return lines
})

export type Headers = Readonly<Record<string, string>>

/** Sends a request to the gateway, as a browser on its page would. With a body it is a `POST`. */
export const request = Effect.fnUntraced(function* (
  path: string,
  headers: Headers,
  body?: string | Uint8Array<ArrayBuffer>
) {
  const { url } = yield* Gateway
  const send = Effect.promise(async () => {
    const response = await fetch(url + path, {
      headers: { origin: url, ...headers },
      ...(body !== undefined && { method: "POST", body })
    })
    const bytes = Buffer.from(await response.arrayBuffer())
    return { status: response.status, headers: response.headers, bytes }
  })
  // On a busy machine, a node may refuse a request before it begins.
  return yield* settled(send, ({ status }) => status !== 503)
})

/** Posts JSON, which has to succeed. */
export const post = Effect.fnUntraced(function* (path: string, headers: Headers, body: object) {
  const withType = { ...headers, "content-type": "application/json" }
  const response = yield* request(path, withType, JSON.stringify(body))
  const text = response.bytes.toString()
  assert.ok(response.status < 300, `${path} has answered ${response.status}: ${text}`)
  return { headers: response.headers, json: JSON.parse(text || "null") }
})
