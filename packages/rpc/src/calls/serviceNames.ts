/**
 * Tells the services of the database by their names, for code that must not load their schemas: every call of
 * a client asks here. A test compares this table with `DatabaseServices`.
 */

type Kind = "write" | "transaction" | "read" | "poll"

const names: Record<Kind, ReadonlyArray<string>> = {
  write: [
    "CreateCollection",
    "DeleteCollection",
    "AddDocument",
    "UpdateDocument",
    "DeleteDocument",
    "OpenSession",
    "Execute",
    "ExecuteAll",
    "distri/Execute",
    "distri/ExecuteAll"
  ],
  transaction: ["distri/Preview", "distri/Reserve"],
  read: [
    "ReadCollection",
    "GetDocument",
    "CountDocuments",
    "ExplainQuery",
    "distri/GetDocuments",
    "distri/DescribeCollection",
    "distri/ListBuilds",
    "distri/Find",
    "distri/Explain",
    "distri/Aggregate",
    "distri/Distinct"
  ],
  poll: ["Watch", "distri/LiveQuery"]
}

const numbered = (service: string, prefix: string, numbers: ReadonlyArray<number | "">) =>
  numbers.map((number) => [`${prefix}${number}`, service] as const)

/** Maps each second name to the name of its service. */
export const numberedNames: ReadonlyMap<string, string> = new Map([
  // Only a report. It comes first, because `callAnyRelease` needs the last name to be one of 0.6.0.
  ["distri/Execute/6", "distri/Execute"],
  ...["Execute", "ExecuteAll", "Preview"].flatMap((name) =>
    numbered(`distri/${name}`, `distri/${name}/`, [3, 4, 5])
  ),
  ...["Find", "Explain", "Aggregate", "Distinct"].flatMap((name) =>
    numbered(`distri/${name}`, `distri/${name}`, [2, 3, 4])
  ),
  ...numbered("Watch", "distri/Watch", ["", 2, 3, 4])
])

const kinds = new Map(
  Object.entries(names).flatMap(([kind, all]) => all.map((name) => [name, kind as Kind]))
)
for (const [alias, name] of numberedNames) kinds.set(alias, kinds.get(name)!)

/** Undefined for a service that is not the database's. A `poll` is a long poll. */
export const databaseKindOf = (service: string): Kind | undefined => kinds.get(service)

/** Whether the service of that name writes into the database, and does nothing else. */
export const isWrite = (service: string): boolean => kinds.get(service) === "write"
