/** Runs the suites that better-auth has for every adapter. `number-id` is left out: an id is a string. */
import * as Suites from "@better-auth/test-utils/adapter"
import { CloudNode, type CloudNodeOptions, Collection, Database } from "@distri/core"
import { TestCloud } from "@distri/simulation"
import { Context, Effect, identity, Layer, ManagedRuntime, type Scope } from "effect"
import { RpcGroup } from "effect/rpc"
import { afterAll, beforeAll, vi } from "vitest"
import * as Adapter from "../src/adapter.ts"
import * as Models from "../src/models.ts"
import * as Store from "../src/store.ts"

const StoreOfNode = Context.Service<Store.Store>("test/Store")

export const runSuites = async (
  engine: Effect.Effect<CloudNodeOptions<unknown>["engine"], unknown, Scope.Scope>
) => {
  const cloud = Effect.map(engine, (given) =>
    TestCloud.layer((options) => CloudNode.layer(RpcGroup.make(), { ...options, engine: given }))
  )
  const runtime = ManagedRuntime.make(
    Layer.provideMerge(Layer.effect(StoreOfNode, Store.make), Layer.unwrap(cloud))
  )
  // The suites make an adapter while they are collected, also if they are then skipped.
  const store = {} as Store.Store
  beforeAll(async () => {
    Object.assign(store, await runtime.runPromise(StoreOfNode))
    const log = vi.spyOn(console, "log").mockReturnValue()
    return () => log.mockRestore()
  }, 60_000)
  afterAll(() => runtime.dispose())
  const { execute } = await Suites.testAdapter({
    prefixTests: "[AC20]",
    adapter: (given) => {
      if (!modelsOf.has(given)) modelsOf.set(given, withoutExpiry(Models.make(given)))
      return (options) => Adapter.make(store, modelsOf.get(given)!, options, guards)
    },
    runMigrations: (options) => runtime.runPromise(migrate(withoutExpiry(Models.make(options)))),
    tests: [
      Suites.normalTestSuite(),
      Suites.transactionsTestSuite(),
      Suites.authFlowTestSuite(),
      Suites.caseInsensitiveTestSuite(),
      Suites.joinsTestSuite(),
      Suites.uuidTestSuite()
    ]
  })
  execute()
}

const guards: Adapter.Guards = { checkUser: () => {}, codes: { hide: identity, show: identity } }

const modelsOf = new WeakMap<object, Models.Models>()

/** The suites store sessions that expire at that moment, and expect to find them. */
const withoutExpiry = (models: Models.Models) => {
  for (const { definition } of Object.values(models)) Reflect.deleteProperty(definition, "expires")
  return models
}

const migrate = Effect.fnUntraced(function* (models: Models.Models) {
  for (const { definition } of Object.values(models)) {
    const collection = Collection.over((yield* Database).documents, definition)
    yield* Effect.catchTag(collection.alter, "CollectionNotFound", () => collection.create)
  }
})
