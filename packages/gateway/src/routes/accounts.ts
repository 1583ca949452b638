/** The option `accounts`: it stands for `authenticate`, and takes the paths below its own (AC24). */
import { Client } from "@distri/core/Client"
import * as Address from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import type { Accounts } from "../Accounts.ts"
import type { GatewayOptions } from "../GatewayOptions.ts"
import type { Deployment } from "../http/deployment.ts"
import { notFound } from "../http/dispatcher.ts"
import type { Exchange } from "../http/exchange.ts"
import { type Problem, toProblem } from "../http/problem.ts"
import { checkOptions } from "../settings.ts"

type Serve = (exchange: Exchange) => Effect.Effect<void, Problem>

/** Adds the options that follow from `accounts`. */
export const withLogin = (options: GatewayOptions, client: Client["Service"]): GatewayOptions => {
  const { accounts, hosts = [] } = options
  if (accounts === undefined) return options
  checkOptions(options)
  if (options.authenticate !== undefined || options.user !== undefined)
    throw new TypeError(
      "the option accounts takes the place of authenticate and user; remove one or the other"
    )
  const named = accounts.origin && new URL(accounts.origin).hostname
  return {
    ...options,
    hosts: named && !/^(?:localhost|[\d.]+|\[.*)$/.test(named) ? [...hosts, named] : hosts,
    authenticate: (credentials) =>
      accounts.authenticate(credentials).pipe(
        // The status of the error, and not 401, which would log a page out.
        Effect.mapError(toProblem),
        Effect.provideService(Client, client)
      )
  }
}

export const accountRoutes = (
  client: Client["Service"],
  accounts: Accounts,
  { address, basePath, hosts, origins, tls }: Deployment,
  otherwise: Serve = ({ path }) => Effect.fail(notFound(path))
): Serve => {
  if (!accounts.path.startsWith(`${basePath}/`))
    throw new TypeError(
      `the routes of the accounts, ${accounts.path}, lie outside the gateway's basePath; give them and their client the basePath "${basePath}/auth"`
    )
  accounts.check({ isNamed: hosts.size > 0 || !!tls, isLoopback: Address.isLoopback(address) })

  const serve = Effect.fnUntraced(
    function* (exchange: Exchange) {
      const { body, headers, status } = yield* accounts.respond({
        method: exchange.request.method!,
        target: basePath + exchange.path + exchange.search,
        headers: Record.map(exchange.request.headers, String),
        body: yield* exchange.body.read(),
        origins: [...origins]
      })
      yield* exchange.sendFields(status, headers.flat(), body)
    },
    Effect.mapError(toProblem),
    Effect.provideService(Client, client)
  )
  const prefix = `${accounts.path.slice(basePath.length)}/`
  return (exchange) => (exchange.path.startsWith(prefix) ? serve : otherwise)(exchange)
}
