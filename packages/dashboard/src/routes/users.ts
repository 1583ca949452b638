/**
 * The routes of the page Users. `user` is an id or an address.
 *
 * - `GET /api/users?search=&cursor=`, `GET /api/user?user=` and `GET /api/mails` read.
 * - `POST /api/user/ban?user=`, `/api/user/unban?user=` and `/api/user/logout?user=&session=` need `allowEdits`.
 */
import type { Client } from "@distri/core/Client"
import {
  AccountNotFound,
  BanUser,
  DescribeUser,
  ListMails,
  ListUsers,
  LogOutUser,
  noAccounts
} from "@distri/features/admin/services/UserServices"
import { ServiceNotFound } from "@distri/rpc/request/RpcError"
import { badRequest, type Exchange, Problem, queryDecoder, type Route } from "@distri/gateway/Http"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { type Allowed, requireEdits } from "./allowed.ts"

/** The page tells by the `code` that the program lacks accounts (`NoAccounts`). */
export const explainAccounts = <A, E, R>(call: Effect.Effect<A, E, R>) =>
  Effect.mapError(call, (error) => {
    if (error instanceof AccountNotFound)
      return new Problem(404, error.message, { code: error._tag })
    if (!(error instanceof ServiceNotFound)) return error
    return new Problem(404, noAccounts, { code: "NoAccounts" })
  })

const decodeList = queryDecoder({ search: Schema.String, cursor: Schema.String })
const decodeUser = queryDecoder({ user: Schema.String })
const decodeLogout = queryDecoder({ user: Schema.String, session: Schema.String })

const required = (user: string | undefined) =>
  user === undefined
    ? Effect.fail(badRequest("the parameter user must be the id or the address of an account"))
    : Effect.succeed(user)

const userOf = (exchange: Exchange) =>
  Effect.flatMap(decodeUser(exchange), ({ user }) => required(user))

type Failure = Effect.Error<ReturnType<Route["handle"]>>

export const userRoutes = ({ call }: Client["Service"], allowed: Allowed): ReadonlyArray<Route> => {
  const route = (
    method: "GET" | "POST",
    name: string,
    answer: (exchange: Exchange) => Effect.Effect<unknown, Failure>
  ): Route => ({
    method,
    path: `/api/${name}`,
    permissions: [],
    handle: Effect.fnUntraced(function* (exchange) {
      if (method === "POST") yield* requireEdits(allowed)
      yield* exchange.sendJson(JSON.stringify(yield* explainAccounts(answer(exchange))))
    })
  })
  const ban = (isBanned: boolean) => (exchange: Exchange) =>
    Effect.flatMap(userOf(exchange), (user) => call(BanUser, { user, isBanned }))
  return [
    route("GET", "users", (exchange) =>
      Effect.flatMap(decodeList(exchange), (query) => call(ListUsers, query))
    ),
    route("GET", "user", (exchange) =>
      Effect.flatMap(userOf(exchange), (user) => call(DescribeUser, { user }))
    ),
    route("GET", "mails", () => call(ListMails, undefined)),
    route("POST", "user/ban", ban(true)),
    route("POST", "user/unban", ban(false)),
    route(
      "POST",
      "user/logout",
      Effect.fnUntraced(function* (exchange) {
        const { session, user } = yield* decodeLogout(exchange)
        return yield* call(LogOutUser, { user: yield* required(user), session })
      })
    )
  ]
}
