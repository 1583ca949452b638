/** Sends each message to the others of its room. It has no guard, no schema and no second process. */
import { once } from "node:events"
import type { AddressInfo } from "node:net"
import { type WebSocket as Socket, WebSocketServer } from "ws"
import type { Contender } from "../Benchmark.ts"
import { drive } from "./presence.ts"

export const serve = async () => {
  const rooms: Record<string, Array<Socket>> = {}
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 })
  server.on("connection", (socket, { url }) => {
    const room = (rooms[url!] ??= [])
    room.push(socket)
    socket.on("message", (data) => {
      for (const other of room) if (other !== socket) other.send(data, { binary: false })
    })
  })
  await once(server, "listening")
  return (server.address() as AddressInfo).port
}

export const connect: Contender["connect"] = (port) =>
  drive(async (id, room, onSeen) => {
    const socket = new WebSocket(`ws://127.0.0.1:${port}/${room}`)
    socket.addEventListener("message", ({ data }) => onSeen(JSON.parse(data).state))
    await once(socket, "open")
    return (state) => socket.send(JSON.stringify({ user: { id }, state }))
  })
