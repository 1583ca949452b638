import { apiKey } from "@better-auth/api-key"
import { asSystem, Client, CloudNode, db, Mutation, Query } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { organization } from "better-auth/plugins/organization"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { setTimeout } from "node:timers/promises"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import { app, bearer, emailAndPassword, Me, runOnce, visitorOf, Who } from "./program.ts"

const auth = BetterAuth.make(Me, {
  emailAndPassword,
  plugins: [organization(), apiKey({ enableSessionForAPIKeys: true })],
  // So that most crashes come between the user and its password.
  databaseHooks: { account: { create: { before: () => setTimeout(500) } } }
})

long(it.effect)("[AC22] whatever crashes, an address is free or its password works", () => {
  const names = Array.from({ length: 20 }, (_, n) => `user${n}`)
  let broken = 0
  return Sim.passes({
    ...cloud,
    seeds: [2, 3],
    clients: 2,
    faults: Sim.faults({ crashes: true, blackouts: true }),
    client: visiting(function* ({ signUp }) {
      for (const name of names) if ((yield* signUp(name)).status >= 500) broken++
    }),
    verify: visiting(function* ({ signIn, signUp }) {
      for (const name of names) {
        yield* signUp(name)
        assert.equal((yield* signIn(name)).status, 200)
      }
    })
  }).pipe(Effect.map(() => assert.isAbove(broken, 0)))
})

long(it.effect)("[AC24] without a majority, a login is not called invalid", () =>
  runOnce({
    ...cloud,
    seed: 1,
    clients: 1,
    duration: "50 seconds",
    faults: ["n2", "n3"].map((node) => ({ kind: "pause", at: 5000, forMs: 40_000, node })),
    client: visiting(function* ({ auth: send, signUp, who }) {
      const { login } = yield* signUp("ada")
      const { key } = (yield* send("/api-key/create", {}, login)).json
      const both = Effect.forEach([login, bearer(key)], who, { concurrency: 2 })
      for (const status of yield* Effect.delay(both, "20 seconds")) assert.oneOf(status, [503, 504])
      assert.deepEqual(yield* Effect.delay(both, "30 seconds"), [
        "ada@example.com",
        "ada@example.com"
      ])
    })
  })
)

long(it.effect)(
  "[AC30] a check gets past the login, as members of two organizations or of none",
  () => {
    const seen = new Set<string>()
    const Mine = Query.make("Mine", { user: Me, success: Schema.String })
    const mine = Mine.toLayer(function* () {
      const [member] = yield* asSystem(
        db(auth.collections.member).find({
          filter: { userId: (yield* Me).id }
        })
      )
      const { slug } = member
        ? yield* Effect.orDie(
            asSystem(db(auth.collections.organization).getOrFail(member.organizationId))
          )
        : { slug: "none" }
      seen.add(slug)
      return slug
    })
    return Sim.check(
      (options) => Layer.provide(CloudNode.layer(RpcGroup.make(Mine), options), [auth.layer, mine]),
      { seeds: 2, coverageMin: 1 }
    ).pipe(Effect.map(() => assert.equal(seen.size, 3)))
  }
)

it.effect("[AC30] a user of a check joins no organization that the program has deleted", () => {
  const { member, organization: organizations } = auth.collections
  const Close = Mutation.make("Close", { user: Me })
  const close = Close.toLayer(function* () {
    const filter = { userId: (yield* Me).id }
    for (const organizationId of yield* asSystem(db(member).distinct("organizationId", filter))) {
      yield* asSystem(db(member).deleteAll({ organizationId }))
      yield* asSystem(db(organizations).delete(organizationId))
    }
  })
  const closing = { call: "Close", user: { $user: "ada" } }
  const steps = [{ signUp: "ada" }, { signUp: "bob" }, closing, { signUp: "cleo" }]
  return Sim.check(
    (options) => Layer.provide(CloudNode.layer(RpcGroup.make(Close), options), [auth.layer, close]),
    {
      replay: { seed: 1, nodes: 1, steps },
      invariants: {
        *"a member has an organization"() {
          for (const { organizationId } of yield* db(member).find({}))
            yield* db(organizations).getOrFail(organizationId)
        }
      }
    }
  )
})

const cloud = {
  nodes: 3,
  duration: "8 seconds",
  node: ({ address, others }: Sim.Node) =>
    app(auth)({ listen: address, seeds: others, data: "/data" })
} as const

const visiting =
  (visit: (visitor: ReturnType<typeof visitorOf>) => Effect.fn.Return<void>) =>
  ({ nodes }: { readonly nodes: ReadonlyArray<string> }) =>
    Gateway.use((gateway) => Effect.gen(() => visit(visitorOf(gateway)))).pipe(
      Effect.provide(
        Layer.provide(
          Gateway.layer({ services: [Who], accounts: auth }),
          Client.layer({ seeds: nodes })
        )
      )
    )
