/** The type of `Client`, for those who provide one and for those who take one. `tsc` checks this file. */
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Client, type FullClient, type LiveQueries, Query } from "../../src/index.ts"

class Ping extends Query.make("Ping") {}

const synced = (client: FullClient) => client.synced

it("a hand-written client needs no members for live queries", () => {
  const earlier = {} as Omit<Client["Service"], keyof LiveQueries>
  const typed: Client["Service"] = earlier
  const layers: ReadonlyArray<Layer.Layer<Client>> = [
    Layer.succeed(Client, earlier),
    Layer.succeed(Client)(earlier),
    Layer.effect(Client, Effect.succeed(earlier)),
    Layer.succeedContext(Context.make(Client, Client.of(earlier)))
  ]
  assert.lengthOf(layers, 4)
  assert.strictEqual<unknown>(Effect.runSync(Effect.provideService(Client, Client, earlier)), typed)
})

it("a client from the context has them", () => {
  const uses: ReadonlyArray<Effect.Effect<unknown, never, Client>> = [
    Effect.gen(function* () {
      return (yield* Client).live(Ping, undefined)
    }),
    Client.use(synced),
    Client.useSync((client) => client.live(Ping, undefined)),
    Effect.flatMap(Client, (client) => Effect.asVoid(client.synced)),
    Client.pipe(Effect.map((client) => client.live(Ping, undefined)))
  ]
  assert.lengthOf(uses, 5)
})
