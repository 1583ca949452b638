/** The option `files`, under a prefix, in an image whose files all have one date. */
import { Service } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { long } from "../../harness/tags.ts"
import { start, testBoth } from "./support.ts"

const page = "0123456789".repeat(200)

const services = [Service.make("Login", { http: "POST /login" })]

const serve = Effect.fnUntraced(function* (how: { isMounted: boolean }) {
  const files = fs.mkdtempSync(join(tmpdir(), "distri-files-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => fs.rmSync(files, { recursive: true })))
  const write = (name: string, text: string) => {
    fs.mkdirSync(dirname(join(files, name)), { recursive: true })
    fs.writeFileSync(join(files, "new"), text)
    fs.utimesSync(join(files, "new"), 1, 1)
    fs.renameSync(join(files, "new"), join(files, name))
  }
  for (const name of ["index.html", "help/index.html", "odd/index.html/a", "ä #?%+;.txt", ".env"])
    write(name, page)
  fs.symlinkSync("loop", join(files, "loop"))
  return {
    write,
    ...(yield* start({
      ...how,
      authenticate: "anyone",
      files,
      services,
      basePath: "/shop",
      origins: ["https://app.test"]
    }))
  }
})

testBoth("[GW75] conditions and ranges go by the content of a file", function* (how) {
  const { send, write } = yield* serve(how)
  const get = (headers = {}) => send("GET /shop/", "", headers)
  const head = yield* send("HEAD /shop/")
  assert.deepStrictEqual([head.text, head.headers["content-length"]], ["", "2000"])
  const { etag } = head.headers
  for (const encoding of ["gzip", "identity"]) {
    const { headers } = yield* get({ "accept-encoding": encoding })
    const again = yield* get({ "accept-encoding": encoding, "if-none-match": headers.etag })
    assert.deepStrictEqual(
      [again.status, again.headers.etag, again.headers.vary],
      [304, headers.etag, headers.vary]
    )
    assert.strictEqual(headers.vary, "origin, accept, accept-encoding")
  }
  assert.strictEqual((yield* get({ range: "bytes=2-4", "accept-encoding": "gzip" })).text, "234")
  const statuses = Effect.forEach(
    [
      { "if-none-match": `"other", ${etag}` },
      { "if-match": etag },
      { "if-range": etag, range: "bytes=-1" },
      { "if-modified-since": new Date(1000).toUTCString() },
      { range: "bytes=2000-" }
    ],
    (headers) => Effect.map(get(headers), ({ status }) => status)
  )
  write("index.html", page)
  assert.deepStrictEqual(yield* statuses, [304, 200, 206, 200, 416])
  write("index.html", page.replace("0", "x"))
  assert.deepStrictEqual(yield* statuses, [200, 412, 200, 200, 416])
})

long(testBoth)("[GW75] odd names, other methods, and folders without their slash", function* (how) {
  const { refuses, send } = yield* serve(how)
  assert.strictEqual((yield* send(`GET /shop/${encodeURIComponent("ä #?%+;.txt")}`)).text, page)
  for (const path of [
    "index.html/x",
    "x".repeat(300),
    "x/".repeat(3000),
    "loop",
    "odd/",
    "%00",
    "%E9",
    "%"
  ])
    yield* refuses(404, "NotFound", `GET /shop/${path}`)
  for (const [path, location] of [
    ["/shop/help?a=/", "/shop/help/?a=/"],
    ["/help", "/shop/help/"],
    ["/shop//help", "/shop/help/"],
    ["/shop?a=/", "/shop/?a=/"],
    ["/", undefined]
  ])
    assert.strictEqual((yield* send(`GET ${path}`)).headers.location, location, path)
  for (const [method, expected] of [
    ["POST", 405],
    ["DELETE", 405],
    ["OPTIONS", 204]
  ] as const) {
    const { headers, status } = yield* send(`${method} /shop/index.html`)
    assert.deepStrictEqual([status, headers.allow], [expected, "GET, HEAD, OPTIONS"])
    for (const path of ["/nothing", "/.env"])
      yield* refuses(404, "no route", `${method} ${path}`, "", { accept: "text/html" })
  }
})

long(testBoth)("[GW77] a browser gets the page, except for an asset", function* (how) {
  const { send, write } = yield* serve(how)
  for (const [path, ...expected] of [
    ["reset/aa.bb.c-d_e", page, 404],
    ["users/a.b@c.de?a.js", page, 404],
    ["users/a%40b.ai", page, 404],
    ["login", page, 405],
    ["call/Login", 405, 405],
    ["gone.js", 404, 404],
    ["logo@2x.PNG", 404, 404],
    [".env", 404, 404]
  ]) {
    const replies = yield* Effect.forEach(["text/html", "*/*"], (accept) =>
      send(`GET /shop/${path}`, "", { accept })
    )
    assert.deepEqual(
      replies.map(({ status, text }) => (status === 200 ? text : status)),
      expected,
      `${path}`
    )
  }
  for (const [name, type] of [
    ["a.vtt", "text/vtt; charset=utf-8"],
    ["a.m3u8", "application/vnd.apple.mpegurl"],
    ["html", "application/octet-stream"]
  ] as const) {
    write(name, page)
    const { headers } = yield* send(`GET /shop/${name}`, "", { "accept-encoding": "gzip" })
    assert.strictEqual(headers["content-type"], type)
  }
})
