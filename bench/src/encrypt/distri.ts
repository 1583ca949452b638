/**
 * Measures the handler of `Encrypt`: it encrypts the input, hides it in a cover picture, and encodes a PNG.
 */
import { ImageServices } from "@distri/image/ImageServices"
import { samplePicture } from "@distri/image/samplePicture"
import * as Effect from "effect/Effect"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as RpcTest from "effect/rpc/RpcTest"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"

export const connect: Contender["connect"] = async () => {
  // The client needs a scope that stays open for the whole benchmark.
  const scopeLayer = Layer.effect(Scope.Scope, Effect.scope)
  const runtime = ManagedRuntime.make(Layer.merge(ImageServices.layer(), scopeLayer))
  const encryptSample = await runtime.runPromise(
    Effect.gen(function* () {
      const client = yield* RpcTest.makeClient(ImageServices)
      return client.Encrypt({ data: yield* samplePicture })
    })
  )
  const { file: sampleFile } = await Effect.runPromise(encryptSample)
  const extraMetrics = { kB: sampleFile.length / 1000 }
  const runLoad = loopEffect(encryptSample)
  return async (load) => ({ ...(await runLoad(load)), extraMetrics })
}
