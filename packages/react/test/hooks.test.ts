/** The hooks in React's own renderer, with a real gateway. The components render nothing, and so need no DOM. */
import { CloudNode, NotAuthorized, Query, Storage, Upload } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { assert, it, vi } from "@effect/vitest"
import { Effect, Latch, Layer, Schema } from "effect"
import { createElement as h, StrictMode, useEffect } from "react"
import { renderToString } from "react-dom/server"
import { long } from "../../harness/tags.ts"
import { Platform } from "../../gateway/test/support.ts"
import { Add, Api, makeHandlers, Me, Mine, TooMuch } from "../../promises/test/support.ts"
import {
  DistriProvider,
  type ProviderProps,
  skip,
  useConnection,
  useLive,
  useMutation,
  usePages,
  useUpload
} from "../src/index.ts"
import * as Board from "./board/api.ts"
import { handlers as board } from "./board/handlers.ts"
import { makeRoot } from "./makeRoot.ts"

class Double extends Query.make("Double", {
  user: Me.optional,
  payload: Schema.Struct({ n: Schema.Int }),
  success: Schema.Int
}) {}

class Send extends Upload.make("Send", { user: Me }) {}

const useCounter = () => ({
  live: useLive(Mine),
  connection: useConnection(),
  ...useMutation(Add, { optimistic: ({ by }, update) => update(Mine, (count) => count + by) })
})

const test = (name: string, body: (page: Page) => Promise<void>) =>
  it.live(name, () =>
    Effect.flatMap(start, (page) => Effect.promise(() => body(page))).pipe(
      Effect.scoped,
      Effect.provide(Platform)
    )
  )

long(test)("[UI1] shows a write at once, and undoes a refused one", async ({ render }) => {
  const { renders, until } = render("ada", useCounter)
  const { mutate } = await until(({ live }) => live.value === 0)
  assert.strictEqual(await mutate({ by: 1 }), "ada")
  await until(({ pending }) => !pending)
  void mutate({ by: 10 })
  const last = await until(({ error }) => error !== undefined)
  assert.instanceOf(last.error, TooMuch)
  assert.deepInclude(last, { mutate, pending: false, connection: "connected" })
  assert.deepStrictEqual(changes(renders.map(({ live }) => live.value)), [undefined, 0, 1, 11, 1])
})

long(test)("[UI3] shows nothing of the former login", async ({ render }) => {
  const { mutate } = await render("ada", useCounter).until(({ live }) => live.value === 0)
  const calls = Promise.allSettled([mutate({ by: 2 }), mutate({ by: 3 }), mutate({ by: 10 })])
  const bob = render("bob", useCounter)
  await Promise.all([calls, bob.until(({ live }) => live.value === 0)])
  for (const { error, live, pending } of bob.renders)
    assert.deepStrictEqual([live.value ?? 0, pending, error], [0, false, undefined])
  const nobody = render(undefined, useCounter)
  const { live } = await nobody.until(({ live }) => live.status === "failure")
  assert.instanceOf(live.error, NotAuthorized)
  assert.deepStrictEqual(changes(nobody.renders.map(({ live }) => live.value)), [undefined])
  // Her writes have outlasted her login.
  await render("ada", useCounter).until(({ live }) => live.value === 5)
})

long(test)(
  "[UI5] with one token function, the next user can call once the page has followed",
  async ({ render }) => {
    let user = "ada"
    const { until } = render(() => user, useCounter)
    await until(({ live }) => live.value === 0).then(({ mutate }) => mutate({ by: 1 }))
    const ada = await until(({ live }) => live.value === 1)
    user = "bob"
    assert.instanceOf(await ada.mutate({ by: 1 }).catch((error) => error), NotAuthorized)
    const bob = await until(({ live }) => live.value === 0)
    assert.strictEqual(await bob.mutate({ by: 1 }), "bob")
  }
)

test("warns once of a token function that is new at each render", async ({ render }) => {
  using log = vi.spyOn(console, "log").mockImplementation(() => {})
  for (let count = 0; count < 8; count++) await render(() => "ada", useConnection).until(() => true)
  assert.lengthOf(
    log.mock.calls.filter((parts) => parts.join().includes("useCallback")),
    1
  )
})

test("shares a subscription between equal payloads, and ends it with the last", async (page) => {
  const double = (n: number | undefined) =>
    page.render("ada", () => [1, 2].map(() => useLive(Double, n === undefined ? skip : { n })))
  await double(1).until((both) => both.every(({ value }) => value === 2))
  await double(1).until(() => true)
  const next = double(2)
  await next.until((both) => both.every(({ value }) => value === 4))
  assert.strictEqual(next.renders[0]![0]!.status, "loading")
  await double(undefined).until(([live]) => live!.status === "skipped")
  await double(1).until(([live]) => live!.value === 2)
  assert.deepStrictEqual(page.asked, [{ n: 1 }, { n: 2 }, { n: 1 }])
  await double(0.5).until(([live]) => live!.error?._tag === "InvalidPayload")
})

const usePosts = () => ({
  list: usePages(Board.Posts, {}),
  ...useMutation(Board.Post, {
    optimistic: (n, update) =>
      update(Board.Posts, ({ documents }) => ({ documents: [n, ...documents] }))
  })
})

long(test)(
  "[UI20] [UI21] a list loads more, shows an optimistic row once, and starts anew",
  async ({ render }) => {
    const { renders, until } = render("ada", usePosts)
    const { mutate } = await until(({ list }) => list.status === "success")
    await Promise.all([1, 2, 3, 4, 5, 6, 7].map((n) => mutate(n)))
    const { loadMore } = (await until(({ list }) => `${list.value?.documents}` === "7,6,5")).list
    renders.length = 0
    loadMore()
    await until(({ list }) => list.loadingMore)
    await until(({ list }) => !list.loadingMore)
    await mutate(8)
    await until(({ list }) => list.value!.documents[0] === 8 && list.value!.next !== undefined)
    const shown = renders.map(({ list }) => `${list.value!.documents.join("")} ${list.hasMore}`)
    assert.deepStrictEqual(changes(shown), ["765 true", "765432 true", "8765432 true"])
    const { list } = await render("bob", usePosts).until(({ list }) => list.status === "success")
    assert.deepStrictEqual(list.value!.documents, [8, 7, 6])
  }
)

long(test)(
  "[UI22] warns of a payload that changes at each render, and not of typing",
  async ({ render }) => {
    const warnings: Array<string> = []
    using _ = vi.spyOn(console, "log").mockImplementation((...parts) => warnings.push(parts.join()))
    for (let n = 1; n <= 40; n++)
      await render("ada", () => useLive(Double, { n })).until(
        ({ value }) => n < 35 || value === 2 * n
      )
    assert.deepStrictEqual(warnings, [])
    let n = 100
    await render("ada", () => useLive(Double, { n: n++ })).until(() => warnings.length > 0)
    assert.match(warnings.join(), /useLive\(Double\) changes at each render/)
  }
)

long(test)(
  "[FI9] an upload shows its progress and its error, and can be cancelled",
  async ({ render }) => {
    const { renders, until } = render("ada", () => useUpload(Send))
    const { cancel, upload } = await until(() => true)
    const file = new File([new Uint8Array(10_000_000)], "a.bin")
    assert.deepInclude(await upload({ file }), { name: "a.bin", size: file.size })
    await until(({ progress }) => progress === undefined)
    const shares = changes(renders.flatMap(({ progress }) => progress ?? []))
    assert.deepStrictEqual(shares, shares.toSorted())
    assert.isAbove(shares.length, 2)

    void upload({ file: new File([file, file], "large") })
    assert.propertyVal((await until(({ error }) => !!error)).error, "_tag", "BodyTooLarge")
    const cancelled = upload({ file })
    await until(({ progress = 0 }) => progress > 0)
    cancel()
    assert.strictEqual(await cancelled.catch(({ name }) => name), "AbortError")
    assert.isUndefined((await until(({ progress }) => progress === undefined)).error)
  }
)

const Counter = () => {
  const { connection, live, pending } = useCounter()
  return `${connection} ${live.status} ${pending}`
}

it("renders on a server", () => {
  assert.strictEqual(renderToString(h(DistriProvider, {}, h(Counter))), "connecting loading false")
  assert.throws(() => renderToString(h(Counter)), "useLive needs a <DistriProvider>")
})

type Page = Effect.Success<typeof start>

const start = Effect.gen(function* () {
  const asked: Array<unknown> = []
  const listen = "127.0.0.1:0"
  const services = Api.add(Double, Send, Board.Post, Board.Posts)
  const servers = Gateway.layer({
    listen,
    services,
    stopDelay: 0,
    authenticate: ({ token }) => Effect.succeed(token ? { id: token } : undefined),
    authorize: (_, request) => (request.action === "call" && asked.push(request.payload), true)
  }).pipe(
    Layer.provide(CloudNode.layer(services, { listen, storage: Storage.layerMemory })),
    Layer.provide(Send.toLayer(() => Effect.succeed(true))),
    Layer.provide([board, makeHandlers().layer, Double.toLayer(({ n }) => Effect.succeed(2 * n))])
  )
  const { url } = yield* Effect.provide(Gateway, yield* Layer.build(servers))
  const root = yield* makeRoot

  /** Renders the same component each time, so that it keeps its state. */
  const render = <A>(token: ProviderProps["token"], use: () => A) => {
    const renders: Array<A> = []
    const hasRendered = Latch.makeUnsafe(false)
    const onRender = (result: unknown) => {
      renders.push(result as A)
      hasRendered.openUnsafe()
    }
    root.render(h(StrictMode, null, h(DistriProvider, { url, token }, h(Probe, { use, onRender }))))
    const until = async (holds: (result: A) => boolean) => {
      while (renders.length === 0 || !holds(renders.at(-1)!)) {
        hasRendered.closeUnsafe()
        await Effect.runPromise(hasRendered.await)
      }
      return renders.at(-1)!
    }
    return { renders, until }
  }
  return { asked, render }
})

const Probe = ({ onRender, use }: { use: () => unknown; onRender: (result: unknown) => void }) => {
  const result = use()
  useEffect(() => onRender(result))
  return null
}

const changes = <A>(all: ReadonlyArray<A>) =>
  all.filter((each, at) => at === 0 || each !== all[at - 1])
