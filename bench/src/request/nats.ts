/** Request and reply through one NATS server, with JSON and default options. */
import { freePort } from "@distri/harness/ports"
import { connect as connectNats } from "@nats-io/transport-node"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { startNats } from "../nats.ts"
import { messageOf } from "./Message.ts"

export { version } from "../nats.ts"

const subject = "people.echo"

export const serve = async (): Promise<number> => {
  const port = await freePort()
  await startNats(port)
  // The server may not accept connections yet.
  const connection = await connectNats({ port, waitOnFirstConnect: true, reconnectTimeWait: 50 })
  connection.subscribe(subject, {
    callback: (_, request) => void request.respond(JSON.stringify(request.json()))
  })
  await connection.flush()
  return port
}

export const connect: Contender["connect"] = async (port) => {
  const connection = await connectNats({ port })
  const { value } = messageOf(import.meta.url)
  return loopPromise(async () => (await connection.request(subject, JSON.stringify(value))).json())
}
