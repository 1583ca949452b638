import { Client } from "distri"
import * as GatewayClient from "distri/gateway/GatewayClient"
import { Stream } from "effect"
import { Atom } from "effect/reactivity"
import { Visits } from "./api.ts"

const runtime = Atom.runtime(GatewayClient.layer({ url: location.origin }))
export const visits = Atom.family((name: string) =>
  runtime.atom(Stream.unwrap(Client.useSync((client) => client.live(Visits, { name }))))
)
