/** Builds the handlers and the workers of an application, and names the slips that the compiler would have found. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import type { Caller } from "./caller.ts"
import { type AnyLayer, merged, type Parts } from "./parts.ts"

/** Effect keeps the handler of a service under this, followed by its name. */
const handlerPrefix = Rpc.make("").key

/** The keys of what exists only once the node runs. */
const ofNode =
  /^(@distri\/core\/(client\/|cloud\/|database\/|Topics)|effect\/(cluster|persistence|workflow)\/)/

const isGuard = (key: string, all: ReadonlyMap<string, unknown>) =>
  key.endsWith("/guard") && all.has(key.slice(0, -"/guard".length))

export const checkedHandlers = ({ handlers, served }: Parts, caller: Caller): AnyLayer =>
  Layer.suspend(() => {
    const found = new Map<string, { readonly path: string; readonly handler: unknown }>()
    const record = (path: string, { mapUnsafe }: Context.Context<never>) => {
      for (const [key, handler] of mapUnsafe) {
        // An upload and a presence bring a query of their own.
        if (!key.startsWith(handlerPrefix) || isGuard(key, mapUnsafe)) continue
        const name = key.slice(handlerPrefix.length)
        const first = found.get(key)
        if (first !== undefined && first.handler !== handler)
          throw caller.refusal(`${name} has two handlers, ${first.path} and ${path}; remove one`)
        if (!served.some((service) => service.key === key))
          throw caller.refusal(
            `${name} has a handler, ${path}, and is not listed; export it from the module in api, or add it to api or internal`
          )
        found.set(key, { path, handler })
      }
    }
    const requireAll = () => {
      const name = served.find(({ key }) => !found.has(key))?._tag
      if (name !== undefined)
        throw caller.refusal(`${name} has no handler; add ${name}.toLayer(...) to handlers`)
    }
    const layers = Array.from(handlers, ([layer, path]) =>
      explained(layer, caller, (key) =>
        ofNode.test(key)
          ? `${path} needs a running node, so it belongs in workers`
          : lacks(path, key)
      ).pipe(Layer.tap((context) => Effect.sync(() => record(path, context))))
    )
    return Layer.tap(merged(layers), () => Effect.sync(requireAll))
  })

export const checkedWorkers = ({ workers }: Parts, caller: Caller): AnyLayer =>
  merged(
    Array.from(workers, ([layer, path]) =>
      explained(layer, caller, (key) =>
        ofNode.test(key) ? `${path} needs the runner; remove work: false` : lacks(path, key)
      )
    )
  )

const lacks = (path: string, key: string) => `${path} needs ${key}; add its layer to provide`

/** Replaces the error for a missing service, which speaks of layers. */
const explained = (layer: AnyLayer, caller: Caller, explain: (key: string) => string): AnyLayer =>
  Layer.fromBuild((memoMap, scope) =>
    Effect.catchDefect(Layer.buildWithMemoMap(layer, memoMap, scope), (defect) => {
      const key = String(Object(defect).key)
      const isMissing = Context.isServiceNotFoundError(defect) || ofNode.test(key)
      return Effect.die(isMissing ? caller.refusal(explain(key)) : defect)
    })
  )
