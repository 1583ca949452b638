import { once } from "node:events"
import { createConnection } from "node:net"
import postgres from "postgres"

/** `postgres` prepares each statement once per connection. Amounts of type bigint fit into a number. */
export const connect = (url: string, max: number) => {
  const { hostname: host, port } = new URL(url)
  // The library's own sockets keep Nagle's algorithm, which holds back some writes for 40 ms.
  const socket = async () => {
    const connection = createConnection({ host, port: Number(port), noDelay: true })
    await once(connection, "connect")
    return connection
  }
  const int8 = { to: 20, from: [20], serialize: String, parse: Number }
  // The library's types lack the option `socket`, which an object literal could not pass.
  const options = { max, onnotice: () => {}, types: { int8 }, socket }
  return postgres(url, options)
}
