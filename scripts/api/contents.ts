/** The part of the API reference that is written by hand. */

/** What each entry point is for, in the order of the index. */
export const purposes: Readonly<Record<string, string>> = {
  distri: "Nodes, clients, services and the database. It runs anywhere.",
  "distri/app": "A whole application as one object.",
  "distri/node": "TCP, TLS, disks, keys and settings on Node.js.",
  "distri/serve": "A node and its gateway in one process.",
  "distri/gateway": "The cloud over HTTP and WebSocket.",
  "distri/gateway/GatewayClient": "The `Client` of a browser.",
  "distri/gateway/Jwt": "Signed tokens for logins.",
  "distri/react": "Live queries and mutations as hooks.",
  "distri/promises": "A client without Effect.",
  "distri/cluster": "Effect's workflows, entities, queues and cron on a cloud.",
  "distri/simulation": "A cloud for tests, the simulator, and the linearizability checker.",
  "distri/dashboard": "The dashboard, served by your own process.",
  "distri/better-auth": "Accounts, sessions and API keys, by better-auth.",
  "distri/s3": "Files and backups in a bucket.",
  "distri/postgres": "The engine that keeps the documents in PostgreSQL.",
  "distri/jetstream": "The engine that keeps the log on NATS JetStream.",
  "distri/image": "Services that hide encrypted content in pictures.",
  "distri/cli/Program": "Errors and exit statuses for a command of your own.",
  "distri/store": "The database as a pure state machine. An application does not need it.",
  "distri/raft": "Raft as a pure state machine. An application does not need it."
}

/** The names that an application uses, by task. The index begins with them. */
export const firstNames: Readonly<Record<string, ReadonlyArray<string>>> = {
  "Define an API": [
    "Query.make",
    "Mutation.make",
    "Service.make",
    "User.make",
    "Topic.make",
    "Upload.make",
    "Queue.make"
  ],
  "Store data": ["Collection.make", "db", "CollectionClient", "Transaction", "Database"],
  "Run nodes": [
    "App.make",
    "CloudNode.layer",
    "CloudNodeOptions",
    "DistriNode.layer",
    "DistriNode.settings",
    "DistriNode.runMain",
    "serve",
    "ClusterDistri.layer",
    "PostgresEngine.layer",
    "Dashboard"
  ],
  "Call a cloud": ["Client", "Client.layer", "CallOptions", "CallError", "connect", "Peer"],
  "Serve pages": [
    "Gateway.layer",
    "GatewayOptions",
    "DistriProvider",
    "useLive",
    "useMutation",
    "usePages",
    "useUpload",
    "useConnection"
  ],
  Test: ["TestCloud.layer", "Sim.check", "Sim.passes", "Sim.faults"]
}

/** Entry points that are too large for one page. Each of their namespaces gets its own. */
export const large = new Set(["distri", "distri/simulation", "distri/store"])

/** Names of `distri` that get a page, which they share with the other exports of their module. */
export const pageNames = ["Client", "CloudNode", "CollectionClient", "Database", "db", "Peer"]

/** Values of `@category` whose names in `distri` get a page, with its title. */
export const pageCategories: Readonly<Record<string, string>> = {
  errors: "Errors",
  protocols: "Built-in services"
}
