import { assert, it } from "@effect/vitest"
import { Gateway } from "distri/gateway"
import { Layer } from "effect"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { Api } from "./api.ts"
import { app } from "./app.ts"
import { inFolder } from "./folder.ts"

it("a picture is served again, and a refused one leaves no file", async ({ onTestFinished }) => {
  const folder = mkdtempSync(`${tmpdir()}/uploads-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const node = Layer.provide(app({ listen: "127.0.0.1:0" }), inFolder(folder))
  const gateway = Gateway.mount({ services: Api, authenticate: "anyone" }, node)
  const send = (path: string, init?: RequestInit) =>
    gateway.fetch(new Request(`http://localhost/pictures${path}`, init))
  const bytes = Buffer.alloc(3_000_000, "\0\xff\r\n-", "latin1")
  const body = new FormData()
  body.append("picture", new File([bytes], "cat.png", { type: "image/png" }))

  const { id } = (await (await send("", { method: "POST", body })).json()) as { id: string }
  const served = await send(`/${id}`)
  assert.strictEqual(served.headers.get("content-type"), "image/png")
  assert.isTrue(bytes.equals(await served.bytes()))
  assert.strictEqual((await send("/other")).status, 404)

  body.append("caption", "after the file")
  assert.strictEqual((await send("", { method: "POST", body })).status, 400)
  await gateway.close()
  assert.deepStrictEqual(readdirSync(folder), [id])
})
