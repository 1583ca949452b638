/** moleculer-web in the gateway benchmark: one JSON route, without logs, metrics or validation. */
import { freePorts } from "@distri/harness/ports"
import { createRequire } from "node:module"
import { makeBroker, echoService } from "../request/moleculer.ts"
import { isRemote, startRemote } from "./remoteService.ts"

export { connect } from "./httpClient.ts"

export const serve = async () => {
  const isServiceRemote = isRemote(import.meta.url)
  // `server` is the node id of the remote broker.
  const remoteUrl = isServiceRemote ? `127.0.0.1:${await startRemote("moleculer")}/server` : ""
  const [httpPort, brokerPort] = (await freePorts(2)) as [number, number]
  const broker = makeBroker("gateway", brokerPort, remoteUrl)
  if (!isServiceRemote) broker.createService(echoService)
  const route = {
    path: "/call",
    aliases: { "POST Echo": `${echoService.name}.echo` },
    bodyParsers: { json: true },
    logging: false
  }
  broker.createService({
    name: "api",
    mixins: [createRequire(import.meta.url)("moleculer-web")],
    settings: { ip: "127.0.0.1", port: httpPort, routes: [route] }
  })
  await broker.start()
  await broker.waitForServices(echoService.name)
  return httpPort
}
