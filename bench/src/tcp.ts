/** Sockets on loopback for the raw baselines: plain TCP, or mutual TLS if `DISTRI_KEY` is set. */
import * as KeyFile from "@distri/node/KeyFile"
import * as Effect from "effect/Effect"
import { once } from "node:events"
import {
  createConnection,
  createServer,
  type AddressInfo,
  type Socket,
  type TcpNetConnectOpts
} from "node:net"
import * as tls from "node:tls"

/** Issues a client key, for either end. One PEM holds both the private key and its certificate. */
const makeCredentials = async (cloudKeyOrPath: string) => {
  const cloudKey = (await Effect.runPromise(
    KeyFile.read(cloudKeyOrPath, "DISTRI_KEY")
  )) as KeyFile.CloudKey
  const clientPem = await Effect.runPromise(KeyFile.makeClient("peer", cloudKey))
  return { key: clientPem, cert: clientPem, ca: KeyFile.authority(cloudKey.signers[0]) }
}

/** Listens on a free port, and resolves with its number. */
export const listen = async (accept: (socket: Socket) => void): Promise<number> => {
  const { DISTRI_KEY } = process.env
  const onSocket = (socket: Socket) => {
    socket.on("error", () => socket.destroy())
    accept(socket)
  }
  const server =
    DISTRI_KEY === undefined
      ? createServer({ noDelay: true }, onSocket)
      : tls.createServer(
          { ...(await makeCredentials(DISTRI_KEY)), noDelay: true, requestCert: true },
          onSocket
        )
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  return (server.address() as AddressInfo).port
}

export const dial = async (
  port: number,
  options: Partial<TcpNetConnectOpts> = {}
): Promise<Socket> => {
  const { DISTRI_KEY } = process.env
  const connectOptions = { host: "127.0.0.1", noDelay: true, ...options, port }
  if (DISTRI_KEY === undefined) {
    const socket = createConnection(connectOptions)
    await once(socket, "connect")
    return socket
  }
  const { ca, cert, key } = await makeCredentials(DISTRI_KEY)
  const socket = tls.connect({
    ...connectOptions,
    ca,
    cert,
    key,
    // The server's certificate names no host. Its signature is still verified.
    checkServerIdentity: () => undefined
  })
  await once(socket, "secureConnect")
  return socket
}

/** Calls `receive` with the complete lines of each read. */
export const onLines = (socket: Socket, receive: (lines: ReadonlyArray<string>) => void): void => {
  let partial = ""
  socket.setEncoding("utf8").on("data", (text) => {
    const lines = (partial + text).split("\n")
    partial = lines.pop()!
    if (lines.length > 0) receive(lines)
  })
}
