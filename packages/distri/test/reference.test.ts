/** Keeps the lists of docs/reference/options.md and docs/reference/errors.md complete. */
import { assert, it } from "@effect/vitest"
import * as Result from "effect/Result"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { Mutation, Query, Service } from "@distri/core"
import * as ClientOptions from "../../core/src/client/clientOptions.ts"
import { checkCallOptions, checkSendOptions } from "../../rpc/src/calls/CallOptions.ts"
import { findInNodeOptions } from "../../core/src/cloud/options/validation.ts"
import * as GatewaySettings from "../../gateway/src/settings.ts"

/** Returns or throws what is wrong with the options. */
type Check = (options: never) => unknown

const definitions = [Service, Query, Mutation].map(
  ({ make }: { make: (name: string, options: never) => unknown }): Check =>
    (options) =>
      make("Probe", options)
)

it.each<[string, Array<Check>, Array<string>]>([
  ["A node", [findInNodeOptions], ["Requests on a node", "The size of the database"]],
  ["A client", [ClientOptions.checkLayerOptions], []],
  ["A service, query or mutation", definitions, []],
  ["A call", [checkCallOptions, checkSendOptions], []],
  ["The gateway", [GatewaySettings.checkOptions], ["The gateway"]]
])("the reference lists the options that are checked, and no others: %s", (place, checks, limits) =>
  assert.sameMembers(
    [
      ...namesIn(section("options", place)),
      ...limits.flatMap((heading) => namesIn(section("limits", heading)))
    ],
    [...new Set(checks.flatMap((check) => optionsOf(check)))]
  )
)

it("the reference lists the environment variables", () => {
  const used = matches("packages/{cli,gateway,node}/src/**/*.ts", /\b(DISTRI_[A-Z_]+)/g)
  used.delete("DISTRI_UNDER_DEV") // `distri dev` sets it for its own processes
  assert.sameMembers(namesIn(section("options", "The environment")), [...used])
})

it("the reference lists the errors that are exported", () => {
  const exported = matches(
    "docs/reference/api/*.md",
    /class (\w+) extends Schema\.Class<\s*\1,\s*Schema\.TaggedStruct/g
  )
  exported.add("AddAllFailed") // it has a type parameter, and so no schema
  exported.add("UnrecoverableError").add("RetryAfterError") // they never cross the wire
  const listed = namesIn(read("docs/reference/errors.md")).map((name) => name.split(".").at(-1))
  assert.sameMembers([...new Set(listed)], [...exported])
})

const root = join(import.meta.dirname, "../../..")
const read = (file: string) => readFileSync(join(root, file), "utf8")

const matches = (files: string, pattern: RegExp) =>
  new Set(
    globSync(files, { cwd: root }).flatMap((file) =>
      Array.from(read(file).matchAll(pattern), ([, name]) => name!)
    )
  )

/** The text under a heading, up to the next heading of the same or a higher level. */
const section = (page: string, heading: string) =>
  new RegExp(`^(#+) ${heading}\n([^]*?)^(?!\\1#)#`, "m").exec(
    read(`docs/reference/${page}.md`)
  )![2]!

/** The names in the first column of each table. */
const namesIn = (text: string) =>
  Array.from(text.matchAll(/^\| `[^|]*/gm), ([cell]) => cell.match(/(?<=`)[\w.]+(?=`)/g)!).flat()

/** A check that gets a list in place of an object names the options that it knows there. */
const optionsOf = (check: Check, path: Array<string> = []): Array<string> => {
  // A list in a list, since `limit` also takes a list of objects.
  const options = path.reduceRight<unknown>((value, name) => ({ [name]: value }), [[]])
  const issue = Result.merge(Result.try(() => check(options as never)))
  const names = /as an object, and not as a list; it has (.*)/.exec(String(issue))?.[1]?.split(", ")
  return (names ?? []).flatMap((name) => [
    [...path, name].join("."),
    ...optionsOf(check, [...path, name])
  ])
}
