/** The PostgreSQL server of a side in `tpcc`. */
import { Address } from "@distri/rpc/transport/Address"
import { Link } from "@distri/harness/relay/Link"
import * as Relay from "@distri/harness/relay/Relay"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import * as Postgres from "../postgres.ts"

/** `url` has the added latency, and `port` leads directly to the server. */
export const startDatabase = async (latencyMs: number) => {
  // With PostgreSQL's default, checkpoints happen during the turns, as Distri's snapshots do.
  const server = await Postgres.startPostgres("disk", { max_wal_size: "1GB" })
  const port = latencyMs === 0 ? server.port : await delayed(server.port, latencyMs)
  return { ...server, url: Postgres.urlOf(port) }
}

/** Returns the port of a relay that delays requests. It runs in this process, until the process exits. */
const delayed = async (port: number, latencyMs: number): Promise<number> => {
  const requests = new Link()
  requests.set(false, latencyMs)
  const relay = Relay.make(Address.make(`127.0.0.1:${port}`), requests, new Link())
  const { address } = await Effect.runPromise(Scope.provide(relay, Scope.makeUnsafe()))
  return Number(address.split(":")[1])
}
