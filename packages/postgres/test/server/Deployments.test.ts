/** TLS, a pooler, standbys and a failover, with real programs. */
// @module-tag long
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Redacted from "effect/Redacted"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import { EngineStats } from "@distri/features/monitoring/StatusServices"
import * as Prometheus from "@distri/features/monitoring/Prometheus"
import { commands } from "../../../cli/test/inProcess.ts"
import * as FreePorts from "../../../harness/FreePorts.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import {
  connect,
  open,
  refusal,
  reloadWith,
  startNode,
  startProxy,
  until,
  untilLogged,
  withSharedServer
} from "./support.ts"

const test = withSharedServer()

test("verifies the server and shows a certificate, as sslmode says", function* ({ postgres, url }) {
  const { folder, sql } = postgres
  const { gid, uid } = fs.statSync(folder)
  const certify = (name: string) => {
    const flags = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -addext subjectAltName=DNS:${name}`
    const [cert, key] = [`${folder}/${name}.crt`, `${folder}/${name}.key`]
    execFileSync("openssl", [...flags.split(" "), "-out", cert, "-keyout", key], {
      uid,
      gid,
      stdio: "ignore"
    })
    return { cert, key }
  }
  const [own, client] = [certify("localhost"), certify("certified")]
  assert.include(yield* refusal(`${url}&sslmode=require`), "turn ssl on at the server")
  const rules = `${folder}/pg_hba.conf`
  fs.writeFileSync(rules, `hostssl all certified all cert\n${fs.readFileSync(rules)}`)
  yield* sql("create role certified login superuser")
  const settings = {
    ssl_cert_file: own.cert,
    ssl_key_file: own.key,
    ssl_ca_file: client.cert,
    ssl: "on"
  }
  for (const [name, value] of Object.entries(settings)) yield* reloadWith(postgres, name, value)
  const isEncrypted = Effect.fnUntraced(function* (...args: Parameters<typeof open>) {
    const { query } = yield* open(...args)
    const [row] = yield* query({ sql: "select ssl from pg_stat_ssl where pid = pg_backend_pid()" })
    yield* Effect.flip(query({ sql: "select pg_sleep(99)" }, 50))
    yield* query({ sql: "select" })
    return row!["ssl"]
  })
  const [byName, ca] = [url.replace("127.0.0.1", "localhost"), `sslrootcert=${own.cert}`]
  for (const each of [
    url,
    `${url}&sslmode=require`,
    `${url}&sslmode=verify-ca&${ca}`,
    `${byName}&sslmode=verify-full&${ca}`
  ])
    assert.isTrue(yield* isEncrypted(each))
  assert.isFalse(yield* isEncrypted(`${url}&sslmode=disable`))
  assert.include(
    yield* refusal(`${url}&sslmode=verify-full&${ca}`),
    "a host that the certificate names"
  )
  assert.include(yield* refusal(`${byName}&sslmode=verify-full`), "sslrootcert=FILE")
  assert.include(
    yield* refusal(`${url}&sslmode=require&sslrootcert=${client.cert}`),
    "sslrootcert=FILE"
  )
  assert.include(yield* refusal(`${url}&sslrootcert=${folder}/typo`), "cannot be read")

  const certified = byName.replace("distri@", "certified@")
  assert.include(yield* refusal(certified), "requires a valid client certificate")
  assert.include(
    yield* refusal(`${certified}&sslcert=${client.cert}&sslkey=${own.key}`),
    "the certificates and the key"
  )
  assert.isTrue(yield* isEncrypted(`${certified}&sslcert=${client.cert}&sslkey=${client.key}`))
  const [authority, cert, key] = [own.cert, client.cert, client.key].map((file) =>
    fs.readFileSync(file, "utf8")
  )
  assert.isTrue(
    yield* isEncrypted(certified, { tls: { ca: authority, cert, key: Redacted.make(key!) } })
  )
})

const pgbouncer = "/usr/sbin/pgbouncer"

const startPooler = Effect.fnUntraced(function* ({ address, folder }: Postgres.Postgres) {
  const [own] = yield* FreePorts.find(1)
  const { gid, uid } = fs.statSync(folder)
  const settings = `[databases]
postgres = host=127.0.0.1 port=${address.split(":")[1]} user=distri
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${own!.split(":")[1]}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = ${folder}/users.txt
pool_mode = transaction
default_pool_size = 3
server_round_robin = 1`
  fs.writeFileSync(`${folder}/pgbouncer.ini`, settings)
  fs.writeFileSync(`${folder}/users.txt`, '"distri" "s3cret"\n')
  const options = { uid, gid, stdio: "ignore" } as const
  yield* ProgramProcess.startCommand(pgbouncer, [`${folder}/pgbouncer.ini`], options)
  return `postgres://distri:s3cret@${own}/postgres`
})

test(
  "works behind a pooler in transaction mode, and leaves no settings there",
  function* ({ logged, postgres, schema }) {
    const url = yield* startPooler(postgres)
    const nodes = [
      yield* startNode({ url, schema, pooled: true }),
      yield* startNode({ url, schema })
    ]
    const ids = Array.from({ length: 40 }, (_, n) => n)
    yield* Effect.forEach(ids, (n) => nodes[n % 2]!.notes.add({ _id: `${n}` }), { concurrency: 4 })
    assert.strictEqual(yield* nodes[0]!.notes.count(), 40)
    assert.notMatch(logged.join(), /prepared statement/)
    const show = { sql: "show lock_timeout" }
    assert.deepStrictEqual(yield* (yield* open(url, { schema })).query(show), [
      { lock_timeout: "4s" }
    ])
    const other = yield* connect(url)
    assert.deepStrictEqual((yield* other.batch([show]))[0]!.rows, [{ lock_timeout: "0" }])
    assert.include(yield* refusal(`${url}?options=-cwork_mem=5MB`), "remove it from the url")
    assert.include(yield* refusal(`${url}s`), "create the database")
    assert.include(yield* refusal(url.replace("s3cret", "typo")), "correct the user and password")
  },
  fs.existsSync(pgbouncer) ? undefined : "needs PgBouncer: apt-get install pgbouncer"
)

test("shows the standbys, and waits for the synchronous one without ending its commit", function* ({
  logged,
  postgres,
  url
}) {
  yield* postgres.sql("create role plain login")
  yield* postgres.sql("grant create on database postgres to plain")
  const standby = yield* Postgres.startStandby(postgres, "b")
  yield* reloadWith(postgres, "synchronous_standby_names", "b")
  assert.include(yield* refusal(standby.url), "it is a standby")
  const node = yield* startNode({ url: url.replace("distri@", "plain:s3cret@") })
  const { json, text } = commands(`--address ${node.address}`)
  const shows = (pattern: RegExp) =>
    until(Effect.map(text("nodes"), (shown) => pattern.test(shown)))
  yield* shows(/\nb +- +yes +-\nTo see state and lag, grant pg_monitor/)
  yield* postgres.sql("grant pg_monitor to plain")
  yield* shows(
    /PostgreSQL \d+\.\d+ at 127\S+\nSTANDBY.*\nb +streaming +yes +\d.*\n\nWrites are available, and each is on a standby too/
  )
  const [stats] = yield* json("nodes")
  assert.deepInclude(stats, { survives: 0 })
  assert.deepInclude(stats.servers, { address: postgres.address, standbysNeeded: 1 })
  assert.match(yield* Prometheus.text, /distri_engine_standbys\{.*"synchronous".*\} 1\n/)

  const other = yield* startNode({ url: url.replace("distri@", "plain@") })
  yield* standby.crash
  const adding = yield* Effect.forkChild(
    Effect.forEach(
      [node, other],
      ({ notes }, n) => notes.add({ _id: `${n}` }, { timeout: "1 minute" }),
      { concurrency: 2 }
    )
  )
  yield* shows(/Writes are waiting for a synchronous standby/)
  // Each node asks the server at its own time, and `nodes` shows the first that has seen the loss.
  yield* until(Effect.map(node.stats, ({ survives }) => survives === -1))
  const waiter = yield* open(url)
  const { message } = yield* Effect.flip(waiter.query({ sql: `select ${waiter.schema}.lock_2()` }))
  assert.match(message, /the commit of session \d+ .* waits for a synchronous standby/)
  assert.strictEqual(yield* node.notes.count(), 0)
  yield* standby.start
  yield* Fiber.join(adding)
  assert.notInclude(JSON.stringify([stats, logged]), "s3cret")
})

test("follows a failover, by several hosts or behind one address", function* ({ logged, schema }) {
  const primary = yield* Postgres.start()
  const standby = yield* Postgres.startStandby(primary, "b")
  yield* primary.sql("alter system set synchronous_standby_names = 'b'")
  yield* primary.sql("select pg_reload_conf()")
  const proxy = yield* startProxy(primary.address)
  const url = `postgres://distri@${standby.address},${primary.address}/postgres`
  const [listed, proxied] = [
    yield* startNode({ url, schema }),
    yield* startNode({ url: proxy.url, schema })
  ]
  yield* listed.notes.add({ _id: "before" })
  proxy.swallow(standby.address)
  yield* primary.crash
  yield* untilLogged(logged, /^PostgreSQL at \S+: it is a standby/)
  const shown = commands(`--address ${listed.address}`).text("nodes")
  yield* until(Effect.map(shown, (text) => text.includes("Writes have stopped: PostgreSQL")))
  yield* standby.sql("select pg_promote()")
  yield* proxied.notes.add({ _id: "after" })
  assert.strictEqual(yield* listed.notes.count(), 2)
  const servers = listed.client.call(EngineStats, undefined, { node: listed.address })
  assert.strictEqual((yield* servers)!.address, standby.address)
})
