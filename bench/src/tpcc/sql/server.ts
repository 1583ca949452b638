/** The application server of the SQL side. It speaks lines of JSON over TCP, and sends its port to its parent. */
import { type AddressInfo, createServer } from "node:net"
import { readLines, writeLine } from "./lines.ts"
import type { Kind, Row } from "../spec.ts"
import { transactions } from "./handlers.ts"

const server = createServer({ noDelay: true }, (socket) =>
  readLines(socket, ({ id, input, kind }: { id: number; kind: Kind; input: Row }) =>
    transactions[kind](input).then(
      (value) => writeLine(socket, { id, value }),
      ({ _tag, code, message }) =>
        writeLine(socket, { id, error: { _tag: _tag ?? `Sql${code}`, message } })
    )
  )
)
server.listen(0, "127.0.0.1", () => process.send!((server.address() as AddressInfo).port))
