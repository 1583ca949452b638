/** The gateway benchmark's load generator. It uses raw sockets: `node:http` would be the bottleneck. */
import * as net from "node:net"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { person } from "../request/Message.ts"

const body = JSON.stringify(person)
const request = Buffer.from(
  `POST /call/Echo HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`
)

export const connect: Contender["connect"] = async (port) => async (load) => {
  const idleConnections = Array.from({ length: load.inFlight }, () => openConnection(port))
  // One request on each connection keeps the TCP handshakes out of the measurement.
  await Promise.all(idleConnections.map(({ post }) => post()))
  const run = await loopPromise(async () => {
    const connection = idleConnections.pop()!
    await connection.post()
    idleConnections.push(connection)
  })(load)
  for (const { socket } of idleConnections) socket.destroy()
  return run
}

/** Opens a keep-alive connection. `post` resolves when the echo has arrived. */
const openConnection = (port: number) => {
  let pending: { readonly resolve: () => void; readonly reject: (error: Error) => void }
  let response = ""
  const socket = net.connect({ port, host: "127.0.0.1", noDelay: true }).setEncoding("latin1")
  socket.on("error", (error) => pending.reject(error))
  socket.on("data", (text: string) => {
    response += text
    if (!response.startsWith("HTTP/1.1 200")) pending.reject(new Error(response))
    else if (response.endsWith(body)) pending.resolve()
  })
  const post = () =>
    new Promise<void>((resolve, reject) => {
      pending = { resolve, reject }
      response = ""
      socket.write(request)
    })
  return { socket, post }
}
