/** Refuses to expose a service that would admit the wrong person (GW79), or let one visitor lock out all others (GW81). */
import { listOf } from "@distri/rpc/service/Limit"
import * as Policy from "@distri/rpc/service/Policy"
import * as Service from "@distri/rpc/service/Service"
import type * as User from "@distri/rpc/service/User"
import type { GatewayOptions } from "./GatewayOptions.ts"

type Login = Pick<GatewayOptions<any, never, any>, "accounts" | "authenticate" | "user">

export const checkExposed = (services: ReadonlyArray<Service.Any>, login: Login): void => {
  const { accounts, authenticate, user } = login
  if (accounts === undefined && authenticate === undefined) return
  for (const service of services) checkLimit(service)
  if (authenticate !== "anyone") checkUsers(services, accounts?.user ?? user)
}

const checkLimit = (service: Service.Any) => {
  const { limit, user } = Service.optionsOf(service)
  if (user === undefined && listOf(limit).some(({ by }) => by === undefined))
    throw new TypeError(
      `${service._tag} has no user, so one visitor could use up its limit for all; add by: "address" to the limit, or for one shared count, by: () => "all"`
    )
}

/** Each service gets the login as its user, and a schema would accept any login that has its fields. */
const checkUsers = (services: ReadonlyArray<Service.Any>, own: User.Any | undefined) => {
  const uses = services.flatMap((service) => {
    const { user } = Service.optionsOf(service)
    return user === undefined ? [] : { service: service._tag, user }
  })
  if (own === undefined) {
    const names = [...new Set(uses.map(({ user }) => nameOf(user)))]
    if (names.length < 2) return
    throw new TypeError(
      `the gateway's services have the users ${names.join(" and ")}, but a login is one type of user; name it beside authenticate, as in user: ${names[0]}`
    )
  }
  const other = uses.find(({ user }) => user.key !== own.key && !Policy.isDeclared(user))
  if (other === undefined) return
  const name = nameOf(other.user)
  throw new TypeError(
    `${other.service} is for the user ${name}, but a login at this gateway is ${nameOf(own)}; add a lookup that says who is ${name} to the handlers: ${name}.toLayer(({ id }) => db(COLLECTION).getOrFail(id)). A gateway in its own process has to import that file too. Or do not expose ${other.service} (in an App: internal)`
  )
}

const nameOf = ({ key }: User.Any) => key.slice("User/".length)
