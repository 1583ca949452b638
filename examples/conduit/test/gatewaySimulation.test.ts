// @module-tag long
import { assert, it } from "@effect/vitest"
import { Client } from "distri"
import { Gateway } from "distri/gateway"
import { Sim } from "distri/simulation"
import { Effect, Layer } from "effect"
import { app } from "../app.ts"

const user = { username: "ada", email: "ada@example.com", password: "secret" }

const signUp = async ({ fetch, url }: Required<Gateway["Service"]>) => {
  const send = (path: string, init?: RequestInit) => fetch(new Request(url + path, init))
  const created = await send("/api/users", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ user })
  })
  const { token } = ((await created.json()) as { user: { token: string } }).user
  const known = await send("/api/user", { headers: { authorization: `Token ${token}` } })
  return [created.status, known.status, (await send("/api/user")).status]
}

const visitor = ({ call, nodes }: Sim.Client<string, Array<number>>) =>
  Gateway.use((http) =>
    call(
      "sign up",
      Effect.promise(() => signUp(http))
    )
  ).pipe(
    Effect.provide(
      app
        .gateway({ listen: "127.0.0.1:0" })
        .pipe(Layer.provide(Client.layer({ seeds: nodes, cluster: "conduit" })))
    )
  )

it.effect("[SIM24] the gateway's routes and logins run under faults, the same way each time", () =>
  Effect.gen(function* () {
    const { history, violations } = yield* Sim.runTwice({
      seed: 1,
      nodes: 3,
      clients: 1,
      livenessPhase: "2 seconds",
      node: ({ address, others }) => app.node({ listen: address, seeds: others }),
      client: visitor,
      faults: Sim.faults({ resets: true, restarts: true })
    })
    assert.deepStrictEqual(violations, [])
    assert.deepStrictEqual(history[0]?.outcome?.value, [201, 200, 401])
  })
)
