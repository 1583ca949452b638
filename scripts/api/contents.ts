/** The part of the API reference that is written by hand. */

/** What each entry point is for, in the order of the index. */
export const purposes: Readonly<Record<string, string>> = {
  distri: "Nodes, clients, services and the database. It runs anywhere.",
  "distri/app": "A whole application as one object.",
  "distri/node": "TCP, TLS, disks, keys and settings on Node.js.",
  "distri/serve": "Advanced: a node and its gateway in one process, without an `App`.",
  "distri/gateway": "The cloud over HTTP and WebSocket.",
  "distri/gateway/GatewayClient": "The `Client` of a browser.",
  "distri/gateway/Jwt": "Signed tokens for logins.",
  "distri/react": "Live queries and mutations as hooks.",
  "distri/promises": "A client without Effect.",
  "distri/cluster": "Effect's workflows, entities, queues and cron on a cloud.",
  "distri/simulation": "A cloud for tests, the simulator, and the linearizability checker.",
  "distri/dashboard": "Advanced: the dashboard, served by your own process.",
  "distri/better-auth": "Accounts, sessions and API keys, by better-auth.",
  "distri/s3": "Files and backups in a bucket.",
  "distri/postgres": "The engine that keeps the documents in PostgreSQL.",
  "distri/jetstream": "The engine that keeps the log on NATS JetStream.",
  "distri/image": "Services that hide encrypted content in pictures.",
  "distri/cli/Program": "Advanced: errors and exit statuses for a command of your own.",
  "distri/store":
    "Advanced: the database as a pure state machine. An application does not need it.",
  "distri/raft": "Advanced: Raft as a pure state machine. An application does not need it."
}

/** The names that an application uses, by task. The index begins with them. */
export const firstNames: Readonly<Record<string, ReadonlyArray<string>>> = {
  "Build an application": [
    "App.make",
    "Query.make",
    "Mutation.make",
    "db",
    "Collection.make",
    "User.make"
  ],
  "Add features": [
    "Queue.make",
    "CronJob.make",
    "Topic.make",
    "Upload.make",
    "Vector.schema",
    "Service.make"
  ],
  "Call an application": [
    "DistriProvider",
    "useLive",
    "useMutation",
    "usePages",
    "useUpload",
    "useConnection",
    "connect",
    "Client",
    "CallOptions",
    "CallError"
  ],
  Test: ["TestCloud.layer", "Sim.check", "Sim.passes", "Sim.faults"],
  "Advanced: direct database access": ["CollectionClient", "Transaction", "Database"],
  "Advanced: nodes and peers without an `App`": [
    "CloudNode.layer",
    "CloudNodeOptions",
    "DistriNode.layer",
    "DistriNode.settings",
    "DistriNode.runMain",
    "serve",
    "Gateway.layer",
    "GatewayOptions",
    "ClusterDistri.layer",
    "PostgresEngine.layer",
    "Dashboard",
    "Client.layer",
    "Peer"
  ]
}

/** Exports that refer to a node's internal types, which the reference omits. */
export const opaqueNames = new Set(["CurrentRequest", "Database", "DbRead", "ReplicatedLog"])

/** Entry points that are too large for one page. Each of their namespaces gets its own. */
export const large = new Set(["distri", "distri/simulation", "distri/store"])

/** Names of `distri` that get a page, which they share with the other exports of their module. */
export const pageNames = ["Client", "CloudNode", "CollectionClient", "Database", "db", "Peer"]

/** Values of `@category` whose names in `distri` get a page, with its title. */
export const pageCategories: Readonly<Record<string, string>> = {
  errors: "Errors",
  protocols: "Built-in services"
}

/** Modules that only hold the types of one of the `pageNames`. */
export const pagesOfModules: Readonly<Record<string, string>> = {
  CallOptions: "Client",
  ClientMembers: "Client",
  CloudNodeOptions: "CloudNode"
}
