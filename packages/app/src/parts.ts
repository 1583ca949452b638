/** Finds the services, collections and layers in the lists and modules that `App.make` was given. */
import type * as Collection from "@distri/database/collection/Collection"
import * as Service from "@distri/rpc/service/Service"
import * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"
import * as Rpc from "effect/rpc/Rpc"
import type { Options } from "./options.ts"

/** Each part with the place where it was found, such as `handlers[1].greet`. */
export type Found<A> = ReadonlyMap<A, string>
export type AnyLayer = Layer.Layer<never, unknown, unknown>

export interface Parts {
  readonly served: ReadonlyArray<Service.Any>
  readonly exposed: ReadonlyArray<Service.Any>
  readonly collections: ReadonlyArray<Collection.Any>
  readonly handlers: Found<AnyLayer>
  readonly workers: Found<AnyLayer>
  readonly provide: AnyLayer
  readonly routes: AnyLayer | undefined
}

interface Kind<A> {
  readonly noun: string
  readonly is: (value: unknown) => value is A
}

const service: Kind<Service.Any> = { noun: "service", is: Rpc.isRpc as never }
const layer: Kind<AnyLayer> = { noun: "layer", is: Layer.isLayer as never }
const collection: Kind<Collection.Any> = {
  noun: "collection",
  is: (value): value is Collection.Any =>
    Predicate.hasProperty(value, "document") && Predicate.isString(Object(value).collection)
}

export const partsOf = (options: Options): Parts => {
  const internal = find(service, "internal", options.internal)
  const api = find(service, "api", options.api)
  const served = distinct(new Map([...api, ...internal]), ({ _tag }) => _tag)
  const exposed = served.filter((each) => !internal.has(each) && !isForNodes(each))
  refuseUngrouped(options.api, exposed)
  const collections = find(collection, "collections", options.collections)
  const routes = find(layer, "routes", options.routes)
  return {
    served,
    exposed,
    collections: distinct(collections, (each) => each.collection),
    handlers: find(layer, "handlers", options.handlers),
    workers: find(layer, "workers", options.workers),
    provide: merged(find(layer, "provide", options.provide).keys()),
    routes: routes.size > 0 ? merged(routes.keys()) : undefined
  }
}

const isForNodes = (each: Service.Any) => Service.callersOf(Service.optionsOf(each)) === "nodes"

export const merged = (layers: Iterable<AnyLayer>): AnyLayer =>
  Layer.mergeAll(Layer.empty, ...layers)

const find = <A>(kind: Kind<A>, option: string, given: unknown): Found<A> =>
  new Map(given === undefined ? [] : listed(kind, option, given))

/** All that the program lists must be a part, or hold some. */
const listed = <A>(kind: Kind<A>, path: string, value: unknown): Array<[A, string]> => {
  if (Array.isArray(value))
    return value.flatMap((item, index) => listed(kind, `${path}[${index}]`, item))
  const entries = isModule(value) ? entriesOf(value) : undefined
  const found = entries
    ? entries.flatMap(([name, item]) => exported(kind, `${path}.${name}`, item))
    : exported(kind, path, value)
  if (found.length > 0 || entries?.length === 0 || servicesOf(value)?.length === 0) return found
  throw new TypeError(`${path} of App.make ${describeMisfit(kind, value)}`)
}

/** Node.js sorts the exports of a module, and Vitest does not. A seed of a check must make the same calls in both. */
const entriesOf = (value: object): Array<[string, unknown]> =>
  Object(value)[Symbol.toStringTag] === "Module"
    ? Object.entries(value).toSorted(([one], [other]) => (one < other ? -1 : 1))
    : Object.entries(value)

/** A module may export anything else too. */
const exported = <A>(kind: Kind<A>, path: string, value: unknown): Array<[A, string]> => {
  if (kind.is(value)) return [[value, path]]
  const items = Array.isArray(value) ? value : (servicesOf(value) ?? [])
  return items.flatMap((item, index) => exported(kind, `${path}[${index}]`, item))
}

const describeMisfit = (kind: Kind<unknown>, value: unknown) => {
  if (value === undefined) return `is undefined; check its import`
  if (isModule(value)) return `exports no ${kind.noun}, only ${Object.keys(value).join(", ")}`
  if (kind === layer && service.is(value))
    return `is the service ${value._tag}; give its handler, the result of ${value._tag}.toLayer(...)`
  if (kind === layer && Predicate.hasProperty(value, "consume"))
    return "is a queue or topic; give its worker, the result of its consume(...)"
  return `is no ${kind.noun}, and no list or module of them`
}

const isModule = (value: unknown): value is object =>
  Predicate.isObject(value) &&
  !Layer.isLayer(value) &&
  [null, Object.prototype].includes(Object.getPrototypeOf(value))

/** Those of an `RpcGroup`. */
const servicesOf = (value: unknown): ReadonlyArray<unknown> | undefined =>
  Predicate.hasProperty(value, "requests") && value.requests instanceof Map
    ? [...value.requests.values()]
    : undefined

/** Otherwise one would replace the other, such as a service with middleware by the same without. */
const distinct = <A>(found: Found<A>, nameOf: (part: A) => string) => {
  const pathByName = new Map<string, string>()
  for (const [part, path] of found) {
    const name = nameOf(part)
    const first = pathByName.get(name)
    if (first !== undefined)
      throw new TypeError(
        `${first} and ${path} of App.make are both named "${name}"; rename one, or list only one`
      )
    pathByName.set(name, path)
  }
  return [...found.keys()]
}

/** A service that a module leaves out of its group may be private on purpose, so it is not exposed by a guess. */
const refuseUngrouped = (api: unknown, exposed: ReadonlyArray<Service.Any>) => {
  for (const module of [api].flat(Infinity).filter(isModule)) {
    const values = Object.values(module)
    const grouped = values.flatMap((value) => servicesOf(value) ?? [])
    if (grouped.length === 0) continue
    const other = exposed.find((each) => values.includes(each) && !grouped.includes(each))
    if (other !== undefined)
      throw new TypeError(
        `a module in api has an RpcGroup without ${other._tag}. If the gateway must not expose ${other._tag}, list it in internal; otherwise delete the group, which an App does not need`
      )
  }
}
