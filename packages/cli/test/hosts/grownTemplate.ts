/** The template once it has uploads, and a visitor who uses them. */
import * as fs from "node:fs"
import * as path from "node:path"

const starter = path.join(import.meta.dirname, "../../../../examples/starter")

const additions = {
  "api.ts": `
import { StoredFile, Upload } from "distri"
export class SendFile extends Upload.make("SendFile", { user: Me, http: "POST /files" }) {}
export class Keep extends Mutation.make("Keep", { user: Me, payload: StoredFile }) {}
export class Kept extends Query.make("Kept", { user: Me, http: "GET /kept", success: StoredFile }) {}`,
  "model.ts": `
import { StoredFile } from "distri"
const document = Schema.Struct({ _id: Schema.String, file: StoredFile })
export class Pictures extends Collection.make("pictures", { document, open: true }) {}`,
  "handlers.ts": `
import { Keep, Kept, SendFile } from "./api.ts"
import { Pictures } from "./model.ts"
export const sendFile = SendFile.toLayer(function* () {
  return true
})
export const keep = Keep.toLayer(function* (file) {
  yield* db(Pictures).add({ _id: (yield* Me).id, file })
})
export const kept = Kept.toLayer(function* () {
  return (yield* db(Pictures).getOrFail((yield* Me).id)).file
})`
}

/** Writes the project into `folder`. It uses the packages of the repository. */
export const write = (folder: string) => {
  for (const file of fs.globSync(["*.ts", "package.json"], { cwd: starter }))
    fs.cpSync(path.join(starter, file), path.join(folder, file))
  fs.cpSync(path.join(starter, "page/index.html"), path.join(folder, "page/dist/index.html"))
  fs.symlinkSync(path.join(starter, "node_modules"), path.join(folder, "node_modules"))
  for (const [file, code] of Object.entries(additions))
    fs.appendFileSync(path.join(folder, file), code)
}

/** A script that uploads a file through the first of its arguments, and prints it as each of them serves it. */
export const visitor = `
const gateways = process.argv.slice(1).map((host) => "http://" + host + ":8080")
const request = async (url, options) => {
  const response = await fetch(url, options)
  if (!response.ok) throw new Error(url + ": " + (await response.text()))
  return response
}
const headers = { "content-type": "application/json", "request-timeout": "60s" }
const post = (path, body, more) =>
  request(gateways[0] + path, { method: "POST", headers: { ...headers, ...more }, body })

const account = { name: "Ada", email: "ada@example.test", password: "long enough" }
const signedUp = await post("/api/auth/sign-up/email", JSON.stringify(account), { origin: gateways[0] })
headers.authorization = "Bearer " + signedUp.headers.get("set-auth-token")
const stored = await post("/files", "a picture", { "content-type": "text/plain" })
await post("/call/Keep", await stored.text())
for (const gateway of gateways)
  console.log(await (await request(gateway + "/kept", { headers })).text())
`
