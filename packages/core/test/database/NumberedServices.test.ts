/** The second names of services, which clients of 0.6.0 call and its nodes require. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import { callAnyRelease } from "@distri/database/protocol/numberedServices"
import { numberedNames } from "@distri/rpc/calls/serviceNames"
import { ExecuteV2, Preview } from "@distri/database/protocol/WriteServices"
import * as Fingerprint from "@distri/rpc/service/Fingerprint"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import * as Service from "@distri/rpc/service/Service"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"

const serviceOf = (name: string) => DatabaseServices.requests.get(name) as Service.Any

it("[QA10] each second name has the schemas and the options of its service", () => {
  assert.equal(numberedNames.size, 26)
  for (const [alias, name] of numberedNames) {
    assert.equal(Fingerprint.of(serviceOf(alias)), Fingerprint.of(serviceOf(name)))
    assert.strictEqual(Service.optionsOf(serviceOf(alias)), Service.optionsOf(serviceOf(name)))
  }
})

simulated("[QA10] a node serves the second names", () =>
  Effect.gen(function* () {
    yield* startNode(7401)
    const { call } = yield* startClient([7401])
    const operations = [
      { _tag: "CreateCollection", collection: "c" },
      { _tag: "AddDocument", collection: "c", document: { _id: "1" } }
    ]
    yield* call(serviceOf("distri/Execute/5"), { operation: { _tag: "Batch", operations } })
    const page = yield* call(serviceOf("distri/Find4"), { collection: "c" })
    assert.nestedPropertyVal(page, "found[0].document._id", "1")
  }).pipe(Effect.scoped, Effect.provide(Base))
)

it.effect.each([ExecuteV2, Preview])(
  "[WR15] a call goes to the last name only after 0.6.0 has refused the first",
  (service) =>
    Effect.gen(function* () {
      const { _tag: name } = service
      const refusedWith = (issue: string) =>
        callAnyRelease(service, ({ _tag }) =>
          _tag === name
            ? Effect.fail(new InvalidPayload({ service: name, issue }))
            : Effect.succeed(_tag)
        )
      assert.equal(yield* refusedWith("send this with documents.execute"), `${name}/5`)
      assert.equal((yield* Effect.flip(refusedWith("Expected string"))).issue, "Expected string")
    })
)
