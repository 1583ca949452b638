import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  Database,
  db,
  Query,
  Service,
  User
} from "@distri/core"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, Option, Random, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { long } from "../../../harness/tags.ts"
import { checkSeed } from "../../src/app/check.ts"
import * as Coverage from "../../src/app/Coverage.ts"
import { runScript } from "../../src/app/runScript.ts"
import * as Sim from "../../src/Sim.ts"
import { Add, Carts, carts, itemsOf, Missing, Open, Peek, shop, Total, Touch } from "./shop.ts"

/** Even seeds have one node, and no faults. */
const seeds = [2, 4, 6, 8]

const failureOf = (...[app, options]: Parameters<typeof Sim.check>) =>
  Effect.map(Effect.flip(Sim.check(app, { seeds, ...options })), ({ message }) => message)

const callsIn = (text: string) => Array.from(text.matchAll(/call: "(\w+)"/g), ([, name]) => name)

/** The options of the printed test, as JavaScript reads them. */
const pasted = (text: string, options = {}): Sim.CheckOptions =>
  new Function("options", `return ${/Sim\.check\(app, (.*)\)\.pipe/s.exec(text)![1]}`)(options)

const allAddsCount: Sim.CheckOptions = {
  invariants: {
    *"every item is counted"({ calls }) {
      const stored = (yield* db(Carts).find({})).reduce((sum, { items }) => sum + items, 0)
      return stored >= calls(Add).length
    }
  }
}

const forgetful = Add.toLayer(
  Effect.fnUntraced(function* ({ cartId }) {
    const items = yield* itemsOf(cartId)
    yield* Effect.orDie((yield* carts).update(cartId, { set: { items: items + 1 } }))
    return items
  })
)

const countVisit = Effect.flatMap(carts, ({ update }) =>
  Effect.orDie(update("visits", { inc: { items: 1 }, set: { owner: "" } }, { upsert: true }))
)

describe("Sim.check", () => {
  long(it.effect)("[RT12] gives each call an address of its own", () =>
    Effect.gen(function* () {
      const Knock = Service.make("Knock", { limit: { calls: 1, per: "1 day", by: "address" } })
      const app = <E>(options: CloudNodeOptions<E>) =>
        Layer.provide(
          CloudNode.layer(RpcGroup.make(Knock), options),
          Knock.toLayer(() => Effect.void)
        )
      const { coverage } = yield* Sim.check(app, { seeds: [2] })
      assert.hasAllKeys(coverage["Knock"], [Coverage.succeeded])
    })
  )

  long(it.effect)(
    "[SIM36] passes a correct program under faults, with ids that only the database has",
    () =>
      Effect.gen(function* () {
        const report = yield* Sim.check(shop(), { ...allAddsCount, seeds: [1, 2] })
        assert.deepStrictEqual(report.neverSucceeded, [])
        assert.isAbove(report.coverage["Add"]![Coverage.succeeded]!, 5)
      })
  )

  long(it.effect)(
    "[SIM37] shrinks a lost update to three calls, and prints a test that repeats it",
    () =>
      Effect.gen(function* () {
        const text = yield* failureOf(shop({ add: forgetful }), allAddsCount)
        assert.include(text, `Invariant: "every item is counted" is false`)
        assert.deepStrictEqual(callsIn(text), ["Open", "Add", "Add"])
        const options = pasted(text, allAddsCount)
        assert.include(yield* failureOf(shop({ add: forgetful }), options), "every item is counted")
        const { coverage } = yield* Sim.check(shop(), options)
        assert.deepStrictEqual(coverage["Add"], { succeeded: 2 })
      })
  )

  long(it.effect)("[SIM37] draws the same script from one seed, with faults on three nodes", () =>
    Effect.gen(function* () {
      const options: Sim.CheckOptions = {
        invariants: {
          late: () => ++asked < 20
        }
      }
      let asked = 0
      const { finding } = yield* checkSeed(shop(), options, 1)
      asked = 0
      assert.deepStrictEqual((yield* checkSeed(shop(), options, 1)).finding, finding)
      assert.isTrue(
        finding!.script.steps.some((step) => "faults" in step && step.faults!.length > 0)
      )
    })
  )

  long(it.effect)("[SIM38] finds a read that writes, even if only the first time", () =>
    Effect.gen(function* () {
      const peek = Peek.toLayer(({ cartId }) =>
        Effect.tap(itemsOf(cartId), () =>
          Effect.flatMap(carts, ({ update }) =>
            Effect.orDie(update(cartId, { set: { owner: "x" } }))
          )
        )
      )
      const text = yield* failureOf(shop({ peek }))
      assert.include(text, `ReadWrites: Peek has repeat: "read"`)
      assert.deepStrictEqual(callsIn(text), ["Open", "Peek"])
    })
  )

  long(it.effect)("[SIM38] does not blame a read for what other work writes meanwhile", () =>
    Effect.gen(function* () {
      const ticking = Layer.effectDiscard(
        countVisit.pipe(Effect.delay(40), Effect.forever, Effect.forkScoped)
      )
      const report = yield* Sim.check((node) => Layer.provideMerge(ticking, shop()(node)), {
        seeds: [2]
      })
      assert.isAbove(report.coverage["Peek"]![Coverage.succeeded]!, 0)
    })
  )

  long(it.effect)("[SIM38] does not blame a read for a write that other work undoes later", () =>
    Effect.gen(function* () {
      // After the first cart, it adds a second one, and deletes that again.
      const flicker = Effect.gen(function* () {
        const { add, count, delete: remove } = yield* carts
        yield* Effect.repeat(Effect.delay(count(), 10), { until: (total) => total > 0 })
        const { id } = yield* Effect.delay(add({ owner: "", items: 0 }), 200)
        yield* Effect.delay(remove(id), 600)
        flickers += 1
      })
      let flickers = 0
      const app = shop({ peek: Peek.toLayer(() => Effect.delay(Effect.succeed(0), 450)) })
      const steps = [
        { call: "Open", user: { id: "ada" } },
        { call: "Peek", payload: { cartId: "a" } }
      ]
      const { coverage } = yield* Sim.check(
        (node) => Layer.provideMerge(Layer.effectDiscard(Effect.forkScoped(flicker)), app(node)),
        { replay: { seed: 1, nodes: 1, steps } }
      )
      assert.isAbove(flickers, 0)
      assert.deepStrictEqual(coverage["Peek"], { succeeded: 1 })
    })
  )

  long(it.effect)(
    "[SIM39] finds a keyed call whose retry writes again, or gives another result",
    () =>
      Effect.gen(function* () {
        const adding = Touch.toLayer(
          Effect.fnUntraced(function* () {
            const idempotencyKey = String(yield* Random.nextInt)
            yield* Effect.orDie((yield* carts).add({ owner: "", items: 0 }, { idempotencyKey }))
            return 1
          })
        )
        assert.include(yield* failureOf(shop({ touch: adding })), "RetryWrites: Touch")
        const drawing = Touch.toLayer(() => Random.nextIntBetween(0, 1e9))
        assert.include(yield* failureOf(shop({ touch: drawing })), "RetryDiffers: Touch")
      })
  )

  long(it.effect)("[SIM40] shows the cause of a defect", () =>
    Effect.gen(function* () {
      const peek = Peek.toLayer(({ cartId }) =>
        Effect.map(itemsOf(cartId), (items) =>
          Option.getOrThrowWith(
            Option.liftPredicate(items, (count) => count === 0),
            () => new Error("a full cart")
          )
        )
      )
      const text = yield* failureOf(shop({ peek }))
      assert.include(text, "Defect: the handler of Peek ended in a defect: Error: a full cart")
      assert.deepStrictEqual(callsIn(text), ["Open", "Add", "Peek"])
    })
  )

  it.effect("[SIM40] finds a stored document that does not fit", () =>
    Effect.gen(function* () {
      class Loose extends Collection.make("carts", {
        document: Schema.Struct({ _id: Schema.String }),
        open: true
      }) {}
      const open = Open.toLayer(function* () {
        yield* db(Loose).add({})
      })
      assert.match(yield* failureOf(shop({ open })), /DocumentMisfit: a document of carts .*owner/s)
    })
  )

  long(it.effect)("[SIM40] finds a stored document for which its schema throws", () =>
    Effect.gen(function* () {
      const owner = Schema.String.check(Schema.makeFilter(() => assert.fail("no owners")))
      class Strict extends Collection.make("carts", {
        document: Schema.Struct({ _id: Schema.String, owner }),
        open: true
      }) {}
      const open = Open.toLayer(function* () {
        yield* db(Carts).add({ owner: "ada", items: 0 })
      })
      const text = yield* failureOf((node) =>
        Layer.provide(
          CloudNode.layer(RpcGroup.make(Open), { ...node, collections: [Strict] }),
          open
        )
      )
      assert.match(text, /DocumentMisfit: a document of carts .*no owners/s)
    })
  )

  long(it.effect)("[SIM41] finds a live result that a call does not give", () =>
    Effect.gen(function* () {
      const text = yield* failureOf((node) => {
        let touches = 0
        const total = Total.toLayer(() => Effect.sync(() => touches))
        return shop({ total, touch: Touch.toLayer(() => Effect.sync(() => Math.sign(++touches))) })(
          node
        )
      })
      assert.include(text, `LiveDiffers: the live result of Total is {"result":`)
    })
  )

  it.effect("[SIM41] gives a live query the text that a call gets", () =>
    Effect.gen(function* () {
      class Codes extends Query.make("Codes", {
        payload: Schema.String,
        success: Schema.Array(Schema.Int)
      }) {}
      const codes = Codes.toLayer((text) =>
        Effect.succeed(Array.from(text, (each) => each.codePointAt(0)!))
      )
      const steps = [{ call: "Codes", live: true as const, payload: "\udc00 \\udc00 😀" }]
      const { coverage } = yield* Sim.check(
        (node) => Layer.provide(CloudNode.layer(RpcGroup.make(Codes), node), codes),
        { replay: { seed: 1, nodes: 1, steps } }
      )
      assert.deepStrictEqual(coverage, { Codes: { succeeded: 1 } })
    })
  )

  it.effect("[SIM42] waits for an invariant that background work restores", () =>
    Effect.gen(function* () {
      const empty = Database.use(({ documents }) =>
        Collection.over(documents, Carts).deleteAll({ items: 0 })
      ).pipe(Effect.delay("2 seconds"), Effect.forever, Effect.forkScoped)
      const options: Sim.CheckOptions = {
        invariants: {
          "no cart stays": () => Effect.map(db(Carts).count({}), (count) => count === 0)
        },
        replay: { seed: 1, nodes: 1, steps: [{ call: "Open", user: { id: "ada" } }] }
      }
      yield* Sim.check(
        (node) => Layer.provideMerge(Layer.effectDiscard(empty), shop()(node)),
        options
      )
      assert.include(yield* failureOf(shop(), options), `"no cart stays" is false`)
    })
  )

  long(it.effect)("[SE18] an invariant passes only with a plain yes", () =>
    Effect.gen(function* () {
      const replay = { seed: 1, nodes: 1, steps: [] }
      for (const [invariant, words] of [
        [() => Effect.succeed(new Missing()), "returned the error Missing"],
        [() => Effect.succeed(db(Carts).count({})), "returned an Effect that was not yielded"],
        [() => db(Carts).get("a"), "returned Option.none"],
        [() => Effect.succeed([true, false]), "returned a list with false"],
        [() => Effect.succeed([{ _id: "a" }]), "returned the list"],
        [() => "too few", `returned "too few"`],
        [async () => true, "returned a promise"]
      ] as const) {
        const invariants = { it: invariant as never }
        const { finding } = yield* runScript(shop(), { invariants }, replay)
        assert.include(finding?.detail, words)
      }
      const invariants = {
        nothing: () => {},
        document: () => Effect.succeedSome({ _id: "a" }),
        "each of none": () => Effect.forEach([], Effect.succeed),
        "each of some": () => Effect.forEach([1, 2], () => Effect.void)
      }
      const outcome = yield* runScript(shop(), { invariants }, replay)
      assert.isUndefined(outcome.finding)
    })
  )

  it.effect("[SIM43] names the services that never succeeded, and why", () =>
    Effect.gen(function* () {
      const { coverage, neverSucceeded } = yield* Sim.check(shop(), { seeds: [2], except: [Open] })
      assert.deepStrictEqual(neverSucceeded, ["Add", "Peek"])
      assert.match(Coverage.describe(coverage), /^ {2}Add: \d+ × Missing$/m)

      class Inner extends Service.make("Inner", { callers: "nodes" }) {}
      const inner = yield* Sim.check(
        (node) =>
          Layer.provide(
            CloudNode.layer(RpcGroup.make(Inner), node),
            Inner.toLayer(() => Effect.void)
          ),
        { seeds: [2] }
      )
      assert.include(Coverage.describe(inner.coverage), "Inner: only nodes may call it")
    })
  )

  long(it.effect)("calls as the given users, on what setup has stored", () =>
    Effect.gen(function* () {
      const setup = Effect.flatMap(carts, ({ add }) => add({ owner: "zoe", items: 0 }))
      const options: Sim.CheckOptions = {
        seeds: [2],
        users: [{ id: "zoe" }],
        invariants: {
          zoe: () => Effect.map(db(Carts).distinct("owner"), (owners) => owners.join() === "zoe")
        }
      }
      assert.deepStrictEqual((yield* Sim.check(shop(), { ...options, setup })).neverSucceeded, [])
    })
  )

  it.effect.each([
    [{ invariant: {} }, `did you mean "invariants"?`],
    [{ users: [{ id: "ada" }, { id: 1 }] }, "a list such as"],
    [{ replay: { seed: 1, nodes: 1, steps: [{ again: 7 }] } }, "again: 7"],
    [{ seeds: 0 }, "a number above 0"],
    [{ except: ["Open"] }, "a list of services, not of their names"],
    [{ replay: { seed: 1, nodes: 1, steps: [{ call: "Opne" }] } }, "calls Opne, which the node"],
    [{ replay: { seed: 1 } }, "as printed by a failed check"],
    [{ setup: Effect.fail(new Error("no stock")) }, "the option setup fails: Error: no stock"],
    [
      {
        users: [{ id: "ada" }],
        replay: { seed: 1, nodes: 1, steps: [{ call: "Add", payload: 1 }] }
      },
      'the step "Add" of the replay option cannot run'
    ]
  ] as const)("refuses %j", ([options, message]) =>
    Effect.map(failureOf(shop(), options as never), (text) => assert.include(text, message))
  )

  long(it.effect)("[SIM40] finds a defect of a program that has its own logger", () =>
    Effect.gen(function* () {
      const app = shop({ touch: Touch.toLayer(() => Effect.die("no")) })
      const text = yield* failureOf((node) => Layer.provide(app(node), Logger.layer([])))
      assert.include(text, "Defect: the handler of Touch ended in a defect")
    })
  )

  it.effect("[SIM44] finds a handler that never answers, unless it may wait", () =>
    Effect.gen(function* () {
      const app = shop({ touch: Touch.toLayer(() => Effect.never) })
      const replay = { seed: 1, nodes: 1, steps: [{ call: "Touch" }] }
      assert.include(yield* failureOf(app, { replay }), "Stalled: Touch did not respond")
      yield* Sim.check(app, { replay, mayWait: ["Touch"] })
    })
  )

  it.effect(
    "[SIM36] draws dates near the present, and texts for patterns that cannot be generated",
    () =>
      Effect.gen(function* () {
        const password = Schema.String.check(Schema.isPattern(/^(?=.*\d)(?=.*[A-Z]).{12,}$/))
        const email = Schema.String.check(Schema.makeFilter((text) => text.endsWith(".com")))
        const Member = User.make(
          "Member",
          Schema.Struct({ id: Schema.String, role: Schema.String })
        )
        class Book extends Service.make("Book", {
          user: Member,
          payload: Schema.Struct({ password, email, day: Schema.Date }),
          error: Schema.Literal("far")
        }) {}
        const book = Book.toLayer(({ day }) =>
          day.getUTCFullYear() === 2026 ? Effect.void : Effect.fail("far" as const)
        )
        const app = (node: CloudNodeOptions) =>
          Layer.provide(CloudNode.layer(RpcGroup.make(Book), node), book)
        const { coverage } = yield* Sim.check(app, { seeds: [2] })
        assert.isAbove(coverage["Book"]![Coverage.succeeded]!, 10)
        assert.include(
          yield* failureOf(app, { users: [{ id: "ada", rol: "x" }] }),
          "does not match the User schema of any service"
        )
      })
  )

  it.effect("refuses a function that makes no node", () =>
    Effect.map(
      failureOf(() => Layer.empty),
      (text) => assert.include(text, "makes no CloudNode")
    )
  )
})
