/** The options of `App.make`, and the check of their names. */
import type * as Layer from "effect/Layer"
import type { ClusterDistri } from "@distri/cluster"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import * as Checked from "@distri/rpc/base/Options"
import type { Accounts } from "@distri/gateway/Accounts"
import type { GatewayOptions, User } from "@distri/gateway/GatewayOptions"

/**
 * An option that takes parts takes one of them, a list, or a module (`import * as Api`), and lists may hold
 * modules. The other exports of a module are ignored.
 *
 * @category configuration
 */
export interface Options<
  Api = unknown,
  Internal = unknown,
  Handlers = unknown,
  Workers = unknown,
  Provide = unknown,
  Work = ClusterDistri.Options | false,
  Routes = unknown,
  U extends User = User
> {
  /** The cloud's name, which its data carries too. Default `distri`. */
  readonly name?: string | undefined
  /** The services that the nodes serve and the gateway exposes, unless their `callers` are `nodes`. */
  readonly api: Api
  /** The services that the gateway does not expose, even if `api` has them. Routes and jobs can call them. */
  readonly internal?: Internal
  /** Each needs rules among the `handlers`, or its option `open`. */
  readonly collections?: object | undefined
  /** The results of `toLayer` of services, and the rules, lookups and middleware. */
  readonly handlers: Handlers
  /** What runs in the background: the consumers of queues and topics, cron jobs, workflows and entities. */
  readonly workers?: Workers
  /** The layers of the program's own Effect services, which handlers, workers and routes may use. */
  readonly provide?: Provide
  /** From `BetterAuth.make`. */
  readonly accounts?: (Accounts<U> & { readonly layer: Layer.Layer<never> }) | undefined
  /** Routes of Effect's `HttpRouter`, such as a webhook. They can call services with `Client`. */
  readonly routes?: Routes
  /** The folder of a Vite project, relative to the calling file. The gateway serves its `dist`. */
  readonly page?: string | undefined
  /** More options of `CloudNode.layer`, such as `backup` or `engine`. Tests run without the engine. */
  readonly node?: Omit<CloudNodeOptions<unknown>, keyof typeof notOfNode> | undefined
  /** More options of `Gateway.layer`, such as `origins`. */
  readonly gateway?: Omit<GatewayOptions<U, never, any>, keyof typeof notOfGateway> | undefined
  /**
   * The options of `ClusterDistri.layer`, which runs if there are `workers` or such options. `keepFinished` is
   * 7 days by default. `false` spares it, which suits workers that only consume topics, and need no `Client`.
   */
  readonly work?: Work
}

const notOfNode = {
  cluster: "write the option name",
  collections: "write the option collections",
  listen: "set DISTRI_NODES",
  seeds: "set DISTRI_NODES",
  advertise: "set DISTRI_SELF",
  name: "set DISTRI_NAME",
  data: "set DISTRI_DATA",
  restore: "set DISTRI_RESTORE",
  abandon: "set DISTRI_ABANDON",
  confirmExpiry: "set DISTRI_CONFIRM_EXPIRY"
}

const notOfGateway = {
  services: "write the option api",
  accounts: "write the option accounts",
  routes: "write the option routes",
  listen: "set DISTRI_HTTP"
}

const object: Checked.Rule = (value) => typeof value === "object" || "an object of options"

const checkNames = Checked.checker<Options>(
  "App.make",
  {
    name: Checked.text,
    api: true,
    internal: true,
    collections: true,
    handlers: true,
    workers: true,
    provide: true,
    accounts: (value) => "layer" in Object(value) || "the result of BetterAuth.make",
    routes: true,
    page: Checked.text,
    node: object,
    gateway: object,
    work: (value) => value === false || object(value)
  },
  {
    synonyms: {
      auth: "accounts",
      cluster: "name",
      consumers: "workers",
      cron: "workers",
      files: "page",
      jobs: "workers",
      layers: "provide",
      model: "collections",
      queues: "workers",
      rules: "rules belong in handlers",
      services: "api",
      workflows: "workers",
      backup: "write node: { backup }",
      migrate: "write node: { migrateAfter }",
      migrateAfter: "write node: { migrateAfter }",
      engine: "write node: { engine }",
      storage: "set DISTRI_STORAGE, or write node: { storage }",
      origins: "write gateway: { origins }",
      authenticate: "write gateway: { authenticate }",
      keepFinished: "write work: { keepFinished }"
    }
  }
)

export const checkOptions = (options: Options): void => {
  checkNames(options)
  if (options?.api === undefined || options.handlers === undefined)
    throw new TypeError(
      "App.make needs api and handlers: App.make({ api: [Greet], handlers: [greet] })"
    )
  refuseOwn("node", options.node, notOfNode)
  refuseOwn("gateway", options.gateway, notOfGateway)
  if (options.page !== undefined && options.gateway?.files !== undefined)
    throw new TypeError("App.make serves either page or gateway.files; remove one of them")
}

const refuseOwn = (option: string, given: object | undefined, cures: Record<string, string>) => {
  for (const [name, cure] of Object.entries(cures))
    if (Object(given)[name] !== undefined)
      throw new TypeError(`App.make has no option ${option}.${name}; ${cure}`)
}
