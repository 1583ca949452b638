/** The baseline: `node:http` parses the JSON and returns it, without routing, validation or an RPC. */
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

export { connect } from "./httpClient.ts"

export const serve = async () => {
  const server = createServer((request, response) => {
    let text = ""
    request.setEncoding("utf8").on("data", (chunk) => (text += chunk))
    request.on("end", () =>
      response.setHeader("content-type", "application/json").end(JSON.stringify(JSON.parse(text)))
    )
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return (server.address() as AddressInfo).port
}
