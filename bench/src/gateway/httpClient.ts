/** The gateway benchmark's load generator. */
import type { Contender } from "../Benchmark.ts"
import { loopRequests, openConnection } from "../httpConnection.ts"
import { person } from "../request/Message.ts"

const body = JSON.stringify(person)
const request = Buffer.from(
  `POST /call/Echo HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`
)

export const connect: Contender["connect"] = async (port) => {
  const { close, send } = openConnection(port)
  const echo = await send(request).finally(close)
  if (echo !== body) throw new Error(`the echo is ${echo}`)
  return (load) => loopRequests([port], () => request, load)
}
