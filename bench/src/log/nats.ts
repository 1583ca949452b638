/**
 * NATS JetStream in the write benchmarks: one stream with three replicas.
 *
 * Each value is published to the leader of the stream under a subject of its own, and the leader
 * acknowledges it.
 *
 * **Gotchas**
 *
 * By default JetStream does not wait for the disk: it syncs its files every two minutes. With `sync=always`
 * in this module's URL, each node syncs a write before it counts towards the majority. That needs NATS
 * 2.10 or later.
 */
import { freePorts } from "@distri/harness/ports"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { jetstream, jetstreamManager, StorageType } from "@nats-io/jetstream"
import { connect as connectNats } from "@nats-io/transport-node"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { startNats } from "../nats.ts"
import * as Programs from "../programs.ts"
import { storageOf } from "./storage.ts"
import { makeKeyGenerator, value, withCountCheck } from "./writes.ts"

export { version } from "../nats.ts"

const storage = storageOf(import.meta.url)
const syncsAlways = new URL(import.meta.url).searchParams.get("sync") === "always"
const stream = "benchmark"

/** Starts three servers, and resolves with the client port of the stream's leader. */
export const serve: NonNullable<Contender["serve"]> = async () => {
  const ports = await freePorts(6)
  const clientPorts = ports.slice(0, 3)
  // A route is a connection between two servers.
  const routes = ports.slice(3).map((port) => `nats-route://127.0.0.1:${port}`)
  for (const index of [0, 1, 2]) {
    const routeArgs = ["--cluster", routes[index]!, "--routes", routes.join(",")]
    const clusterArgs = ["--cluster_name", "benchmark", ...routeArgs]
    const folder = Programs.makeTempFolder("nats", storage)
    const storageArgs = [
      "--jetstream",
      "--store_dir",
      folder,
      ...(syncsAlways ? writeSyncConfig(folder) : [])
    ]
    await startNats(clientPorts[index]!, `node-${index}`, [...clusterArgs, ...storageArgs])
  }
  const leaderName = await Programs.awaitServer("JetStream", () => createStream(clientPorts[0]!))
  const leaderIndex = Number(leaderName.split("-")[1])
  return clientPorts[leaderIndex]!
}

/** `sync_interval` can be set only in a configuration file. Returns the arguments that load the file. */
const writeSyncConfig = (folder: string): ReadonlyArray<string> => {
  const file = join(folder, "nats.conf")
  writeFileSync(file, "jetstream { sync_interval: always }\n")
  return ["--config", file]
}

export const connect: Contender["connect"] = async (port) => {
  const connection = await connectNats({ port })
  const { streams } = await jetstreamManager(connection as never)
  const client = jetstream(connection as never)
  const nextKey = makeKeyGenerator()
  const bytes = new TextEncoder().encode(value)
  const loop = loopPromise(() => client.publish(`${stream}.${nextKey()}`, bytes))
  return withCountCheck(loop, {
    count: async () => (await streams.info(stream)).state.messages,
    leader: async () => (await streams.info(stream)).cluster?.leader
  })
}

/** Fails until the servers have formed a cluster. Resolves with the name of the stream's leader. */
const createStream = async (port: number): Promise<string | undefined> => {
  const connection = await connectNats({ port, reconnect: false })
  try {
    const { streams } = await jetstreamManager(connection as never)
    const config = { subjects: [`${stream}.>`], storage: storageTypes[storage], num_replicas: 3 }
    await streams.add({ name: stream, ...config })
    return (await streams.info(stream)).cluster?.leader
  } finally {
    await connection.close()
  }
}

const storageTypes = { disk: StorageType.File, memory: StorageType.Memory }
