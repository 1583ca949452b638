import { assert, it } from "@effect/vitest"
import { Effect, Latch, Layer, Schema, SchemaAST, Version } from "effect"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import { RpcClient, RpcMiddleware } from "effect/rpc"
import { readFileSync } from "node:fs"
import { platformUsesOf } from "../../harness/platformUses.ts"
import { probes } from "../src/cloud/effectProbes.ts"
import { makeEffectCheck, testedVersion } from "@distri/rpc/base/effectCheck"
import * as Internals from "@distri/rpc/base/effectInternals"

it("[OP4] the installed Effect passes the probes of a node, which a simulation cannot notice", () => {
  assert.deepEqual(platformUsesOf(makeEffectCheck("test", probes)), [])
})

it("[OP4] probes that have passed do not run again", () => {
  let runs = 0
  const check = makeEffectCheck("test", { counted: () => ++runs > 0 })
  check()
  check()
  assert.equal(runs, 1)
})

const prototypeOf = ({ ast }: Schema.Top): object => Object.getPrototypeOf(ast)

it.each<[string, object, string]>([
  ["nested secrets", prototypeOf(Schema.Struct({})), "recur"],
  ["nested secrets", prototypeOf(Schema.Tuple([])), "recur"],
  ["nested secrets", prototypeOf(Schema.NullOr(Schema.String)), "recur"],
  ["nested secrets", prototypeOf(Schema.Date), "recur"],
  ["nested secrets", prototypeOf(Schema.suspend(() => Schema.String)), "recur"],
  ["dates would not be recognized", Internals.representationOf(Schema.Date.ast), "id"],
  [
    "share the results of db",
    Object.getPrototypeOf(Effect.ensuring(Effect.void, Effect.void)),
    "~effect/Effect/identifier"
  ],
  ["headers would be lost", RpcClient.CurrentHeaders, "key"]
])(
  "[OP4] a changed internal is refused each time, with the fix: %s (%#)",
  (text, owner, member) => {
    const check = makeEffectCheck("test", probes)
    const original: unknown = Reflect.get(owner, member)
    Reflect.set(owner, member, undefined)
    try {
      assert.throws(check, text)
      assert.throws(check, `Effect ${Version.getCurrentVersion()} is incompatible`)
      assert.throws(check, `npm install --save-exact effect@${testedVersion}`)
    } finally {
      Reflect.set(owner, member, original)
    }
  }
)

it("the error suggests the release of Effect that the manual calls tested", () => {
  const page = readFileSync(`${import.meta.dirname}/../../../docs/start/installing.md`, "utf8")
  assert.include(page, `is tested on ${testedVersion}.`)
})

it("a fiber shows whether a parent or a scope owns it", () => {
  const forks = Effect.all([
    Effect.forkChild(Effect.never),
    Effect.forkScoped(Effect.never),
    Effect.forkDetach(Effect.never)
  ])
  const areAwaited = Effect.map(forks, (all) => all.map((fiber) => Internals.isAwaited(fiber, 0)))
  assert.deepEqual(Effect.runSync(Effect.scoped(areAwaited)), [true, true, false])
})

it("a fiber shows its children, its frames and its resumptions", () => {
  const latch = Latch.makeUnsafe()
  const child = Effect.forkChild(Effect.never, { startImmediately: true })
  const fiber = Effect.runFork(Effect.onExit(Effect.andThen(child, latch.await), () => Effect.void))
  assert.equal(Internals.childrenOf(fiber).size, 1)
  assert.isTrue(Internals.awaitsExit(Internals.framesOf(fiber, 1)))
  let resumptions = 0
  Internals.wrapResumptions(fiber, (resume) => {
    resumptions++
    resume()
  })
  fiber.interruptUnsafe()
  assert.isAbove(resumptions, 0)
  assert.isDefined(fiber.pollUnsafe())
})

it("the other internals that no probe covers are unchanged", () => {
  assert.isFunction(Reflect.get(SchemaBinary, "toCodecDirect"))
  assert.isTrue(Internals.isDateText(SchemaAST.toEncoded(Schema.DateFromString.ast)))
  for (const { ast } of [Schema.BigIntFromString, Schema.FiniteFromString])
    assert.isTrue(Internals.isNumberText(SchemaAST.toEncoded(ast)))

  class Signed extends RpcMiddleware.Service<Signed>()("Signed") {}
  const layer = RpcMiddleware.layerClient(Signed, ({ next, request }) => next(request))
  const { mapUnsafe } = Effect.runSync(Effect.scoped(Layer.build(layer)))
  assert.isFunction(mapUnsafe.get(Signed.key + Internals.clientSuffix))
})
