/**
 * The request benchmark, against a node that also serves a dashboard. If this module's URL has the
 * parameter `page`, the client polls the dashboard like an open page. A real browser would compete for CPU.
 */
import { Client } from "@distri/core/Client"
import { Dashboard } from "@distri/dashboard"
import * as DistriNode from "@distri/node/DistriNode"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import type { Contender } from "../Benchmark.ts"
import * as Request from "../request/distri.ts"

export const serve = async () => {
  const nodePort = await Request.serve()
  const client = Client.layer({ seeds: [`127.0.0.1:${nodePort}`] })
  const dashboard = Layer.provide(Dashboard.layer({ listen: "127.0.0.1:0" }), client)
  const { url } = await ManagedRuntime.make(Layer.provide(dashboard, DistriNode.layer)).runPromise(
    Dashboard
  )
  return Number(new URL(url).port)
}

export const connect: Contender["connect"] = async (dashboardPort) => {
  const poll = async () => (await fetch(`http://127.0.0.1:${dashboardPort}/api/status`)).json()
  const { intervalMs, nodes } = (await poll()) as {
    intervalMs: number
    nodes: [{ address: string }]
  }
  const nodePort = Number(nodes[0].address.split(":")[1])
  const run = await Request.connect(nodePort)
  if (!new URL(import.meta.url).searchParams.has("page")) return run
  return async (load) => {
    // Slightly longer than the dashboard's own interval, so that no poll gets a cached status.
    const timer = setInterval(poll, intervalMs + 10)
    const [result] = await Promise.all([run(load), poll()])
    clearInterval(timer)
    return result
  }
}
