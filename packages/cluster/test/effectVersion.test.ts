import { assert, it } from "@effect/vitest"
import { Cause, Effect, Layer, Version } from "effect"
import { ClusterDistri } from "../src/index.ts"
import { checkEffectVersion } from "../src/internal/runner/effectVersion.ts"

it.each(["4.1.0", "4.1.12", "4.2.0"])("refuses Effect %s", (version) => {
  assert.throws(
    () => checkEffectVersion(version),
    `4.2.1 or later, but this program runs ${version}`
  )
})

it.each(["4.2.1", "4.2.10", "4.10.0", "5.0.0", "patched"])("accepts Effect %s", (version) => {
  checkEffectVersion(version)
})

it.effect("the layer refuses an old Effect before it uses the node", () =>
  Effect.gen(function* () {
    const installed = Version.getCurrentVersion()
    yield* Effect.addFinalizer(() => Effect.sync(() => Version.setCurrentVersion(installed)))
    Version.setCurrentVersion("4.1.0")
    const withoutNode = ClusterDistri.layer() as Layer.Layer<ClusterDistri.Services, unknown>
    const cause = yield* Layer.build(withoutNode).pipe(Effect.sandbox, Effect.flip)
    assert.include(Cause.pretty(cause), "needs Effect 4.2.1")
  })
)
