/** The store with a real client and nodes, in simulated time. */
import { CloudNode, DeadlineExceeded, Load, MemoryTransport, type Service } from "@distri/core"
import { LightClient } from "@distri/core/client/LightClient"
import { assert } from "@effect/vitest"
import { Context, Deferred, Effect, Exit, Layer, Logger, Schedule, Scope } from "effect"
import * as SecureRandom from "effect/crypto/SecureRandom"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Add, Api, Hold, makeHandlers, Me, Mine, TooMuch } from "../../promises/test/support.ts"
import { errorOf, keyOf, Store } from "../src/Store.ts"

const Platform = Layer.mergeAll(
  MemoryTransport.layer,
  Load.layerNoop,
  SecureRandom.layerWebCrypto,
  Logger.layer([])
)

const test = (name: string, body: (page: Page) => Generator<Effect.Effect<unknown>, void, never>) =>
  simulated(name, () =>
    Effect.flatMap(start, (page) => Effect.gen(() => body(page))).pipe(Effect.provide(Platform))
  )

type Page = Effect.Success<typeof start>

const seeds = ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"]

const start = Effect.gen(function* () {
  const stops = yield* Effect.forEach(
    seeds,
    Effect.fnUntraced(function* (listen) {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const node = CloudNode.layer(Api, { listen, seeds, leaveOnStop: false })
      yield* Layer.buildWithScope(Layer.provide(node, makeHandlers().layer), scope)
      return Scope.close(scope, Exit.void)
    }),
    { concurrency: "unbounded" }
  )
  const context = Context.add(yield* Effect.context<Layer.Success<typeof Platform>>(), Me, {
    id: "ada"
  })
  const store = new Store(() =>
    Layer.provideMerge(
      Layer.orDie(LightClient.layer({ seeds, warm: 3 })),
      Layer.succeedContext(context)
    )
  )
  const key = keyOf(Mine, undefined)
  const shown: Array<unknown> = []
  const leave = store.follow(key, Mine, undefined, () => {
    const answer = store.read(key)!
    const value = answer.status === "success" ? answer.value : answer.error
    if (value !== shown.at(-1)) shown.push(value)
  })
  yield* Effect.addFinalizer(() => Effect.sync(leave))
  const add = (by: number, timeout?: number, service: Service.Any = Add) => {
    const done = Deferred.makeUnsafe<unknown>()
    const updates = [{ query: "Mine", apply: (count: unknown) => (count as number) + by }]
    store.call(service, { by }, updates, timeout === undefined ? {} : { timeout }, (exit) =>
      Deferred.doneUnsafe(done, Exit.succeed(errorOf(exit)))
    )
    return Deferred.await(done)
  }
  yield* until(() => shown.length > 0)
  return { store, shown, add, stops }
})

const until = (holds: () => boolean) =>
  Effect.repeat(Effect.void, { until: holds, schedule: Schedule.spaced("10 millis") })

long(test)(
  "[UI1] counts each write once, also while a node stops",
  function* ({ add, shown, stops }) {
    const stopping = yield* Effect.forkChild(Effect.delay(stops[0]!, "200 millis"))
    const calls = []
    for (let count = 1; count <= 40; count++) {
      calls.push(add(1))
      assert.strictEqual(shown.at(-1), count)
      yield* Effect.sleep(count % 7 === 0 ? 150 : 9)
    }
    for (const error of yield* Effect.all(calls)) assert.isUndefined(error)
    yield* Effect.sleep("5 seconds")
    assert.isDefined(stopping.pollUnsafe())
    assert.deepStrictEqual(shown, [...Array(41).keys()])
  }
)

test("[UI1] undoes a refused write, and keeps the others", function* ({ add, shown }) {
  const [, refused] = yield* Effect.all([add(1), add(10), add(2)])
  assert.instanceOf(refused, TooMuch)
  yield* Effect.sleep("1 second")
  assert.deepStrictEqual(shown, [0, 1, 11, 13, 3])
})

long(test)(
  "[UI4] says when the cloud does not answer, and gives up a write that waits too long",
  function* (page) {
    const { add, shown, stops, store } = page
    const states = [store.connection]
    const leave = store.watchConnection(() => states.push(store.connection))
    yield* Effect.sleep("20 seconds")
    yield* Effect.all(stops.slice(1), { concurrency: "unbounded" })
    yield* Effect.sleep("9 seconds")
    assert.deepStrictEqual(states, ["connecting", "connected", "stalled"])
    const [first, second] = [add(1, 5000), add(2, 1000, Hold)]
    assert.deepStrictEqual(yield* second, new DeadlineExceeded({ service: "Hold", started: false }))
    assert.deepStrictEqual(shown, [0, 1, 3, 1])
    yield* first
    yield* stops[0]!
    yield* until(() => store.connection === "connecting")
    leave()
  }
)

test("[UI23] a tab asks before it closes, from a write's call until its outcome", function* ({
  add
}) {
  const listeners = new Set<unknown>()
  const globals = {
    addEventListener: (_: string, listener: unknown) => listeners.add(listener),
    removeEventListener: (_: string, listener: unknown) => listeners.delete(listener)
  }
  Object.assign(globalThis, globals)
  const calls = [add(1), add(10)]
  const pending = listeners.size
  yield* Effect.ensuring(
    Effect.all(calls),
    Effect.sync(() => Object.keys(globals).map((it) => Reflect.deleteProperty(globalThis, it)))
  )
  assert.deepStrictEqual([pending, listeners.size], [2, 0])
})
