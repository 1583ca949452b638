/** Benchmarks Distri's gateway with default options, which include schema validation and latency metrics. */
import { Echo, serve as startLocal } from "../request/distri.ts"
import { isRemote, startRemote } from "./remoteService.ts"
import { serveGateway } from "./serveGateway.ts"

export { connect } from "./httpClient.ts"

/**
 * Starts a gateway in front of a node, and resolves with the gateway's port. If this module is imported with
 * `?service=remote`, the node runs in a process of its own.
 */
export const serve = async () => {
  const nodePort = await (isRemote(import.meta.url) ? startRemote("distri") : startLocal())
  return serveGateway(nodePort, { services: [Echo] })
}
