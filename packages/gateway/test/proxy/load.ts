/** The users of `main.ts`. None of them retries a request, and each checks its answers. */
import { Client } from "@distri/core"
import { Effect, Fiber } from "effect"
import assert from "node:assert/strict"
import * as GatewayClient from "../../src/GatewayClient.ts"
import { Double, Notes, token } from "./programs.ts"

export const makeLoad = (api: string) => {
  const seen = { requests: 0, written: [] as Array<string>, failures: [] as Array<string> }
  let sequence = 0

  const send = async (method: string, path: string, body?: unknown, headers = {}) => {
    const response = await fetch(new URL(path, api), {
      method,
      headers: { authorization: `Bearer ${token}`, ...headers },
      body: body === undefined ? null : JSON.stringify(body)
    })
    const text = await response.text()
    seen.requests++
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`)
    return { headers: response.headers, json: JSON.parse(text) }
  }

  /** Adds a note, reads it compressed, and updates it with the `ETag` that nginx has changed. */
  const editNote = Effect.promise(async () => {
    const note = { _id: `http/${sequence++}`, text: "x".repeat(100) }
    const location = (await send("POST", "collections/notes", note)).headers.get("location")!
    seen.written.push(`entered ${note._id}`)
    const { headers, json } = await send("GET", location)
    assert.deepEqual([json, headers.get("content-encoding")], [note, "gzip"])
    await send("PATCH", location, { set: { text: "" } }, { "if-match": headers.get("etag") })
    seen.written.push(`changed ${note._id}`)
  })

  const call = Effect.promise(async () => {
    const number = sequence++
    assert.equal((await send("POST", "call/Double", number)).json, 2 * number)
  })

  const overWebSocket = Effect.gen(function* () {
    const client = yield* Client
    const number = sequence++
    assert.equal(yield* client.call(Double, number), 2 * number)
    const { id } = yield* client.collection(Notes).add({ _id: `socket/${number}`, text: "" })
    seen.written.push(`entered ${id}`)
    seen.requests += 2
  })

  /** Keeps the users busy while `action` runs, and lets them finish their last round. */
  const during = <E, R>(action: Effect.Effect<void, E, R>) =>
    Effect.gen(function* () {
      let isOver = false
      const repeat = (round: Effect.Effect<void, unknown, Client>) =>
        round.pipe(
          Effect.catchCause((cause) => Effect.sync(() => seen.failures.push(String(cause)))),
          Effect.delay("5 millis"),
          Effect.repeat({ until: () => isOver }),
          Effect.forkChild
        )
      const rounds = [editNote, editNote, editNote, call, call, call, overWebSocket, overWebSocket]
      const users = yield* Effect.forEach(rounds, repeat)
      yield* action
      isOver = true
      yield* Fiber.joinAll(users)
    }).pipe(Effect.provide(GatewayClient.layer({ url: api, token })))

  return { during, seen }
}
