/** A program with accounts, and a visitor of its gateway. */
import {
  asSystem,
  Client,
  CloudNode,
  type CloudNodeOptions,
  Database,
  db,
  type Load,
  MemoryTransport,
  Query,
  type Transport,
  User
} from "@distri/core"
import { rawOf } from "@distri/database/node/RawDatabase"
import { Gateway, type GatewayOptions } from "@distri/gateway"
import type { Accounts } from "@distri/gateway/Accounts"
import { DistriNode } from "@distri/node"
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Cause, Context, type Duration, Effect, Layer, Logger, Schema, type Scope } from "effect"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import { RpcGroup } from "effect/rpc"
import { hash } from "node:crypto"
import { inspect } from "node:util"
import { vi } from "vitest"
import type { BetterAuth } from "../src/index.ts"

export class Me extends User.make(
  "Me",
  Schema.Struct({
    id: Schema.String,
    sessionId: Schema.String,
    email: Schema.optional(Schema.String)
  })
) {}
export class Who extends Query.make("Who", { user: Me, success: Schema.String }) {}

type Auth = Accounts & { readonly layer: Layer.Layer<never>; readonly collections: any }

/** `Me` has only a verified address, so this reads the stored one. */
const whoOf = ({ collections }: Auth) =>
  Who.toLayer(function* () {
    const users: BetterAuth.BetterAuth<BetterAuth.Login, {}>["collections"]["user"] =
      collections.user
    return (yield* Effect.orDie(asSystem(db(users).getOrFail((yield* Me).id)))).email
  })

export const app = (auth: Auth) => (options: CloudNodeOptions) =>
  CloudNode.layer(RpcGroup.make(Who), options).pipe(Layer.provide([auth.layer, whoOf(auth)]))

export const password = "correct horse battery"

/** Without the cost of scrypt. */
export const emailAndPassword = {
  enabled: true,
  password: {
    hash: async (text: string) => hash("sha256", text),
    verify: async (attempt: { hash: string; password: string }) =>
      attempt.hash === hash("sha256", attempt.password)
  }
}

type Body = () => Effect.fn.Return<void, unknown, Scope.Scope | Transport | Load | SecureRandom>

/** `Sim.passes` would compare two runs, and the plugin for API keys remembers the first. */
export const runOnce = Effect.fnUntraced(function* (options: Parameters<typeof Sim.run>[0]) {
  let hasEnded = false
  const { violations } = yield* Sim.run({
    ...options,
    client: (given) => Effect.map(options.client(given), () => void (hasEnded = true))
  })
  assert.isEmpty(violations, inspect(violations))
  assert.isTrue(hasEnded, "the test still waits")
})

/** Runs as one process of the simulator, which has its nodes in memory. */
export const test = (name: string, body: Body, duration?: Duration.Input) =>
  it.effect(name, () =>
    runOnce({
      seed: 1,
      nodes: 1,
      clients: 1,
      ...(duration !== undefined && { duration }),
      node: () => Layer.empty,
      client: () => Effect.provide(Effect.scoped(Effect.gen(body)), MemoryTransport.layer)
    })
  )

/** With sockets, a disk and the environment. */
export const live = (name: string, body: Body) =>
  it.live(name, () =>
    Effect.gen(body).pipe(
      Effect.scoped,
      Effect.provide(DistriNode.layer),
      Effect.ensuring(Effect.sync(vi.unstubAllEnvs))
    )
  )

/** A node with a gateway, on free ports. */
export const start = Effect.fnUntraced(function* (
  auth: Auth,
  options: Partial<CloudNodeOptions> = {},
  gateway: GatewayOptions = {}
) {
  const logs: Array<string> = []
  const logger = Logger.make(({ cause, message }) =>
    logs.push(inspect(message) + Cause.pretty(cause))
  )
  const listen = "127.0.0.1:0"
  const context = yield* Layer.build(
    Layer.merge(
      Gateway.layer({ listen, services: [Who], accounts: auth, stopDelay: 0, ...gateway }),
      Layer.unwrap(CloudNode.useSync(({ address }) => Client.layer({ seeds: [address] })))
    ).pipe(
      Layer.provideMerge(app(auth)({ listen, drainTimeout: 0, leaveOnStop: false, ...options })),
      Layer.provide(Logger.layer([logger]))
    )
  )
  return {
    ...visitorOf(Context.get(context, Gateway)),
    logs,
    url: Context.get(context, Gateway).url,
    address: Context.get(context, CloudNode).address,
    client: Context.get(context, Client),
    documents: rawOf(Context.get(context, Database)).documents,
    onNode: Effect.provideContext(context)
  }
})

type Fields = Record<string, string>

export const visitorOf = ({ fetch, url }: Gateway["Service"]) => {
  const send = (path: string, body?: unknown, fields?: Fields) =>
    Effect.promise(async () => {
      const response = await fetch!(
        new Request(url + path, {
          redirect: "manual",
          headers: { origin: url, "content-type": "application/json", ...fields },
          ...(body !== undefined && {
            method: "POST",
            body: typeof body === "string" ? body : JSON.stringify(body)
          })
        })
      )
      const { headers, status } = response
      const text = await response.text()
      const cookie = headers
        .getSetCookie()
        .map((line) => line.split(";")[0])
        .join("; ")
      return {
        status,
        headers,
        json: text.startsWith("<") ? text : text && JSON.parse(text),
        login: { cookie }
      }
    })
  const auth = (path: string, body?: unknown, fields?: Fields) =>
    send(`/api/auth${path}`, body, fields)
  const enter = (path: string) => (name: string, fields?: Fields) =>
    auth(path, { name, email: `${name}@example.com`, password }, fields)
  return {
    send,
    auth,
    signUp: enter("/sign-up/email"),
    signIn: enter("/sign-in/email"),
    /** The address of the user, or else the status. */
    who: (fields: Fields) =>
      Effect.map(send("/call/Who", "", fields), ({ json, status }) =>
        status === 200 ? json : status
      )
  }
}

export const bearer = (token: string | null) => ({ authorization: `Bearer ${token}` })
