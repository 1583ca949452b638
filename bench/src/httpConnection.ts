/** A keep-alive HTTP connection for load generators. It uses a raw socket: `node:http` would be the bottleneck. */
import * as net from "node:net"
import type { Load, Run } from "./Benchmark.ts"
import { loopPromise } from "./closedLoop.ts"

export interface Connection {
  /** Resolves with the body of the response. Rejects unless that has a status of 2xx and a length. */
  readonly send: (request: string | Uint8Array) => Promise<string>
  readonly close: () => void
}

export const openConnection = (port: number): Connection => {
  let pending: { readonly resolve: (body: string) => void; readonly reject: (error: Error) => void }
  let response = ""
  const socket = net.connect({ port, host: "127.0.0.1", noDelay: true }).setEncoding("latin1")
  socket.on("error", (error) => pending?.reject(error))
  socket.on("close", () => pending?.reject(new Error("the server has closed the connection")))
  socket.on("data", (text: string) => {
    response += text
    const headLength = response.indexOf("\r\n\r\n") + 4
    if (headLength < 4) return
    const head = response.slice(0, headLength)
    const length = Number(/^content-length: (\d+)/im.exec(head)?.[1])
    if (response.length < headLength + length) return
    const body = response.slice(headLength)
    if (head.startsWith("HTTP/1.1 2") && length >= 0) pending.resolve(body)
    else pending.reject(new Error(`${head.split("\r\n", 1)[0]} ${body}`))
  })
  return {
    send: (request) =>
      new Promise((resolve, reject) => {
        pending = { resolve, reject }
        response = ""
        socket.write(request)
      }),
    close: () => socket.destroy()
  }
}

/** Sends the requests of `next` on `load.inFlight` new connections, which `ports` share evenly. */
export const loopRequests = async (
  ports: ReadonlyArray<number>,
  next: () => string | Uint8Array,
  load: Load
): Promise<Run> => {
  const all = Array.from({ length: load.inFlight }, (_, at) =>
    openConnection(ports[at % ports.length]!)
  )
  const idle = [...all]
  try {
    // One request on each connection keeps the TCP handshakes out of the time. A number of them stays exact.
    if (load.operations === undefined) await Promise.all(all.map(({ send }) => send(next())))
    return await loopPromise(async () => {
      const connection = idle.pop()!
      await connection.send(next())
      idle.push(connection)
    })(load)
  } finally {
    for (const { close } of all) close()
  }
}
