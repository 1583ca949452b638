import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import { inspect } from "node:util"
import type { PostgresOptions } from "../../src/index.ts"
import { resolve } from "../../src/server/options.ts"
import { synchronous } from "../../src/server/settings.ts"
import { Environment } from "../../src/server/url.ts"
import { Notes } from "./support.ts"

const url = "postgres://u:s3cret@db/shop"
const pem = "-----BEGIN CERTIFICATE-----"
const read = (text: string) => Effect.runSync(resolve({ url: Redacted.make(text) }))
const under = (environment: Record<string, string>, options: PostgresOptions) =>
  Effect.provideService(resolve(options), Environment, environment)

it.each([
  ["postgresql://u@db:6543/shop\n", [{ name: "db", port: 6543 }]],
  ["postgres://u@[::1]/shop", [{ name: "::1", port: 5432 }]],
  ["postgres:///shop?host=/run/postgresql&port=1", [{ name: "/run/postgresql", port: 1 }]],
  ["postgres://%2Frun%2Fpg/shop", [{ name: "/run/pg", port: 5432 }]],
  [
    "postgres://a:1,b/shop",
    [
      { name: "a", port: 1 },
      { name: "b", port: 5432 }
    ]
  ]
])("[PG10] reads the hosts of %j", (text, hosts) => assert.deepStrictEqual(read(text).hosts, hosts))

it.each([
  ["postgres://u:a%40b%2F%25+c@db/shop", "a@b/%+c"],
  ["postgres://u:a#b?c:d&e[@db/shop", "a#b?c:d&e["],
  ["postgres://db/shop?user=u&password=a+b=%26", "a+b=&"]
])("[PG10] reads the password of %s", (text, password) => {
  const config = read(text)
  assert.strictEqual(Redacted.value(config.login.password!), password)
  assert.deepInclude(config.login, { username: "u", database: "shop" })
  assert.notInclude(inspect(config, { depth: 9 }), password)
})

it.each([
  ["sslmode=prefer", { isOptional: true, verifies: false }],
  ["sslmode=require&channel_binding=prefer", { isOptional: false, verifies: false }],
  ["sslmode=require&sslrootcert=ca.pem", { verifies: true, comparesName: false }],
  ["sslrootcert=system", { isOptional: false, verifies: true, comparesName: true }]
])("[PG10] gives ?%s the meaning that libpq gives it", (query, tls) =>
  assert.deepInclude(read(`${url}?${query}`).tls, tls)
)

it("[PG10] takes the schema and the pooler from the URL, and collections as resident", () => {
  const options = {
    url: `${url}?schema=a&pgbouncer=true`,
    resident: [Notes, "b"],
    history: "2 seconds"
  } as const
  assert.deepInclude(Effect.runSync(resolve(options)), {
    name: "a",
    pooled: true,
    resident: ["notes", "b"],
    historyMs: 2000
  })
})

it("[PG111] takes the options of the engine from the URL", () => {
  const query = "atomicPages=true&pooled=false&resident=a,b&history=2hours&startTimeout=3%20seconds"
  assert.deepInclude(read(`${url}?${query}`), {
    atomicPages: true,
    pooled: false,
    resident: ["a", "b"],
    historyMs: 7_200_000,
    startTimeoutMs: 3000
  })
  assert.isFalse(read(`${url}?atomicPages=false`).atomicPages)
})

it("[PG111] libpq's variables supply only what the URL and the options leave out", () => {
  const variables = {
    PGHOST: "localhost",
    PGPORT: "6543",
    PGUSER: "ada",
    PGDATABASE: "books",
    PGSSLMODE: "verify-ca",
    PGSSLROOTCERT: "ca.pem"
  }
  const completed = Effect.runSync(under(variables, { url: "postgres://" }))
  assert.deepStrictEqual(completed.hosts, [{ name: "localhost", port: 6543 }])
  assert.include(completed.login, { username: "ada", database: "books" })
  assert.include(completed.tls, { isOptional: false, verifies: true, comparesName: false })

  const own = Effect.runSync(under(variables, { url: "postgres://u@db:1/shop", tls: { ca: pem } }))
  assert.deepStrictEqual([own.variables, own.tls?.comparesName], [[], true])
  for (const variable of ["PGSSLMODE", "PGCHANNELBINDING", "PGSERVICE", "PGSSLCRL"]) {
    const { message } = Effect.runSync(Effect.flip(under({ [variable]: "required" }, { url })))
    assert.match(message, new RegExp(`^${variable} `))
  }
})

it.each<[unknown, string]>([
  [{ url: `${url}?history=soon` }, "a finite duration"],
  [{ url: `${url}?atomicPages=true`, atomicPages: false }, "atomicPages contradicts the url"],
  ["postgres://:s3cret@d", "needs { url"],
  [{}, "needs { url"],
  [{ url: "mysql://u:s3cret@db/shop" }, "is not of the form"],
  [{ url: "postgres://u:x@s3cret@db/shop" }, "write @ as %40"],
  [{ url: "postgres://u:1/s3cret@db/shop" }, "/ as %2F"],
  [{ url: "postgres://u:s3cret%@db/shop" }, "% as %25"],
  [{ url: "postgres://u:s3cret" }, "is not of the form"],
  [{ url: "postgres://db/shop?password=a&s3cret=b" }, "a parameter after password"],
  [{ url: "postgres://u:s3cret@/shop" }, "names no host"],
  [{ url: "postgres://u:s3cret@db:99999/shop" }, "port"],
  [{ url: `${url}?sslmod=require` }, "the parameter sslmod,"],
  [{ url: `${url}?sslmode=no-verify` }, "value for sslmode; use verify-full"],
  [{ url: `${url}?channel_binding=require` }, "Remove it, and set sslmode=verify-full"],
  [{ url: `${url}?sslmode=verify-ca` }, "sslrootcert=FILE"],
  [{ url: `${url}?sslcert=a.pem` }, "both sslcert and sslkey"],
  [{ url: `${url}?sslmode=disable`, tls: { ca: pem } }, "tls has no effect"],
  [{ url: `${url}?schema=a`, schema: "b" }, "schema contradicts the url"],
  [{ url, tls: { ca: "ca.pem" } }, "not its path"],
  [{ url, schema: 'a"b' }, "the name of the schema"],
  [{ url, shema: "a" }, 'did you mean "schema"'],
  [{ url, password: "s3cret" }, "write it in the url"],
  [{ url, resident: "flags" }, "a list of collections"],
  [{ url, resident: ["no name"] }, "a list of collections"],
  [{ url, history: 0 }, "above 0"],
  [{ url, history: "1 hr" }, "a finite duration"]
])("[PG10] refuses %j, and does not repeat the password", (options, cure) => {
  const error = Effect.runSync(Effect.flip(resolve(options as PostgresOptions)))
  assert.include(error.message, cure)
  assert.notInclude(inspect(error, { depth: 9 }), "s3cret")
})

it.each([
  ["", "on", 0, false],
  ["a, B", "on", 1, true],
  ["b", "local", 0, false],
  ['ANY 2 (a, "b", c)', "remote_apply", 2, true],
  ['first 1 ("a,b")', "on", 1, false],
  ["2 (*)", "on", 2, true]
])(
  "[PG18] reads synchronous_standby_names = %j, with synchronous_commit = %s",
  (names, commit, count, hasB) => {
    const { includes, needed } = synchronous({
      synchronous_standby_names: names,
      synchronous_commit: commit
    })
    assert.deepStrictEqual([needed, includes("b")], [count, hasB])
  }
)

it("[PG10] demands a verified certificate by default, unless the server is on this machine", () => {
  const verified = { isOptional: false, verifies: true, comparesName: true }
  for (const host of ["db", "db_1.example.", "[fe80::1%25eth0]", "localhost,db"])
    assert.deepInclude(read(`postgres://${host}/`).tls, verified)
  assert.deepInclude(read(`${url}?ssl=true`).tls, verified)
  for (const host of ["localhost", "[::1]", "%2Frun"])
    assert.deepInclude(read(`postgres://${host}/`).tls, { isOptional: true })
  assert.isUndefined(read(`${url}?sslmode=disable`).tls)
})
