import type { Client } from "@distri/core/Client"
import { Gateway, type GatewayOptions } from "@distri/gateway"
import type { HttpRouter } from "effect/http"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Cloud from "../log/Cloud.ts"

type Routes = HttpRouter.HttpRouter | HttpRouter.Request<"Requires", Client>

/** Serves a gateway in this process until it ends. Resolves with its port. */
export const serveGateway = async (
  seeds: Cloud.Seeds,
  options: GatewayOptions<{ readonly id: string }, never, never, Routes>
): Promise<number> => {
  const gateway = Gateway.layer({ ...options, listen: "127.0.0.1:0" })
  const runtime = ManagedRuntime.make(Layer.provide(gateway, Cloud.clientLayer(seeds)))
  return Number(new URL((await runtime.runPromise(Gateway)).url).port)
}
