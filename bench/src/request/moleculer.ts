/** Moleculer in the request benchmarks, over TCP. Its echo handler does not validate the payload. */
import { freePort } from "@distri/harness/ports"
import { ServiceBroker } from "moleculer"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { messageOf } from "./Message.ts"

/** The echo service, as a Moleculer service schema. */
export const echoService = {
  name: "people",
  actions: { echo: (context: { readonly params: unknown }) => context.params }
}

export const serve = async (): Promise<number> => {
  const port = await freePort()
  const broker = makeBroker("server", port, "")
  broker.createService(echoService)
  await broker.start()
  return port
}

export const connect: Contender["connect"] = async (port) => {
  const broker = makeBroker("client", await freePort(), `127.0.0.1:${port}/server`)
  await broker.start()
  await broker.waitForServices("people")
  const { value } = messageOf(import.meta.url)
  return loopPromise(() => broker.call("people.echo", value))
}

/** `peerUrl` is the broker to connect to, as `host:port/nodeID`, or "" for none. */
export const makeBroker = (nodeID: string, port: number, peerUrl: string) =>
  new ServiceBroker({
    nodeID,
    logger: false,
    transporter: { type: "TCP", options: { udpDiscovery: false, port, urls: peerUrl } }
  })
