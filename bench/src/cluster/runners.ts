/** Starts three runners of Effect Cluster. The program of each takes its `Settings` as JSON. */
import { freePorts } from "@distri/harness/ports"
import { DistriNode } from "@distri/node"
import { Effect, Layer, ManagedRuntime } from "effect"
import { join } from "node:path"
import * as Programs from "../programs.ts"

export interface Settings {
  readonly listen: string
  readonly seeds: ReadonlyArray<string>
  /** A data folder for Distri, or the port of PostgreSQL. */
  readonly storage: string | number
}

type LayerOf<A> = (settings: Settings) => Layer.Layer<A>

export const plan = async (postgresPort?: number): Promise<ReadonlyArray<Settings>> => {
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const makeStorage = () => postgresPort ?? Programs.makeTempFolder("cluster", "disk")
  return seeds.map((listen) => ({ listen, seeds, storage: makeStorage() }))
}

export const start = (file: string, settings: Settings, flags: ReadonlyArray<string> = []) => {
  const args = [...flags, join(import.meta.dirname, file), JSON.stringify(settings)]
  return Programs.startScript(settings.listen, args, "inherit")
}

/** Runs `layer` in this process, and `file` in two others. Resolves with the services of this one. */
export const startAndJoin = async <A>(file: string, layer: LayerOf<A>, postgresPort?: number) => {
  const [own, ...others] = await plan(postgresPort)
  const started = others.map((settings) => start(file, settings))
  const [services] = await Promise.all([ManagedRuntime.make(layer(own!)).context(), ...started])
  return services
}

const greet = () => Effect.sync(() => process.send!("ready"))

/** The main program of the other two. */
export const serve = <A>(layer: LayerOf<A>) => {
  // Exits without a drain, which needs the other runners. Unlike SIGKILL, this writes the CPU profile.
  process.on("SIGTERM", () => process.exit())
  DistriNode.runMain(Layer.launch(Layer.tap(layer(JSON.parse(process.argv[2]!)), greet)))
}
