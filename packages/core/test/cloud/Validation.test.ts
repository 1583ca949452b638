import { assert, it } from "@effect/vitest"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { servicesIssue } from "../../src/cloud/options/validation.ts"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import * as Service from "@distri/rpc/service/Service"

const problemOf = (...names: ReadonlyArray<string>) => {
  const text = { payload: Schema.String, success: Schema.String }
  const own = RpcGroup.make(...names.map((name) => Service.make(name, text)))
  return servicesIssue(own.requests, DatabaseServices.requests)
}
const many = (count: number) => Array.from({ length: count }, (_, at) => `orders.item${at}`)

it("rejects invalid service names before the node starts", () => {
  assert.isUndefined(problemOf("Shout", "orders.cancel"))
  assert.include(problemOf(""), "1 to 128 characters")
  assert.include(problemOf("x".repeat(129)), "this one has 129")
  assert.include(problemOf("Shout", "AddDocument"), "give yours another name")
  assert.include(problemOf("AddDocument", "Shout", "DeleteDocument"), "AddDocument, DeleteDocument")
})

it.each<readonly [options: object, problem: string | undefined]>([
  [{ repeat: "always" }, "one of read, pure, keyed, once"],
  [{ concurrency: 0 }, 'a number from 1, or "cores"'],
  [{ concurrency: Number.NaN }, 'a number from 1, or "cores"'],
  [{ callers: "client" }, 'write "anyone", "clients", "nodes"'],
  [{ access: "nodes" }, 'write callers: "anyone", "clients", "nodes"'],
  [{ repeat: "keyed", concurrency: "cores", callers: () => true }, undefined]
])("a service with %o: %s", (options, problem) => {
  const own = RpcGroup.make(Service.make("Shout", options))
  const told = servicesIssue(own.requests, DatabaseServices.requests)
  if (problem === undefined) assert.isUndefined(told)
  else assert.include(told, problem)
})

it("rejects more services than fit in a report", () => {
  assert.isUndefined(problemOf(...many(600)))
  assert.include(problemOf(...many(1000)), "these 1000 services are more")
})
