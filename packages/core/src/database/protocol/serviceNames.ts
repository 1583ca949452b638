/**
 * Tells the services of the database by their names, for code that must not load their schemas: every call of
 * a client asks here. A test compares this table with `DatabaseServices`.
 */

type Kind = "write" | "transaction" | "read" | "poll"

/** A name in each language from 2 on (`DatabaseServicesV2.ts`). */
const inLanguages = (name: string) => [name, `${name}/3`, `${name}/4`, `${name}/5`]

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
    ...inLanguages("distri/Execute"),
    ...inLanguages("distri/ExecuteAll")
  ],
  transaction: [...inLanguages("distri/Preview"), "distri/Reserve"],
  read: [
    "ReadCollection",
    "GetDocument",
    "CountDocuments",
    "ExplainQuery",
    "distri/GetDocuments",
    "distri/DescribeCollection",
    "distri/ListBuilds",
    ...["Find", "Explain", "Aggregate", "Distinct"].flatMap((name) => [
      `distri/${name}`,
      `distri/${name}2`,
      `distri/${name}3`,
      `distri/${name}4`
    ])
  ],
  poll: [
    "Watch",
    "distri/Watch",
    "distri/Watch2",
    "distri/Watch3",
    "distri/Watch4",
    "distri/LiveQuery"
  ]
}

const kinds = new Map(
  Object.entries(names).flatMap(([kind, all]) => all.map((name) => [name, kind as Kind]))
)

/** Undefined for a service that is not the database's. A `poll` is a long poll. */
export const databaseKindOf = (service: string): Kind | undefined => kinds.get(service)

/** Whether the service of that name writes into the database, and does nothing else. */
export const isWrite = (service: string): boolean => kinds.get(service) === "write"
