/** `AccountProvider` with a real gateway, and a scripted client of better-auth. `examples/helpdesk` has the real one. */
import { CloudNode } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Queue } from "effect"
import { createElement as h, useEffect } from "react"
import { flushSync } from "react-dom"
import { renderToString } from "react-dom/server"
import { long } from "../../harness/tags.ts"
import { Platform } from "../../gateway/test/support.ts"
import { Add, Api, makeHandlers, Mine } from "../../promises/test/support.ts"
import { AccountProvider, useLive, useMutation } from "../src/index.ts"
import { makeRoot } from "./makeRoot.ts"

it.live("[AC40] mounts the children anew for each session, and keeps the login form", () =>
  Effect.gen(function* () {
    const { render } = yield* start
    const mounts: Array<string> = []
    const Part = ({ name }: { name: string }) => void useEffect(() => void mounts.push(name), [])
    const parts = { login: h(Part, { name: "login" }), children: h(Part, { name: "desk" }) }
    const states = [{ isPending: true }, {}, { isPending: true }, {}, of("a"), of("a"), of("b"), {}]
    assert.deepStrictEqual(
      states.map((state) => (render(state, parts), mounts.splice(0).join())),
      ["", "login", "", "", "desk", "", "desk", "login"]
    )
  }).pipe(Effect.scoped, Effect.provide(Platform))
)

const Follows = () => void useLive(Mine)
const Calls = () => {
  const { mutate } = useMutation(Add)
  return void useEffect(() => void mutate({ by: 1 }), [])
}

long(it.live)(
  "[AC41] asks for the session after a refused query or call, and after a failure",
  () =>
    Effect.gen(function* () {
      const { asked, render } = yield* start
      render(of("a"), { children: h(Follows) })
      yield* asked
      render(of("b"), { children: h(Calls) })
      yield* asked
      render({ error: new Error("offline") }, {})
      yield* asked
    }).pipe(Effect.scoped, Effect.provide(Platform))
)

long(it.live)("[AC40] renews the session of a page that stays open", () =>
  Effect.gen(function* () {
    const { asked, render } = yield* start
    render({ data: { session: { id: "a", updatedAt: new Date(0), expiresAt: new Date(20) } } }, {})
    yield* Effect.andThen(asked, asked)
  }).pipe(Effect.scoped, Effect.provide(Platform))
)

it("names the cure for a wrong client or prop", () => {
  for (const [props, cure] of [
    [{ auth: { useSession: {} } }, "better-auth/react"],
    [{ auth: { useSession: () => ({ data: {} }) } }, "customSession"],
    [{ fallback: 1 }, "login"]
  ] as const)
    assert.throws(() => renderToString(h(AccountProvider, props as never)), cure)
})

const of = (id: string) => ({ data: { session: { id } } })

/** The gateway knows no session. */
const start = Effect.gen(function* () {
  const listen = "127.0.0.1:0"
  const options = { listen, services: Api, stopDelay: 0, authenticate: () => Effect.undefined }
  const node = Layer.provide(CloudNode.layer(Api, { listen }), makeHandlers().layer)
  const servers = yield* Layer.build(Layer.provide(Gateway.layer(options), node))
  const { url } = yield* Effect.provide(Gateway, servers)
  const [root, requests] = [yield* makeRoot, yield* Queue.unbounded<void>()]
  const refetch = ({ query }: any) =>
    query.disableCookieCache && Queue.offerUnsafe(requests, undefined)
  const render = (state: object, props: object) => {
    const useSession = () => ({ data: null, error: null, isPending: false, refetch, ...state })
    flushSync(() => root.render(h(AccountProvider, { auth: { useSession }, url, ...props })))
  }
  return { asked: Queue.take(requests), render }
})
