/** The fuzzed node or, given the node's address, its gateway. Reports to its parent, and ends with it. */
import { Client, CloudNode } from "@distri/core"
import { Effect, Layer } from "effect"
import { DistriNode } from "../../../node/src/index.ts"
import { Gateway } from "../../src/index.ts"
import { Api, Handlers, Notes } from "./api.ts"

/** `busyMs`: the CPU time of a turn of the event loop. Unlike the clock, it ignores other processes. */
export type Report = { readonly address: string } | { readonly busyMs: number }

const report = (message: Report) => void process.send!(message)

const cpuMs = () => {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1000
}

const serve = (address: string) => {
  report({ address })
  let last = cpuMs()
  setInterval(() => {
    const busyMs = cpuMs() - last
    last += busyMs
    if (busyMs > 50) report({ busyMs })
  }, 10).unref()
  return Effect.never
}

process.once("disconnect", () => process.exit())

const listen = "127.0.0.1:0"
const [, , seed] = process.argv
const Node = Layer.provide(
  CloudNode.layer(Api, { listen, data: ":memory:", collections: [Notes], database: () => true }),
  Handlers
)
const program: Effect.Effect<never, unknown, Layer.Success<typeof DistriNode.layer>> = seed ===
undefined
  ? (Effect.provide(
      Effect.flatMap(CloudNode, ({ address }) => serve(address)),
      Node
    ) as never)
  : Effect.provide(
      Effect.flatMap(Gateway, ({ url }) => serve(url)),
      Layer.provide(
        Gateway.layer({ listen, services: Api, collections: [Notes] }),
        Client.layer({ seeds: [seed] })
      )
    )

DistriNode.runMain(Effect.provide(program, DistriNode.layer))
