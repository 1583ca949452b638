import { assert, it } from "@effect/vitest"
import { DatabaseServices } from "../src/node/DatabaseServices.ts"
import { databaseKindOf } from "@distri/rpc/calls/serviceNames"
import * as Service from "@distri/rpc/service/Service"

it("knows the kind of each service of the database by its name", () => {
  for (const [name, service] of DatabaseServices.requests) {
    const { repeat, waits } = Service.optionsOf(service as Service.Any)
    const ofRead = /Preview|Reserve/.test(name) ? "transaction" : waits ? "poll" : "read"
    assert.strictEqual(databaseKindOf(name), repeat === "read" ? ofRead : "write", name)
  }
  assert.isUndefined(databaseKindOf("Stats"))
})
